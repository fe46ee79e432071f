{{- range $name, $spec := .Values.users }}
{{- if not (kindIs "invalid" $spec) }}
---
apiVersion: etcd-operator.dev/v1alpha1
kind: EtcdUser
metadata:
  name: {{ quote $name }}
  {{- include "etcd-cluster.metadata" (dict "root" $) | nindent 2 }}
spec: {{- set (deepCopy $spec) "cluster" (include "etcd-cluster.name" $) | toYaml | nindent 2 }}
{{- end }}
{{- end }}
