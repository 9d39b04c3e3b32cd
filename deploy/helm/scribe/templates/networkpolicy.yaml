{{- if .Values.networkPolicy -}}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "scribe.name" . }}
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "scribe.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: 8001, protocol: TCP}
    - ports:
        - {port: 9001, protocol: TCP}
      from:
        - podSelector:
            matchLabels:
              {{- include "scribe.selector" . | nindent 14 }}
{{- end }}
