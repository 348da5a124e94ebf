apiVersion: v1
kind: Service
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "torchring.selector" (list . "server") | nindent 4 }}
  ports:
    - {name: http, port: {{ .Values.ports.http }}, targetPort: http}
    - {name: alertmanager, port: {{ .Values.ports.alertmanager }}, targetPort: alertmanager}
---
apiVersion: v1
kind: Service
metadata:
  {{- include "torchring.metadata" (list . "-headless") | nindent 2 }}
spec:
  clusterIP: None
  # Pods become ready only after they have found each other.
  publishNotReadyAddresses: true
  selector:
    {{- include "torchring.selector" (list . "server") | nindent 4 }}
  ports:
    - {name: cluster, port: {{ .Values.ports.cluster }}, targetPort: cluster}
