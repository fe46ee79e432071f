# A cluster with TLS and authentication. The operator issues and renews all certificates.
#
#   etcd-operator run Manifests/samples/secure.yaml
#   etcd-operator exec secure -- etcdctl put hello world
#   etcd-operator credentials secure --user root --output-dir ./secure-admin
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: secure
spec:
  replicas: 3
  network:
    basePort: 24140
  tls:
    mode: Auto
    # Further names by which clients reach the members.
    # extraNames: [etcd.example.com]
  auth:
    enabled: true
