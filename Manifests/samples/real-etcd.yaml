# A cluster that runs an upstream etcd binary instead of the embedded etcd-member.
#
#   etcd-operator run Manifests/samples/real-etcd.yaml
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: upstream
spec:
  replicas: 3
  network:
    basePort: 24080
  engine:
    type: etcd
    etcd:
      binary: /usr/bin/etcd
      # Optionally pin the version. To upgrade, install the new binary and change the pin.
      # version: "3.5"
