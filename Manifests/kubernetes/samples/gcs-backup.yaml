# Continuous backups to Google Cloud Storage. Set your own bucket, and create the Secret from a
# service account key first:
#
#   kubectl create secret generic ledger-gcs --from-file=serviceaccount.json
#
# For workload identity on GKE, remove credentialsSecretRef and set backup.serviceAccountName to a
# service account that has access to the bucket.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: ledger
spec:
  replicas: 3
  tls: {mode: Auto}
  backup:
    store:
      gcs:
        bucket: your-etcd-backups
        credentialsSecretRef: {name: ledger-gcs, key: serviceaccount.json}
