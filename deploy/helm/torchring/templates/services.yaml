apiVersion: v1
kind: Service
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
    {{- /* These continue the labels. Lens then uses the first port, and Headlamp the first that answers a query. */}}
    {{- if (.Values.lens).enabled }}
    app: prometheus
    component: server
    heritage: Helm
    {{- end }}
    {{- if (.Values.headlamp).enabled }}
    headlamp-prometheus: "true"
    {{- end }}
  annotations: {{ toJson .Values.service.annotations }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "torchring.selector" (list . "server") | nindent 4 }}
  ports:
    - {name: http, port: {{ .Values.ports.http }}, targetPort: http, appProtocol: http}
    - {name: alertmanager, port: {{ .Values.ports.alertmanager }}, targetPort: alertmanager, appProtocol: http}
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
    {{- /* A service mesh routes only listed ports. They are tcp, because it would balance gRPC among the pods, and each call is for one pod. */}}
    - {name: cluster, port: {{ .Values.ports.cluster }}, targetPort: cluster, appProtocol: tcp}
    {{- range $i, $port := untilStep (add1 .Values.ports.cluster | int) (include "torchring.lastWorkerPort" . | add1 | int) 1 }}
    - {name: worker-{{ $i }}, port: {{ $port }}, appProtocol: tcp}
    {{- end }}
