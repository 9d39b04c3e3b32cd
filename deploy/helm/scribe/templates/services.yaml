# The client Service routes only to ready pods.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "scribe.name" . }}
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  selector:
    {{- include "scribe.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 8001, targetPort: http}
---
# The member Service includes all pods, because a pod is not ready until it has found the others.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "scribe.name" . }}-members
  {{- include "scribe.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "scribe.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 8001, protocol: TCP}
    - {name: raft, port: 9001, protocol: TCP}
