{{- if .Values.monitoring.rules.enabled }}
{{- $name := include "etcd-cluster.name" . }}
{{- $disabled := .Values.monitoring.rules.disabled | default list }}
{{- $runbook := .Values.monitoring.rules.runbookURL | default "Troubleshooting.md" }}
{{- $site := .Values.monitoring.rules.siteLabels | default (list "site") | join ", " }}
{{- $selector := printf "${1}{namespace=%q, cluster=%q}" .Release.Namespace $name }}
{{- $records := dict }}
{{- $known := list }}
{{- $kept := list }}
{{- range (.Files.Get "files/alerts.yaml" | fromYaml).groups }}
  {{- if eq .name "etcd-clusters" }}
    {{- range .rules }}
      {{- /* Recording rules are inlined, so that no two releases write the same series. */}}
      {{- $expr := trim .expr }}
      {{- range $record, $definition := $records }}
        {{- $expr = replace $record (printf "(%s)" $definition) $expr }}
      {{- end }}
      {{- if .record }}
        {{- $_ := set $records .record $expr }}
      {{- else }}
        {{- $_ := set . "expr" (regexReplaceAll `\b(up|etcd_\w+)\b` $expr $selector | replace "}{" ", " | replace "(site" (print "(" $site)) }}
        {{- $_ := set .annotations "runbook_url" (replace "Troubleshooting.md" $runbook .annotations.runbook_url) }}
        {{- $known = append $known .alert }}
        {{- $needsScrape := or (eq .alert "EtcdMemberNotScraped") (not (contains "etcd_operator_" $expr)) }}
        {{- if not (or (has .alert $disabled) (and $.Values.external $needsScrape)) }}{{ $kept = append $kept . }}{{ end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $disabled }}
  {{- if not (has . $known) }}
    {{- fail (printf "monitoring.rules.disabled: unknown alert %s; the alerts are %s" . (join ", " $known)) }}
  {{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ quote $name }}
  {{- include "etcd-cluster.metadata" (dict "root" . "labels" .Values.monitoring.labels) | nindent 2 }}
spec:
  groups:
    - name: etcd-cluster
      rules: {{- toYaml $kept | nindent 8 }}
{{- end }}
