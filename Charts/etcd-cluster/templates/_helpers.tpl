{{/* An alias replaces .Chart.Name, and may have capitals and underscores, which names cannot. */}}
{{- define "etcd-cluster.appName" -}}
{{- $alias := regexReplaceAll "([a-z0-9])([A-Z])" .Chart.Name "${1}-${2}" | replace "_" "-" | lower -}}
{{ .Values.nameOverride | default $alias }}
{{- end }}

{{/* Never shortened: two aliases in one release could then share a cluster. */}}
{{- define "etcd-cluster.name" -}}
{{- $app := include "etcd-cluster.appName" . -}}
{{- $name := eq $app .Release.Name | ternary $app (printf "%s-%s" .Release.Name $app) -}}
{{- $name = .Values.fullnameOverride | default $name -}}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,50}[a-z0-9])?$" $name) -}}
{{- fail (printf "cannot name the EtcdCluster %q: set fullnameOverride to at most 52 lower-case letters, digits and hyphens, starting with a letter and not ending with a hyphen" $name) -}}
{{- end -}}
{{ $name }}
{{- end }}

{{- define "etcd-cluster.clientSecret" -}}
{{ if has (.Values.tls).mode (list "Auto" "Provided") }}{{ include "etcd-cluster.name" . }}-client{{ end }}
{{- end }}

{{- define "etcd-cluster.rootSecret" -}}
{{ if (.Values.auth).enabled }}{{ include "etcd-cluster.name" . }}-root{{ end }}
{{- end }}

{{- define "etcd-cluster.endpoint" -}}
{{- if (.Values.external).endpoints -}}
{{ first .Values.external.endpoints }}
{{- else -}}
{{- $scheme := empty (include "etcd-cluster.clientSecret" .) | ternary "http" "https" -}}
{{ $scheme }}://{{ include "etcd-cluster.name" . }}.{{ .Release.Namespace }}.svc:{{ (.Values.service).port | default 2379 }}
{{- end }}
{{- end }}

{{/*
An object's namespace, labels and annotations. Takes a dict of the context, as root, and optionally
the object's own labels and annotations, which override the common ones.
*/}}
{{- define "etcd-cluster.metadata" -}}
{{- $values := .root.Values -}}
{{- $labels := dict "app.kubernetes.io/name" (include "etcd-cluster.appName" .root) "app.kubernetes.io/instance" .root.Release.Name -}}
namespace: {{ quote .root.Release.Namespace }}
labels: {{- merge $labels (.labels | default dict) ($values.commonLabels | default dict) | toYaml | nindent 2 }}
{{- with merge (dict) (.annotations | default dict) ($values.commonAnnotations | default dict) }}
annotations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
