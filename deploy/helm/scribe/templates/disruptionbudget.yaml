apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "scribe.name" . }}
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "scribe.selector" . | nindent 6 }}
