# A cluster with TLS and authentication. The operator issues and renews all certificates.
#
# Clients connect to https://secure.NAMESPACE.svc:2379. They mount the Secret secure-client, which
# has ca.crt, tls.crt and tls.key. To create their users, log in as root:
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
