# Writes a key to the cluster quickstart, in the same namespace. Its one Secret has the CA and a
# client certificate. With authentication, mount an EtcdUser's Secret instead.
apiVersion: v1
kind: Pod
metadata: {name: hello}
spec:
  restartPolicy: OnFailure
  containers:
    - name: etcdctl
      image: gcr.io/etcd-development/etcd:v3.7.1
      command: [etcdctl, put, hello, world]
      env:
        - {name: ETCDCTL_ENDPOINTS, value: "https://quickstart:2379"}
        - {name: ETCDCTL_CACERT, value: /etc/etcd/ca.crt}
        - {name: ETCDCTL_CERT, value: /etc/etcd/tls.crt}
        - {name: ETCDCTL_KEY, value: /etc/etcd/tls.key}
      volumeMounts: [{name: etcd, mountPath: /etc/etcd, readOnly: true}]
  volumes: [{name: etcd, secret: {secretName: quickstart-client}}]
