{{- /* Running nodes reject a bad file, but could not restart with it. So an upgrade checks the files before it changes anything. */}}
{{- $files := include "torchring.files" . | fromYaml }}
{{- $flags := list "--syntax-only" "--compat=latest" }}
{{- range .Values.extraArgs }}{{ if hasPrefix "--enable-feature=" . }}{{ $flags = append $flags . }}{{ end }}{{ end }}
{{- $checks := dict "config" "prometheus.yml" "rules" "rules.yml" "policy" "policy.yml" }}
{{- if or .Values.alertmanager.config .Values.heartbeatUrl }}
  {{- $_ := set $files "alertmanager.yml" (include "torchring.alertmanagerFile" $) }}{{ $_ = set $checks "alertmanager" "alertmanager.yml" }}
{{- end }}
{{- with .Values.alertmanager.templateFiles }}
  {{- /* --syntax-only reads no templates. A full check gets a file that names nothing else, because the Job does not mount extraVolumes. */}}
  {{- $_ := merge $files . }}
  {{- $_ = set $files "templates.yml" (dict "route" (dict "receiver" "nobody") "receivers" (list (dict "name" "nobody")) "templates" (keys . | sortAlpha) | toYaml) }}
{{- end }}
{{- with .Values.access }}
  {{- /* The Job does not mount extraVolumes. */}}
  {{- $access := deepCopy . }}{{ with $access.oidc }}{{ $_ := unset . "client_secret_file" }}{{ end }}
  {{- $_ := set $files "access.yml" (toYaml $access) }}{{ $_ = set $checks "access" "access.yml" }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "torchring.metadata" (list . "-check") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
stringData: {{ toJson $files }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "torchring.metadata" (list . "-check") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # Leaves time to read the log, and then resolves JobFailed.
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        {{- include "torchring.selector" (list . "check") | nindent 8 }}
    spec:
      {{- include "torchring.pod" . | nindent 6 }}
      restartPolicy: Never
      automountServiceAccountToken: false
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      containers:
        - name: check
          {{- include "torchring.container" . | nindent 10 }}
          workingDir: /etc/torchring/check
          command:
            - sh
            - -ec
            - |
              {{- range $kind, $file := $checks }}
              torchring check {{ $kind }} "$@" {{ $file }}
              {{- end }}
              {{- if .Values.alertmanager.templateFiles }}
              torchring check alertmanager templates.yml
              {{- end }}
            - check
          args: {{ toJson $flags }}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 512Mi}
          volumeMounts:
            - {name: files, mountPath: /etc/torchring/check, readOnly: true}
      volumes:
        - name: files
          secret: {secretName: {{ include "torchring.name" . }}-check}
