{{- if not .Values.secrets.cluster }}
{{- $before := lookup "v1" "Secret" .Release.Namespace (include "scribe.name" .) -}}
# The secret is generated once. Like the volumes, it survives upgrades and uninstallation.
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "scribe.name" . }}
  {{- include "scribe.metadata" . | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
data:
  secret: {{ dig "data" "secret" (randAlphaNum 64 | b64enc) $before | quote }}
{{- end }}
