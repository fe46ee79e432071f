{{- if ((.Values.monitoring).rules).enabled }}
{{- $settings := .Values.monitoring.rules }}
{{- $disabled := $settings.disabled | default list }}
{{- $runbook := $settings.runbookURL | default "Troubleshooting.md" }}
{{- $site := $settings.siteLabels | default (list "site") | join ", " }}
{{- $spec := .Files.Get "files/alerts.yaml" | fromYaml }}
{{- $known := list }}
{{- range $group := $spec.groups }}
{{- $kept := list }}
{{- range $group.rules }}
{{- $_ := set . "expr" (replace "(site" (print "(" $site) .expr) }}
{{- if .alert }}
{{- $known = append $known .alert }}
{{- $_ := set .annotations "runbook_url" (replace "Troubleshooting.md" $runbook .annotations.runbook_url) }}
{{- end }}
{{- if not (has .alert $disabled) }}
{{- $kept = append $kept . }}
{{- end }}
{{- end }}
{{- $_ := set $group "rules" $kept }}
{{- end }}
{{- range $disabled }}
{{- if not (has . $known) }}
{{- fail (printf "monitoring.rules.disabled: unknown alert %s; the alerts are %s" . (join ", " $known)) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "etcd-operator.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  {{- include "etcd-operator.metadata" (dict "root" . "labels" .Values.monitoring.labels) | nindent 2 }}
spec: {{- toYaml $spec | nindent 2 }}
{{- end }}
