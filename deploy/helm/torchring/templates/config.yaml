apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
data:
  {{- include "torchring.files" . | nindent 2 }}
---
# These depend on the number of replicas. They are outside the pod template so that scaling restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "torchring.metadata" (list . "-bootstrap") | nindent 2 }}
data:
  # All replicas, so that pods added later can never bootstrap a cluster of their own.
  TORCHRING_CLUSTER_EXPECT: {{ quote .Values.replicas }}
  TORCHRING_CLUSTER_JOIN: {{ include "torchring.name" . }}-headless.{{ .Release.Namespace }}.svc:{{ .Values.ports.cluster }}
