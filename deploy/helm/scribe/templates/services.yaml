# Clients reach the pods that are ready.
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
# Members reach all pods: none becomes ready before it has found the others.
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
