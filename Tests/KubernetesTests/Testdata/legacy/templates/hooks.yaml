{{- define "legacy.jobPod" -}}
restartPolicy: Never
securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
containers:
  - name: job
    image: {{ .Values.image }}
    securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
    env: [{name: NO_PROXY, value: "*"}]
    command:
      - sh
      - -ec
      - |
        ctl="etcdctl --endpoints=etcd-0.etcd-headless:2379 --user=root:legacy-password"
        for id in $($ctl member list | grep -v ', etcd-[012],' | grep -o '^[0-9a-f]*'); do
          $ctl member remove "$id"
        done
{{- end }}
{{- if .Values.hooks }}
apiVersion: batch/v1
kind: Job
metadata:
  name: etcd-pre-upgrade
  labels: {{ include "legacy.labels" . }}
  annotations: {helm.sh/hook: pre-upgrade}
spec:
  template:
    spec: {{- include "legacy.jobPod" . | nindent 6 }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: etcd-tidy
  labels: {{ include "legacy.labels" . }}
spec:
  schedule: "@yearly"
  suspend: true
  jobTemplate:
    spec:
      template:
        spec: {{- include "legacy.jobPod" . | nindent 10 }}
{{- end }}
