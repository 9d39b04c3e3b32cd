{{- $expiry := default dict .Values.expiry }}
{{- if ($expiry.secrets).accessKey }}
{{- $client := dict "root" . "role" "expiry" "values" $expiry "keyFile" "expiry.key" "secrets" dict "claims" dict "isStateless" true -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "scribe.client.jobName" $client }}
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  schedule: {{ default "0 1 * * *" $expiry.schedule | quote }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: {{ default 82800 $expiry.deadlineSeconds | int }}
      template:
        {{- include "scribe.client.pod" $client | nindent 8 }}
          restartPolicy: Never
          containers:
            - name: expire
              command: [scribe, tenant, expire, --all]
              {{- include "scribe.client.container" $client | nindent 14 }}
{{- else if or $expiry.serviceAccountName $expiry.extraEnv $expiry.resources $expiry.podAnnotations }}
  {{- fail "the expiry job has no access key; set expiry.secrets.accessKey to a Secret that has expiry.key" }}
{{- end }}
