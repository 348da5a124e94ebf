{{- if .Values.nodeExporter.enabled }}
{{- $exporter := .Values.nodeExporter }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  {{- include "torchring.metadata" (list . "-node-exporter") | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "torchring.selector" (list . "node-exporter") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "torchring.selector" (list . "node-exporter") | nindent 8 }}
    spec:
      {{- include "torchring.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      hostNetwork: true
      hostPID: true
      nodeSelector: {kubernetes.io/os: linux}
      tolerations: {{ toJson $exporter.tolerations }}
      containers:
        - name: node-exporter
          {{- include "torchring.container" . | nindent 10 }}
          args:
            - exporter
            - node
            - --web.listen-address=[$(POD_IP)]:{{ $exporter.port }}
            - --path.rootfs=/host
            - --path.procfs=/host/proc
            - --path.sysfs=/host/sys
            - --path.udev.data=/host/run/udev/data
            - --collector.filesystem.mount-points-exclude=^/(dev|proc|sys|run/containerd/.+|var/lib/(docker|kubelet)/.+)($|/)
            {{- range $exporter.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports:
            - {name: http, containerPort: {{ $exporter.port }}}
          readinessProbe:
            httpGet: {path: /, port: http}
            timeoutSeconds: 5
          resources: {{ toJson $exporter.resources }}
          volumeMounts:
            - {name: host, mountPath: /host, readOnly: true, mountPropagation: HostToContainer}
      volumes:
        - name: host
          hostPath: {path: /}
{{- end }}
