# Backs up an etcd that something else runs. The operator starts one Pod, legacy-work, and only
# reads from the etcd. Set your own endpoints and bucket, and create the Secrets first:
#
#   kubectl create secret generic legacy-etcd-client \
#     --from-file=ca.crt --from-file=tls.crt --from-file=tls.key
#   kubectl create secret generic legacy-s3 \
#     --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
#
# Both the operator's Pods and legacy-work must be able to reach the endpoints.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: legacy
spec:
  external:
    endpoints:
      - https://etcd-0.example.com:2379
      - https://etcd-1.example.com:2379
      - https://etcd-2.example.com:2379
    tls:
      secretName: legacy-etcd-client
  # If the etcd needs a login, name a Secret with NAME:PASSWORD of a user with the root role:
  # auth:
  #   credentialsSecretRef: {name: legacy-etcd-login, key: user}
  backup:
    store:
      s3:
        bucket: etcd-backups
        region: us-east-1
        endpoint: https://minio.example.com:9000 # omit for AWS
        credentialsSecretRef: {name: legacy-s3}
