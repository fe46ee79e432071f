# A cluster with TLS and authentication. The operator issues and renews all certificates.
#
# Clients connect to https://secure.NAMESPACE.svc:2379. Declare an EtcdUser for each, as
# production.yaml does, and mount its Secret. This prints root's password:
#
#   kubectl get secret secure-root -o jsonpath='{.data.password}' | base64 -d
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: secure
spec:
  replicas: 3
  tls:
    mode: Auto
  auth:
    enabled: true
