{{- $backup := default dict .Values.backup }}
{{- $secrets := default dict $backup.secrets }}
{{- if $backup.destination }}
{{- $name := include "scribe.name" . }}
{{- $inherited := pick (dig "tier" "s3" dict (default dict .Values.settings)) "region" "endpoint" "path_style" "sse" "sse_kms_key_id" }}
{{- if hasKey (default dict $backup.s3) "sse" }}
  {{- $inherited = omit $inherited "sse_kms_key_id" }}
{{- end }}
{{- $s3 := mergeOverwrite $inherited (default dict $backup.s3) }}
{{- if $secrets.s3 }}
  {{- $s3 = merge (dict "access_key_id_file" "/etc/scribe/s3/access_key_id" "secret_access_key_file" "/etc/scribe/s3/secret_access_key") $s3 }}
{{- else if and .Values.secrets.s3 (not (or $backup.serviceAccountName $backup.extraEnv)) }}
  {{- fail "the backup job does not use the nodes' S3 credentials; set backup.secrets.s3 or backup.serviceAccountName" }}
{{- end }}
{{- $env := include "scribe.settings" (dict "prefix" "SCRIBE_TIER_S3" "table" $s3) | fromYaml }}
{{- $client := dict "root" . "role" "backup" "values" $backup "keyFile" "backup.key" "secrets" (dict "s3" $secrets.s3) "claims" dict "env" $env "size" "1Gi" }}
{{- $replay := $client }}
{{- if $secrets.replayKey }}
  {{- /* The backup role cannot erase, so the replay has an access key of its own. */}}
  {{- $values := set (deepCopy $backup) "secrets" (dict "accessKey" $secrets.replayKey) }}
  {{- $replay = dict "root" . "role" "backup" "values" $values "keyFile" "admin.key" "secrets" dict "claims" dict }}
{{- end }}
{{- $schedule := default "0 2 * * *" $backup.schedule }}
{{- $fsckState := print "/var/lib/scribe/" (default "fsck.state" $backup.fsckStateFile) }}
{{- $list := "/var/lib/scribe/erasures.ndjson" -}}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "scribe.client.jobName" $client }}
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  schedule: {{ quote $schedule }}
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: {{ default 82800 $backup.deadlineSeconds | int }}
      template:
        {{- include "scribe.client.pod" $client | nindent 8 }}
          restartPolicy: Never
          # The image has no shell, so init containers chain the commands. A restored ledger fails
          # the first one, so its older list of erasures cannot replace the saved one.
          initContainers:
            - name: backup
              command:
                - scribe
                - backup
                - {{ quote $backup.destination }}
                {{- with dig "pruneAfter" "168h" $backup }}
                - --prune-after={{ . }}
                {{- end }}
                {{- with $backup.subjectKeysTo }}
                - {{ print "--subject-keys-to=" . | quote }}
                {{- end }}
              {{- include "scribe.client.container" $client | nindent 14 }}
            - name: erasures
              command: [scribe, subject, list, --output, {{ $list }}]
              {{- include "scribe.client.container" $client | nindent 14 }}
          containers:
            - name: fsck
              command: [scribe, fsck, --bucket, {{ quote $backup.destination }}, --incremental, {{ $fsckState }}]
              {{- include "scribe.client.container" $client | nindent 14 }}
---
# This job is never scheduled. After a restore, `kubectl create job --from` runs it.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-replay
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  schedule: {{ quote $schedule }}
  suspend: true
  jobTemplate:
    spec:
      backoffLimit: 0
      template:
        {{- include "scribe.client.pod" $replay | nindent 8 }}
          restartPolicy: Never
          containers:
            - name: replay
              command: [scribe, erase, --replay, {{ $list }}, --yes]
              {{- include "scribe.client.container" $replay | nindent 14 }}
---
{{ include "scribe.client.claim" $client }}
{{- else if or $secrets.accessKey $secrets.replayKey $secrets.s3 $backup.subjectKeysTo $backup.s3 $backup.serviceAccountName }}
  {{- fail "the backup job has no destination; set backup.destination to s3://bucket/prefix" }}
{{- end }}
