{{/*
Parts shared by the jobs and the auditor, which are clients of the ledger. Each template takes a
table with:

  root         the chart's context
  role         "backup", "expiry" or "auditor"
  values       the values of that role
  keyFile      the name of the access key in its Secret
  secrets      other Secrets to mount, by volume name
  claims       claims to mount read-only, by volume name
  env          other variables
  isStateless  true if the client needs no claim of its own

With --reuse-values, Helm ignores values.yaml, so a release may lack any value that was added after
its installation. The templates therefore repeat the defaults of these values.
*/}}

{{/* The name differs from the nodes', so that none of their selectors matches a client. */}}
{{- define "scribe.client.selector" -}}
app.kubernetes.io/name: scribe-{{ .role }}
app.kubernetes.io/instance: {{ quote .root.Release.Name }}
{{- end }}

{{/* The name of the client's CronJob. */}}
{{- define "scribe.client.jobName" -}}
{{- $name := print (include "scribe.name" .root) "-" .role }}
{{- if gt (len $name) 52 }}
  {{- fail (print $name " has more than the 52 characters of a CronJob's name; give the release a shorter name") }}
{{- end }}
{{- $name }}
{{- end }}

{{/* The members' own URLs, so that a client stays with one node and can move to the next. */}}
{{- define "scribe.client.endpoint" -}}
{{- range $i := until (int .Values.replicas) -}}
{{ if $i }},{{ end }}http{{ if $.Values.secrets.tls }}s{{ end }}://{{ include "scribe.name" $ }}-{{ $i }}.{{ include "scribe.domain" $ }}:8001
{{- end }}
{{- end }}

{{/* The claim for the client's state. It also takes size, the default size. */}}
{{- define "scribe.client.claim" -}}
{{- if not (.values.storage).existingClaim -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "scribe.name" .root }}-{{ .role }}
  {{- include "scribe.metadata" .root | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with (.values.storage).className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ default .size (.values.storage).size }}
{{- end }}
{{- end }}

{{/* The client's pod template, up to its containers. */}}
{{- define "scribe.client.pod" -}}
{{- $all := .root.Values }}
{{- $accessKey := (.values.secrets).accessKey }}
{{- /* A client with an endpoint of its own may be for another ledger than this release's. */}}
{{- $hasAccessKeys := or $all.secrets.adminKey (and (not .values.endpoint) (include "scribe.adminSecret" .root)) }}
{{- if and $hasAccessKeys (not $accessKey) }}
  {{- fail (print "the ledger has access keys; set " .role ".secrets.accessKey to a Secret that has " .keyFile) }}
{{- else if and $accessKey (not $all.secrets.tls) (not .values.endpoint) }}
  {{- fail (print .role ".secrets.accessKey requires secrets.tls, because scribe does not send an access key unencrypted") }}
{{- end -}}
metadata:
  labels:
    {{- include "scribe.client.selector" . | nindent 4 }}
    {{- include "scribe.podLabels" .root | nindent 4 }}
  annotations: {{ toJson (default dict .values.podAnnotations) }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  securityContext: {{ toJson $all.podSecurityContext }}
  {{- range $field, $value := merge (pick .values "serviceAccountName") (pick $all "imagePullSecrets" "nodeSelector" "tolerations") }}
  {{- if $value }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  volumes:
    - {name: tmp, emptyDir: {}}
    - name: state
      {{- if .isStateless }}
      emptyDir: {}
      {{- else }}
      persistentVolumeClaim: {claimName: {{ default (print (include "scribe.name" .root) "-" .role) (.values.storage).existingClaim | quote }}}
      {{- end }}
    {{- with $all.secrets.tls }}
    - name: tls # without the nodes' private key
      secret: {secretName: {{ quote . }}, defaultMode: 288, items: [{key: ca.crt, path: ca.crt}]}
    {{- end }}
    {{- range $volume, $secret := merge (dict "access" $accessKey) .secrets }}
    {{- if $secret }}
    - name: {{ $volume }}
      secret: {secretName: {{ quote $secret }}, defaultMode: 288} # 0440: scribe rejects a world-readable access key
    {{- end }}
    {{- end }}
    {{- range $volume, $claim := .claims }}
    {{- if $claim }}
    - name: {{ $volume }}
      persistentVolumeClaim: {claimName: {{ quote $claim }}, readOnly: true}
    {{- end }}
    {{- end }}
{{- end }}

{{/* The fields of a client's container, other than its name and command. */}}
{{- define "scribe.client.container" -}}
{{- $all := .root.Values }}
{{- $accessKey := (.values.secrets).accessKey -}}
image: {{ quote $all.image }}
imagePullPolicy: {{ $all.imagePullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources: {{ toJson (default dict .values.resources) }}
terminationMessagePolicy: FallbackToLogsOnError
env:
  - name: SCRIBE_ENDPOINT
    value: {{ default (include "scribe.client.endpoint" .root) .values.endpoint | quote }}
  {{- if $all.secrets.tls }}
  - {name: SCRIBE_CA_FILE, value: /etc/scribe/tls/ca.crt}
  {{- end }}
  {{- if $accessKey }}
  - {name: SCRIBE_KEY_FROM, value: /etc/scribe/access/{{ .keyFile }}}
  {{- end }}
  {{- range $variable, $value := .env }}
  - {name: {{ $variable }}, value: {{ quote $value }}}
  {{- end }}
  {{- range .values.extraEnv }}
  - {{ toJson . }}
  {{- end }}
volumeMounts:
  - {name: state, mountPath: /var/lib/scribe}
  - {name: tmp, mountPath: /tmp}
  {{- range $volume, $source := merge (dict "tls" $all.secrets.tls "access" $accessKey) .secrets .claims }}
  {{- if $source }}
  - {name: {{ $volume }}, mountPath: /etc/scribe/{{ $volume }}, readOnly: true}
  {{- end }}
  {{- end }}
{{- end }}
