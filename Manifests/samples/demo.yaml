apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata: {name: demo, annotations: {etcd-operator.dev/chaos: allowed}}
spec:
  backup:
    store: {file: {path: backups}}
