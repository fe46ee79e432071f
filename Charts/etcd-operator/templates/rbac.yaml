{{- $name := include "etcd-operator.name" . }}
{{- $globalName := include "etcd-operator.globalName" . }}
{{- $metadata := include "etcd-operator.metadata" (dict "root" .) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  {{- include "etcd-operator.metadata" (dict "root" . "annotations" (.Values.serviceAccount).annotations) | nindent 2 }}
---
# What the operator does in the namespace of an EtcdCluster.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $globalName }}
  {{- $metadata | nindent 2 }}
rules:
  - apiGroups: [etcd-operator.dev]
    resources: [etcdclusters, etcdbackups, etcdusers]
    verbs: [get, list, watch]
  - apiGroups: [etcd-operator.dev]
    resources: [etcdclusters/status, etcdbackups/status, etcdusers/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [pods, persistentvolumeclaims]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, update, delete]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, list, create, update, patch, delete]
  # The operator never deletes the next two. Some clusters require that permission for changing
  # an object's owner, which happens when an EtcdCluster is deleted and applied again.
  - apiGroups: [""]
    resources: [services]
    # The watch reveals a deleted Service at once.
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [get, create, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, create, patch, delete]
  # For the DNS names of an adopted StatefulSet's Pods.
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, create, patch, delete]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  # A member's Pod is not deleted for an update if a quota would refuse the new one.
  - apiGroups: [""]
    resources: [resourcequotas]
    verbs: [list]
{{- range .Values.watchNamespaces | default (list "") }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ if . }}RoleBinding{{ else }}ClusterRoleBinding{{ end }}
metadata:
  name: {{ $globalName }}
  {{- with . }}
  namespace: {{ quote . }}
  {{- end }}
  {{- $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $globalName }}
{{ include "etcd-operator.subjects" $ }}
{{- end }}
---
# The state of its Node tells whether an unreachable member may still be running.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $globalName }}-nodes
  {{- $metadata | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  # The next two show on which nodes a member's volume can be used.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get]
  # An EtcdCluster that vanishes with its CRD keeps its data, whatever its deletionPolicy.
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames: [etcdclusters.etcd-operator.dev]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $globalName }}-nodes
  {{- $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $globalName }}-nodes
{{ include "etcd-operator.subjects" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace | quote }}
  {{- $metadata | nindent 2 }}
rules:
  # Kubernetes cannot restrict create to a name.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ $name }}]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace | quote }}
  {{- $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-lease
{{ include "etcd-operator.subjects" . }}
