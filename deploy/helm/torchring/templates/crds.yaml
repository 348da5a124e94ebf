{{- if .Values.operatorResources.installCRDs }}
{{- $extra := .Values.operatorResources.extraKinds | default list }}
{{- range concat (list "ServiceMonitor" "PodMonitor" "Probe" "PrometheusRule") $extra }}
{{- $isSloth := eq . "PrometheusServiceLevel" }}
{{- $group := ternary "sloth.slok.dev" "monitoring.coreos.com" $isSloth }}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: {{ lower . }}s.{{ $group }}
  # Deleting a definition would delete the objects of other releases.
  annotations: {helm.sh/resource-policy: keep}
spec:
  group: {{ $group }}
  scope: Namespaced
  names: {kind: {{ . }}, singular: {{ lower . }}, plural: {{ lower . }}s}
  versions:
    - name: {{ and (has . $extra) (not $isSloth) | ternary "v1alpha1" "v1" }}
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          required: [spec]
          properties:
            spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
{{- end }}
{{- end }}
