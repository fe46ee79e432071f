# Continuous backups to Azure Blob Storage, with a copy in a second storage account. Set your own
# accounts, and create the containers and the Secrets first:
#
#   kubectl create secret generic catalog-azure --from-literal=AZURE_STORAGE_KEY=...
#   kubectl create secret generic catalog-azure-copy --from-literal=AZURE_STORAGE_SAS_TOKEN=...
#
# For workload identity, remove credentialsSecretRef and set backup.serviceAccountName to a service
# account with the annotation azure.workload.identity/client-id.
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdCluster
metadata:
  name: catalog
spec:
  replicas: 3
  tls: {mode: Auto}
  backup:
    store:
      azure:
        account: youraccount
        container: etcd-backups
        credentialsSecretRef: {name: catalog-azure}
    secondary: # optional, and of any kind
      store:
        azure:
          account: yourotheraccount
          container: etcd-backups
          credentialsSecretRef: {name: catalog-azure-copy}
      retention: {policy: Window, window: 90d}
