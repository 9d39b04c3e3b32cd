{{- $name := include "scribe.adminSecret" . }}
{{- if and $name (not .Values.secrets.adminKey) }}
{{- $before := lookup "v1" "Secret" .Release.Namespace $name }}
{{- $key := print "scribe_" (randBytes 32 | b64dec | b32enc | lower | trunc 52) -}}
# The admin key is generated once. Like the volumes, it survives upgrades and uninstallation.
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  {{- include "scribe.metadata" . | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
    scribe-ledger/generated: "true"
data:
  admin.key: {{ dig "data" "admin.key" (b64enc $key) $before | quote }}
{{- end }}
