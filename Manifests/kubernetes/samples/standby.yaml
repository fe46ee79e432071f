# A warm standby of the cluster in s3-backup.yaml, for another namespace or Kubernetes cluster. It
# serves nothing until it is promoted. Create three Secrets beside it: billing-s3-reader with
# read-only credentials for the source's bucket, billing-standby-s3 with credentials for its own,
# and a copy of billing-backup-key.
#
# Promotion does not stop the source. Once no client can reach the source:
#
#   kubectl patch etcdcluster billing-standby --type merge \
#     -p '{"spec":{"standby":{"promote":true}}}'
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: billing-standby
spec:
  replicas: 3
  tls: {mode: Auto}
  standby:
    cluster: default/billing
    store:
      s3:
        bucket: etcd-backups
        region: us-east-1
        endpoint: https://minio.example.com:9000 # omit for AWS
        credentialsSecretRef: {name: billing-s3-reader}
  # Its own backups, after promotion. The key also decrypts the source's.
  backup:
    store:
      s3:
        bucket: etcd-backups-standby
        region: us-east-1
        endpoint: https://minio.standby.example.com:9000 # omit for AWS
        credentialsSecretRef: {name: billing-standby-s3}
    encryption:
      keySecretRef: {name: billing-backup-key, key: backup.key}
