{{- define "legacy.headless" -}}
{{ eq .Values.shape "bitnami" | ternary "etcd-headless" "etcd" }}
{{- end }}

{{- define "legacy.domain" -}}
{{ include "legacy.headless" . }}
{{- if ne .Values.shape "plain" }}.{{ .Release.Namespace }}.svc.cluster.local{{ end }}
{{- end }}

{{- define "legacy.initialCluster" -}}
{{- $scheme := eq .Values.shape "kamaji" | ternary "https" "http" -}}
{{- $members := list -}}
{{- range until (int .Values.replicas) -}}
{{- $url := printf "%s://etcd-%d.%s:2380" $scheme . (include "legacy.domain" $) -}}
{{- $members = append $members (printf "etcd-%d=%s" . $url) -}}
{{- end -}}
{{ join "," $members }}
{{- end }}

{{- define "legacy.labels" -}}
{app.kubernetes.io/name: etcd, app.kubernetes.io/instance: legacy}
{{- end }}
