{{- /* Removed nodes are drained before the StatefulSet shrinks. Added nodes are readmitted, in case they were removed before. */}}
{{- $name := include "torchring.name" . }}
{{- $wanted := int .Values.replicas }}
{{- $current := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" $wanted | int }}
{{- $removed := untilStep $wanted $current 1 }}
{{- if gt (len $removed) 1 }}
{{- fail (printf "Scale down by one replica per upgrade: set replicas=%d first" (sub $current 1)) }}
{{- end }}
{{- range $action, $ordinals := dict "drain" $removed "forget" $removed "undrain" (untilStep $current $wanted 1) }}
{{- if $ordinals }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "torchring.metadata" (list $ (printf "-%s" $action)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ eq $action "drain" | ternary "pre-upgrade" "post-upgrade" }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # The commands fail until the pod has stopped (forget) or joined (undrain).
  backoffLimit: {{ mul 10 (len $ordinals) }}
  template:
    metadata:
      labels:
        {{- include "torchring.selector" (list $ "scaling") | nindent 8 }}
    spec:
      {{- include "torchring.pod" $ | nindent 6 }}
      restartPolicy: OnFailure
      automountServiceAccountToken: false
      nodeSelector: {{ toJson $.Values.nodeSelector }}
      tolerations: {{ toJson $.Values.tolerations }}
      containers:
        {{- range $ordinals }}
        - name: {{ $action }}-{{ . }}
          {{- include "torchring.container" $ | nindent 10 }}
          args:
            - cluster
            - {{ $action }}
            - {{ $name }}-{{ . }}
            - --url=http://{{ $name }}.{{ $.Release.Namespace }}.svc:{{ $.Values.ports.http }}
            {{- if eq $action "drain" }}
            - --wait
            {{- end }}
          resources:
            requests: {cpu: 10m, memory: 96Mi}
            limits: {memory: 256Mi}
        {{- end }}
{{- end }}
{{- end }}
