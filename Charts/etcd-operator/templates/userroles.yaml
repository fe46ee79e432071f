{{- /* Also on without the value, as after `helm upgrade --reuse-values` from an older chart. */}}
{{- if dig "aggregateClusterRoles" true (.Values.rbac | default dict) }}
{{- $name := include "etcd-operator.globalName" . }}
{{- $prefix := "rbac.authorization.k8s.io/aggregate-to-" }}
{{- $writers := dict (print $prefix "edit") "true" (print $prefix "admin") "true" }}
{{- $readers := merge (dict (print $prefix "view") "true") $writers }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-view
  {{- include "etcd-operator.metadata" (dict "root" . "labels" $readers) | nindent 2 }}
rules:
  - apiGroups: [etcd-operator.dev]
    resources: [etcdclusters, etcdbackups, etcdusers]
    verbs: [get, list, watch]
  - apiGroups: [etcd-operator.dev]
    resources: [etcdclusters/scale, etcdclusters/status, etcdbackups/status, etcdusers/status]
    verbs: [get]
---
# Writing an EtcdCluster grants as much as creating Pods, which edit and admin already allow.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $name }}-edit
  {{- include "etcd-operator.metadata" (dict "root" . "labels" $writers) | nindent 2 }}
rules:
  - apiGroups: [etcd-operator.dev]
    resources: [etcdclusters, etcdbackups, etcdusers]
    verbs: [create, update, patch, delete, deletecollection]
  - apiGroups: [etcd-operator.dev]
    resources: [etcdclusters/scale]
    verbs: [update, patch]
{{- end }}
