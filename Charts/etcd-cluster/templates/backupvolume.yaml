{{- if .Values.backupVolume.enabled }}
{{- /* Argo CD does not uninstall through Helm, and has its own way to keep an object. */}}
{{- $keep := dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Delete=false,Prune=false" "kustomize.toolkit.fluxcd.io/prune" "disabled" }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "etcd-cluster.name" . }}-backups
  {{- include "etcd-cluster.metadata" (dict "root" . "annotations" $keep) | nindent 2 }}
spec:
  accessModes: {{ toJson .Values.backupVolume.accessModes }}
  {{- with .Values.backupVolume.storageClassName }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ .Values.backupVolume.size }}
{{- end }}
