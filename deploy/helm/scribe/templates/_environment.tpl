{{/* Variables set by the chart. Members address each other by name, because pod IPs change. */}}
{{- define "scribe.environment" -}}
{{- $domain := include "scribe.domain" . -}}
SCRIBE_NETWORK_LISTEN_ADDR: 0.0.0.0:8001
SCRIBE_NETWORK_RAFT_ADDR: 0.0.0.0:9001
SCRIBE_NETWORK_ADVERTISE_HTTP: $(POD_NAME).{{ $domain }}:8001
SCRIBE_NETWORK_ADVERTISE_RAFT: $(POD_NAME).{{ $domain }}:9001
SCRIBE_CLUSTER_NAME: {{ include "scribe.name" . }}
SCRIBE_CLUSTER_EXPECT: "{{ .Values.replicas }}"
SCRIBE_CLUSTER_VOTERS: "{{ .Values.replicas }}"
SCRIBE_CLUSTER_SECRET_FILE: /etc/scribe/cluster/secret
SCRIBE_DISCOVERY_DNS: {{ $domain }}:9001
{{- if .Values.secrets.tls }}
SCRIBE_TLS_CERT_FILE: /etc/scribe/tls/tls.crt
SCRIBE_TLS_KEY_FILE: /etc/scribe/tls/tls.key
SCRIBE_ENDPOINT: https://$(POD_NAME).{{ $domain }}:8001
SCRIBE_CA_FILE: /etc/scribe/tls/ca.crt
{{- end }}
{{- if include "scribe.adminSecret" . }}
SCRIBE_ACCESS_ADMIN_KEY_FILE: /etc/scribe/admin/admin.key
SCRIBE_KEY_FROM: /etc/scribe/admin/admin.key
{{- end }}
{{- if .Values.secrets.s3 }}
SCRIBE_TIER_S3_ACCESS_KEY_ID_FILE: /etc/scribe/s3/access_key_id
SCRIBE_TIER_S3_SECRET_ACCESS_KEY_FILE: /etc/scribe/s3/secret_access_key
{{- end }}
{{- if .Values.secrets.masterKey }}
SCRIBE_ERASURE_MASTER_KEY_FILE: /etc/scribe/master-key/master.key
{{- end }}
{{- if .Values.secrets.keyStore }}
SCRIBE_ERASURE_S3_ACCESS_KEY_ID_FILE: /etc/scribe/key-store/access_key_id
SCRIBE_ERASURE_S3_SECRET_ACCESS_KEY_FILE: /etc/scribe/key-store/secret_access_key
{{- end }}
{{- if .Values.secrets.signingKey }}
SCRIBE_SIGNING_KEY_FILE: /etc/scribe/signing-key/signing.key
{{- end }}
{{- end }}

{{/* Rejects an incomplete key store. Without the two Secrets, extraEnv may complete it. */}}
{{- define "scribe.checkKeyStore" -}}
{{- $secrets := .Values.secrets }}
{{- $erasure := dig "erasure" dict (default dict .Values.settings) }}
{{- $isS3 := eq (dig "backend" "" $erasure) "s3" }}
{{- $bucket := dig "s3" "bucket" "" $erasure }}
{{- if and $secrets.keyStore (not (or $secrets.masterKey $erasure.master_key_file $erasure.master_key_command)) }}
  {{- fail "secrets.keyStore requires secrets.masterKey" }}
{{- else if and (or $secrets.keyStore (and $secrets.masterKey (or $isS3 $bucket))) (not (and $isS3 $bucket)) }}
  {{- fail "the key store is incomplete; set settings.erasure.backend to s3, and name settings.erasure.s3.bucket" }}
{{- else if and $secrets.masterKey (gt (int .Values.replicas) 1) (not (or $isS3 $erasure.dir)) }}
  {{- fail "secrets.masterKey requires a key store that all pods share; set settings.erasure.backend to s3, and name settings.erasure.s3.bucket" }}
{{- end }}
{{- end }}

{{/* Variables for a settings table. Numbers use toJson, because Helm prints a million as 1e+06. */}}
{{- define "scribe.settings" -}}
{{- range $key, $value := .table }}
{{- $name := print $.prefix "_" (upper $key) }}
{{- if kindIs "map" $value }}
{{ include "scribe.settings" (dict "prefix" $name "table" $value) }}
{{- else if kindIs "slice" $value }}
{{ $name }}: {{ join "," $value | quote }}
{{- else if kindIs "string" $value }}
{{ $name }}: {{ quote $value }}
{{- else if not (kindIs "invalid" $value) }}
{{ $name }}: {{ toJson $value | quote }}
{{- end }}
{{- end }}
{{- end }}
