{{/* A StatefulSet whose name exceeds 52 characters cannot label its pods. */}}
{{- define "scribe.name" -}}
{{- $name := ternary .Release.Name (print .Release.Name "-scribe") (contains "scribe" .Release.Name) -}}
{{- if gt (len $name) 52 }}{{ fail (print $name " has more than 52 characters; give the release a shorter name") }}{{ end -}}
{{- $name -}}
{{- end }}

{{/* The DNS name of the headless Service. Each pod has a subdomain of it. */}}
{{- define "scribe.domain" -}}
{{ include "scribe.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "scribe.selector" -}}
app.kubernetes.io/name: scribe
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{- define "scribe.podLabels" -}}
{{- range $label, $value := .Values.podLabels }}
{{- if hasKey (include "scribe.selector" $ | fromYaml) $label }}
  {{- fail (print "the chart sets " $label " itself; remove it from podLabels") }}
{{- end }}
{{ quote $label }}: {{ quote $value }}
{{- end }}
{{- end }}

{{- define "scribe.metadata" -}}
namespace: {{ quote .Release.Namespace }}
labels:
  {{- include "scribe.selector" . | nindent 2 }}
  app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}
