# A three-member cluster on this machine. Omitted fields take their defaults;
# `etcd-operator explain --recursive` lists all fields.
#
#   etcd-operator run Manifests/samples/quickstart.yaml
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: quickstart
spec:
  replicas: 3 # tolerates the failure of one member
