apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "torchring.selector" (list . "server") | nindent 6 }}
