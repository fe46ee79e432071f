# Backs up the etcd of a kubeadm control plane, and changes nothing in it. The operator runs as a
# service on that node, and systemd gives it the certificates: see Sources/Documentation/External.md.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: kubeadm
spec:
  external:
    endpoints: ["https://127.0.0.1:2379"]
    tls:
      caFile: /run/credentials/etcd-operator.service/ca.crt
      certFile: /run/credentials/etcd-operator.service/tls.crt
      keyFile: /run/credentials/etcd-operator.service/tls.key
  backup:
    store:
      file:
        path: /var/backups/etcd # for the loss of this node, add a secondary store elsewhere
