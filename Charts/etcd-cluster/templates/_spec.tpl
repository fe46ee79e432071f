{{/*
Removes nulls from a value in place, and fails on a field that the CRD lacks, which the API server
might drop with only a warning. Takes a list of files/fields.yaml, the value's path, and the value.
*/}}
{{- define "etcd-cluster.clean" -}}
{{- $fields := index . 0 }}
{{- $path := index . 1 }}
{{- $value := index . 2 }}
{{- $known := get $fields $path }}
{{- if kindIs "map" $value }}
  {{- range $key, $child := $value }}
    {{- $childPath := printf "%s.%s" $path $key }}
    {{- if kindIs "invalid" $child }}
      {{- $_ := unset $value $key }}
    {{- else if and $known (not (has $key $known)) }}
      {{- $hint := eq $path "spec" | ternary "; values.yaml has the chart's own values" "" }}
      {{- fail (printf "unknown value %s: the EtcdCluster's %s has the fields %s%s" (trimPrefix "spec." $childPath) $path (join ", " $known) $hint) }}
    {{- else }}
      {{- include "etcd-cluster.clean" (list $fields $childPath $child) }}
    {{- end }}
  {{- end }}
{{- else if $known }}
  {{- fail (printf "%s must be a map with the fields %s" (trimPrefix "spec." $path) (join ", " $known)) }}
{{- else if kindIs "slice" $value }}
  {{- range $value }}
    {{- include "etcd-cluster.clean" (list $fields (print $path "[]") .) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Nothing here may depend on the chart's version: a changed spec can restart the members. */}}
{{- define "etcd-cluster.spec" -}}
{{- $spec := omit .Values "enabled" "global" "nameOverride" "fullnameOverride" "commonLabels" "commonAnnotations" "backupVolume" "monitoring" "users" | deepCopy }}
{{- include "etcd-cluster.clean" (list (.Files.Get "files/fields.yaml" | fromYaml) "spec" $spec) }}

{{- /* With these keys, Helm or Argo CD would take the operator's PVCs and Secrets for its own. */}}
{{- $ownership := `^(app\.kubernetes\.io/(instance|managed-by|name)$|((meta\.)?helm\.sh|argocd\.argoproj\.io)/)` }}
{{- range $field := list "commonLabels" "commonAnnotations" }}
  {{- $kept := dict }}
  {{- range $key, $value := get $.Values $field | default dict }}
    {{- if not (regexMatch $ownership $key) }}{{ $_ := set $kept $key $value }}{{ end }}
  {{- end }}
  {{- if $kept }}{{ $_ := set $spec $field $kept }}{{ end }}
{{- end }}

{{- if .Values.backupVolume.enabled }}
  {{- $store := dig "backup" "store" dict $spec }}
  {{- if or (omit $store "pvc") ($store.pvc).claimName }}
    {{- fail "backupVolume and backup.store both name a backup store: set backupVolume.enabled to false, or remove backup.store" }}
  {{- end }}
  {{- $claim := dict "claimName" (printf "%s-backups" (include "etcd-cluster.name" .)) }}
  {{- $_ := set $spec "backup" (merge ($spec.backup | default dict) (dict "store" (dict "pvc" $claim))) }}
{{- end }}

{{- /* The operator's default depends on the cluster's past, and the URL must follow from values. */}}
{{- if not (or $spec.external ($spec.tls).mode) }}
  {{- if .Release.IsUpgrade }}
    {{- fail "tls.mode is required: set it to the cluster's status.tls.mode, which a plaintext cluster lacks; Disabled keeps the clients of a plaintext cluster working" }}
  {{- end }}
  {{- fail "tls.mode is required: set it to Auto for TLS with client certificates, Provided for your own certificates, or Disabled for plaintext clients" }}
{{- end }}
{{- toYaml $spec }}
{{- end }}
