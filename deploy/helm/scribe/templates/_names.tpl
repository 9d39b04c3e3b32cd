{{/* A StatefulSet with a name of more than 52 characters cannot label its pods. */}}
{{- define "scribe.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-scribe") (contains "scribe" .Release.Name) -}}
{{- if gt (len $name) 52 }}{{ fail (print $name " has more than 52 characters; give the release a shorter name") }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* The name of the headless Service in DNS. Each pod has a name below it. */}}
{{- define "scribe.domain" -}}
{{ include "scribe.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "scribe.selector" -}}
app.kubernetes.io/name: scribe
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "scribe.metadata" -}}
namespace: {{ quote .Release.Namespace }}
labels:
  {{- include "scribe.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}
