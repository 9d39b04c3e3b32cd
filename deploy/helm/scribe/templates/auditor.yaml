{{- $auditor := default dict .Values.auditor }}
{{- $secrets := default dict $auditor.secrets }}
{{- if $auditor.verifierKey }}
{{- $client := dict "root" . "role" "auditor" "values" $auditor "keyFile" "audit.key" "secrets" (dict "cosign" $secrets.cosignKey) "claims" (dict "answers" $auditor.answersClaim) "size" "10Gi" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "scribe.name" . }}-auditor
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  replicas: 1
  # The old pod must release the volume first.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "scribe.client.selector" $client | nindent 6 }}
  template:
    {{- include "scribe.client.pod" $client | nindent 4 }}
      containers:
        - name: auditor
          command:
            - scribe
            - audit
            {{- range regexFindAll "\\S+" $auditor.verifierKey -1 }}
            - {{ print "--verifier-key=" . | quote }}
            {{- end }}
            - --state=/var/lib/scribe/ledger.audit
            - --follow={{ default "5s" $auditor.interval }}
            - --metrics={{ if not $auditor.exposeMetrics }}127.0.0.1{{ end }}:9101
            {{- if $secrets.cosignKey }}
            - --cosign=/etc/scribe/cosign/auditor.private
            {{- end }}
            {{- if $auditor.answersClaim }}
            # The root of a volume may have an unreadable lost+found.
            - --answers=/etc/scribe/answers/logs
            {{- end }}
          {{- if $auditor.exposeMetrics }}
          ports:
            - {name: metrics, containerPort: 9101, protocol: TCP}
          {{- end }}
          {{- include "scribe.client.container" $client | nindent 10 }}
        {{- range $auditor.sidecars }}
        - {{ toJson . }}
        {{- end }}
---
{{ include "scribe.client.claim" $client }}
{{- else if or $secrets.accessKey $secrets.cosignKey $auditor.endpoint $auditor.answersClaim }}
  {{- fail "the auditor has no key to trust; set auditor.verifierKey to the output of scribe checkpoint --verifier-key" }}
{{- end }}
