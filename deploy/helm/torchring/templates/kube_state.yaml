{{- $exporter := .Values.kubeState }}
{{- if and $exporter.enabled (not $exporter.existingAddress) }}
{{- $account := printf "%s-kube-state" (include "torchring.name" .) }}
{{- $role := printf "%s-%s" $account .Release.Namespace }}
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "torchring.metadata" (list . "-kube-state") | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ $role }}}
rules:
  - apiGroups: [""]
    resources: [pods, nodes, namespaces, persistentvolumes, persistentvolumeclaims, resourcequotas, services, endpoints, configmaps]
    verbs: [list, watch]
  - {apiGroups: [apps], resources: [deployments, replicasets, statefulsets, daemonsets], verbs: [list, watch]}
  - {apiGroups: [batch], resources: [jobs], verbs: [list, watch]}
  - {apiGroups: [autoscaling], resources: [horizontalpodautoscalers], verbs: [list, watch]}
  - {apiGroups: [policy], resources: [poddisruptionbudgets], verbs: [list, watch]}
  - {apiGroups: [networking.k8s.io], resources: [ingresses, networkpolicies], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ $role }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ $account }}, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "torchring.metadata" (list . "-kube-state") | nindent 2 }}
spec:
  # Two pods would export every object twice, which breaks joins.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "torchring.selector" (list . "kube-state") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "torchring.selector" (list . "kube-state") | nindent 8 }}
    spec:
      {{- include "torchring.pod" . | nindent 6 }}
      serviceAccountName: {{ $account }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      containers:
        - name: kube-state
          {{- include "torchring.container" . | nindent 10 }}
          args: {{ concat (list "exporter" "kube-state") $exporter.extraArgs | toJson }}
          ports:
            - {name: http, containerPort: 8080}
          readinessProbe:
            httpGet: {path: /-/healthy, port: http}
            timeoutSeconds: 5
          resources: {{ toJson $exporter.resources }}
{{- end }}
