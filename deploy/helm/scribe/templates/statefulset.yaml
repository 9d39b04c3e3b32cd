{{- include "scribe.checkKeyStore" . }}
{{- $name := include "scribe.name" . }}
{{- $given := .Values.secrets }}
{{- $secrets := dict "cluster" (default $name $given.cluster) "tls" $given.tls "admin" (include "scribe.adminSecret" .) "s3" $given.s3 "master-key" $given.masterKey "key-store" $given.keyStore "signing-key" $given.signingKey }}
{{- $environment := include "scribe.environment" . | fromYaml }}
{{- range $variable, $value := include "scribe.settings" (dict "prefix" "SCRIBE" "table" .Values.settings) | fromYaml }}
  {{- if and (hasKey $environment $variable) (ne (get $environment $variable) $value) }}
    {{- fail (print "the chart sets " $variable " itself; remove it from settings") }}
  {{- end }}
  {{- $_ := set $environment $variable $value }}
{{- end }}
{{- if include "scribe.allowsUnprotected" . }}
  {{- /* Without access keys, a node serves only the host names that it knows. */}}
  {{- $hosts := list (include "scribe.hostNames" .) (get $environment "SCRIBE_ACCESS_ALLOWED_HOSTS") }}
  {{- $_ := set $environment "SCRIBE_ACCESS_ALLOWED_HOSTS" (compact $hosts | join ",") }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  serviceName: {{ $name }}-members
  replicas: {{ .Values.replicas }}
  # No pod is ready without a majority, so pods must start in parallel. Updates are still rolling.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "scribe.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "scribe.selector" . | nindent 8 }}
        {{- include "scribe.podLabels" . | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # This includes the wait in the preStop hook.
      terminationGracePeriodSeconds: {{ add .Values.quorumWaitSeconds 60 }}
      securityContext: {{ toJson .Values.podSecurityContext }}
      {{- range $field := list "serviceAccountName" "priorityClassName" "imagePullSecrets" "nodeSelector" "tolerations" }}
      {{- with get $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      # The scheduler ignores all spread constraints on a machine that lacks one of their labels, so
      # machines are separated by anti-affinity.
      affinity:
        podAntiAffinity:
          {{- if eq .Values.spread "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- include "scribe.selector" . | nindent 18 }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    {{- include "scribe.selector" . | nindent 20 }}
          {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "scribe.selector" . | nindent 14 }}
      containers:
        - name: scribe
          image: {{ quote .Values.image }}
          imagePullPolicy: {{ .Values.imagePullPolicy }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {{ toJson .Values.resources }}
          terminationMessagePolicy: FallbackToLogsOnError
          ports:
            - {name: http, containerPort: 8001, protocol: TCP}
            - {name: raft, containerPort: 9001, protocol: TCP}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- range $variable, $value := $environment }}
            - name: {{ $variable }}
              value: {{ quote $value }}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          {{- if .Values.quorumWaitSeconds }}
          # With the Parallel policy, a rolling update stops a pod even if a lower one is down.
          # The hook also ends when the members' Service is deleted, as by helm uninstall.
          lifecycle:
            preStop:
              exec: {command: [scribe-node, health, stoppable]}
          {{- end }}
          # These are exec probes, because HTTP probes cannot present a client certificate.
          startupProbe:
            exec: {command: [scribe-node, health, live]}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          # A restart cannot fix a lost majority or a fault, so only an unresponsive process is restarted.
          livenessProbe:
            exec: {command: [scribe-node, health, live]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 60
          readinessProbe:
            exec: {command: [scribe-node, health, ready]}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 2
          volumeMounts:
            - {name: data, mountPath: /var/lib/scribe}
            - {name: tmp, mountPath: /tmp}
            {{- range $volume, $secret := $secrets }}
            {{- if $secret }}
            - {name: {{ $volume }}, mountPath: /etc/scribe/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- range $volume, $secret := $secrets }}
        {{- if $secret }}
        - name: {{ $volume }}
          secret: {secretName: {{ quote $secret }}, defaultMode: 288} # 0440: a node rejects world-readable secrets
        {{- end }}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
