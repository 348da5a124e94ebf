{{- with .Values.backup }}
{{- if or .url .existingClaim }}
{{- $name := include "torchring.name" $ }}
{{- if and .url .existingClaim }}{{ fail "Set only one of backup.url and backup.existingClaim" }}{{ end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  {{- /* The name of a CronJob has at most 52 characters. */}}
  {{- include "torchring.metadata" (list $ "-bak") | nindent 2 }}
spec:
  schedule: {{ quote .schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      # A backup that hangs must not hold up the next day's.
      activeDeadlineSeconds: 82800
      # Leaves time to read the log, and then resolves JobFailed.
      ttlSecondsAfterFinished: 86400
      template:
        metadata:
          labels:
            {{- include "torchring.selector" (list $ "backup") | nindent 12 }}
        spec:
          {{- include "torchring.pod" $ | nindent 10 }}
          restartPolicy: Never
          {{- with .serviceAccountName }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          automountServiceAccountToken: false
          nodeSelector: {{ toJson $.Values.nodeSelector }}
          tolerations: {{ toJson $.Values.tolerations }}
          containers:
            - name: backup
              {{- include "torchring.container" $ | nindent 14 }}
              command: [torchring, backup, create]
              args:
                - {{ .url | default "/backup" | quote }}
                - --url={{ include "torchring.serviceUrl" $ }}
                - --keep={{ .keep }}
                - --cluster.secret-file=/etc/torchring/cluster/secret
                {{- range .extraArgs }}
                - {{ quote . }}
                {{- end }}
              {{- with .existingSecret }}
              envFrom:
                - secretRef: {name: {{ quote . }}}
              {{- end }}
              resources: {{ toJson .resources }}
              volumeMounts:
                - {name: cluster, mountPath: /etc/torchring/cluster, readOnly: true}
                {{- if .existingClaim }}
                - {name: backup, mountPath: /backup}
                {{- end }}
          volumes:
            - name: cluster
              secret: {secretName: {{ $.Values.existingClusterSecret | default (printf "%s-cluster" $name) | quote }}}
            {{- with .existingClaim }}
            - {name: backup, persistentVolumeClaim: {claimName: {{ quote . }}}}
            {{- end }}
{{- end }}
{{- end }}
