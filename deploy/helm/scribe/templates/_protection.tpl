{{/*
The HTTP port listens beyond loopback, so a node starts only if that port is protected, or allowed not to
be. A new installation gets an admin key. An existing ledger never does, because its clients have no access
keys, and a first access key cannot be taken back.
*/}}

{{/* Takes root and name. Prints the value that settings or extraEnv give to that variable, if any. */}}
{{- define "scribe.variable" -}}
{{- $values := .root.Values }}
{{- $value := get (include "scribe.settings" (dict "prefix" "SCRIBE" "table" $values.settings) | fromYaml) .name }}
{{- range $values.extraEnv }}
  {{- if eq .name $.name }}
    {{- $value = ternary "true" (toString (default "" .value)) (hasKey . "valueFrom") }}
  {{- end }}
{{- end }}
{{- $value }}
{{- end }}

{{/* Prints "true" if the values set network.allow_unprotected. */}}
{{- define "scribe.allowsUnprotected" -}}
{{- $value := include "scribe.variable" (dict "root" . "name" "SCRIBE_NETWORK_ALLOW_UNPROTECTED") }}
{{- if has (lower $value) (list "true" "1" "yes" "on") }}true{{ end }}
{{- end }}

{{/* Prints the name of the Secret that has the admin key, or nothing if the release needs none. */}}
{{- define "scribe.adminSecret" -}}
{{- $name := include "scribe.name" . }}
{{- $generated := print $name "-admin" }}
{{- $namespace := .Release.Namespace }}

{{- $isProtectedByHand := false }}
{{- range list "SCRIBE_ACCESS_ADMIN_KEY_FILE" "SCRIBE_ACCESS_ADMIN_KEY" "SCRIBE_TLS_CLIENT_CA_FILE" }}
  {{- $isProtectedByHand = or $isProtectedByHand (include "scribe.variable" (dict "root" $ "name" .)) }}
{{- end }}

{{- /* An operator's own Secret may have the same name, so only the annotation marks the chart's. */}}
{{- $wasGenerated := dig "metadata" "annotations" "scribe-ledger/generated" "" (lookup "v1" "Secret" $namespace $generated) }}
{{- /* The volumes survive helm uninstall, so an installation may find a ledger too. */}}
{{- $hasLedger := or .Release.IsUpgrade (lookup "v1" "PersistentVolumeClaim" $namespace (print "data-" $name "-0")) }}
{{- /* helm template sees no objects, and calls every run an installation. Its users set secrets.cluster. */}}
{{- $isBlind := and .Values.secrets.cluster (not (lookup "v1" "Secret" $namespace (default $name .Values.secrets.cluster))) }}

{{- $choices := print "Either set secrets.adminKey to a Secret that has admin.key, from `scribe key new`, after which every client "
  "needs an access key; or set settings.network.allow_unprotected=true to leave the ledger as it is." }}
{{- if .Values.secrets.adminKey }}
  {{- .Values.secrets.adminKey }}
{{- else if $wasGenerated }}
  {{- $generated }}
{{- else if or $isProtectedByHand (include "scribe.allowsUnprotected" .) }}
{{- else if $hasLedger }}
  {{- fail (print "the ledger has no admin key in its values, and its nodes would not start with an unprotected HTTP port. " $choices) }}
{{- else if $isBlind }}
  {{- fail (print "the chart cannot tell whether the ledger is new, so it generates no admin key. " $choices) }}
{{- else }}
  {{- $generated }}
{{- end }}
{{- end }}

{{/* The names of both Services and of the pods, separated by commas. */}}
{{- define "scribe.hostNames" -}}
{{- $name := include "scribe.name" . }}
{{- $namespace := print "." .Release.Namespace }}
{{- $hosts := list }}
{{- range $service := list $name (print $name "-members") (print "*." $name "-members") }}
  {{- range $domain := list "" $namespace (print $namespace ".svc") (print $namespace ".svc." $.Values.clusterDomain) }}
    {{- $hosts = append $hosts (print $service $domain) }}
  {{- end }}
{{- end }}
{{- join "," $hosts }}
{{- end }}
