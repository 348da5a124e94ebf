{{- $name := include "torchring.name" . }}
{{- $selector := include "torchring.selector" (list . "server") | fromYaml }}
{{- $ports := .Values.ports }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and (gt (int .spec.replicas) (int $.Values.replicas)) (not (contains "--kubernetes.statefulset" (toJson .spec.template))) }}
{{- fail (printf "The running pods cannot drain themselves: upgrade with replicas=%v first, then scale down" .spec.replicas) }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "torchring.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-headless
  # A pod needs a quorum to become ready, so all start together. Updates still replace one at a time.
  podManagementPolicy: Parallel
  # Without the partition, a broken pod that is deleted during a rollout would come back with the old template.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 0}}
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge (dict) $selector .Values.podLabels | toJson }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "torchring.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      # A pod needs this long only to drain, or to wait in a rollout for another that is down.
      terminationGracePeriodSeconds: {{ .Values.drainTimeoutSeconds | default 7200 | int }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      affinity: {{ toJson .Values.affinity }}
      tolerations: {{ toJson .Values.tolerations }}
      topologySpreadConstraints:
        {{- range $key, $policy := dict "topology.kubernetes.io/zone" .Values.zoneSpread "kubernetes.io/hostname" "ScheduleAnyway" }}
        - topologyKey: {{ $key }}
          maxSkew: 1
          whenUnsatisfiable: {{ $policy }}
          labelSelector:
            matchLabels: {{ toJson $selector }}
        {{- end }}
      containers:
        - name: torchring
          {{- include "torchring.container" . | nindent 10 }}
          args:
            - node
            - --config.file=/etc/torchring/config/prometheus.yml
            - --alertmanager.config.file=/etc/torchring/alertmanager/alertmanager.yml
            - --enable-feature=auto-reload-config
            - --config.auto-reload-interval={{ .Values.reloadInterval }}
            - --storage.tsdb.path=/data/torchring
            - --storage.tsdb.retention.time={{ .Values.retention }}
            {{- /* Other nodes show the first address, and a pod's host name does not resolve. Port forwarding uses the second. */}}
            - --web.listen-address=[$(POD_IP)]:{{ $ports.http }}
            - --web.listen-address=127.0.0.1:{{ $ports.http }}
            - --alertmanager.listen-address=0.0.0.0:{{ $ports.alertmanager }}
            - {{ printf "--web.external-url=%s" (include "torchring.externalUrl" .) | quote }}
            - --web.route-prefix=/
            - --node.id=$(POD_NAME)
            - --kubernetes.node-name=$(NODE_NAME)
            - --kubernetes.statefulset={{ $name }}
            - --cluster.name={{ $name }}
            - --cluster.listen-address=[$(POD_IP)]:{{ $ports.cluster }}
            - --cluster.advertise-address=[$(POD_IP)]:{{ $ports.cluster }}
            - --cluster.worker-ports={{ add $ports.cluster 1 }}-{{ include "torchring.lastWorkerPort" . }}
            - --cluster.replication-factor={{ .Values.replicationFactor }}
            - --cluster.secret-file=/etc/torchring/cluster/secret
            {{- if (.Values.bucket).url }}
            {{- with .Values.bucket }}
            {{- range $flag, $value := dict "url" .url "after" .after "cache-size" .cacheSize "s3.endpoint" (.s3).endpoint "s3.region" (.s3).region "s3.virtual-hosted" (.s3).virtualHosted }}
            {{- if $value }}
            - {{ printf "--storage.bucket.%s=%v" $flag $value | quote }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- if .Values.policy }}
            - --policy.file=/etc/torchring/config/policy.yml
            {{- end }}
            {{- if .Values.access }}
            - --web.access.file=/etc/torchring/access/access.yml
            {{- end }}
            {{- if .Values.operatorResources.enabled }}
            - --operator.enable
            {{- with .Values.operatorResources.selector }}
            - {{ printf "--operator.selector=%s" . | quote }}
            {{- end }}
            {{- with .Values.operatorResources.namespaceSelector }}
            - {{ printf "--operator.namespace-selector=%s" . | quote }}
            {{- end }}
            {{- range .Values.operatorResources.namespaces }}
            - --operator.namespace={{ . }}
            {{- end }}
            {{- range .Values.operatorResources.extraKinds }}
            - --operator.extra-kind={{ . }}
            {{- end }}
            {{- range .Values.operatorResources.serviceAccountNamespaces }}
            - --operator.service-account-namespace={{ . }}
            {{- end }}
            {{- with .Values.operatorResources.enforcedNamespaceLabel }}
            - --operator.enforced-namespace-label={{ . }}
            {{- end }}
            {{- range .Values.operatorResources.unenforcedNamespaces }}
            - --operator.unenforced-namespace={{ . }}
            {{- end }}
            {{- range $limit, $value := .Values.operatorResources.enforcedLimits }}
            - --operator.enforced-limit={{ $limit }}={{ int64 $value }}
            {{- end }}
            {{- with .Values.operatorResources.dashboardSelector }}
            - {{ printf "--operator.dashboard-selector=%s" . | quote }}
            {{- end }}
            {{- end }}
            {{- with .Values.alertmanager.teams }}
            {{- if .enabled }}
            - --alertmanager.teams.enable
            {{- end }}
            {{- /* Stored configurations stay in use without `enabled`, and still need these. */}}
            {{- range .allowedHosts }}
            - {{ printf "--alertmanager.teams.allowed-host=%s" . | quote }}
            {{- end }}
            {{- if not (dig "continue" true .) }}
            - --alertmanager.teams.continue=false
            {{- end }}
            {{- end }}
            {{- if (.Values.dashboardsApi).enabled }}
            - --web.enable-dashboards-api
            {{- end }}
            {{- if (.Values.rulesApi).enabled }}
            - --web.enable-rules-api
            {{- end }}
            {{- range .Values.defaultRules.disabled }}{{ if hasPrefix "Torchring" . }}
            - {{ printf "--alerts.builtin.disable=%s" . | quote }}
            {{- end }}{{ end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          envFrom:
            - configMapRef: {name: {{ $name }}-bootstrap}
            {{- with (.Values.bucket).existingSecret }}
            - secretRef: {name: {{ quote . }}}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- with .Values.previousClusterSecret }}
            - {name: TORCHRING_CLUSTER_PREVIOUS_SECRET, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: secret}}}
            {{- end }}
            {{- with ((.Values.bucket).azure).account }}
            - {name: AZURE_STORAGE_ACCOUNT, value: {{ quote . }}}
            {{- end }}
            {{- if ((.Values.bucket).google).keySecret }}
            - {name: GOOGLE_APPLICATION_CREDENTIALS, value: /etc/torchring/bucket/key.json}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: http, containerPort: {{ $ports.http }}}
            - {name: alertmanager, containerPort: {{ $ports.alertmanager }}}
            - {name: cluster, containerPort: {{ $ports.cluster }}}
          startupProbe:
            httpGet: {path: /-/healthy, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 180
            terminationGracePeriodSeconds: 60
          livenessProbe:
            httpGet: {path: /-/healthy, port: http}
            periodSeconds: 15
            timeoutSeconds: 10
            failureThreshold: 8
            terminationGracePeriodSeconds: 60
          readinessProbe:
            httpGet: {path: /-/in-sync, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            # Keeps serving until the pod has been removed from the Service.
            preStop:
              exec: {command: [sleep, "5"]}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/torchring/config, readOnly: true}
            - {name: alertmanager, mountPath: /etc/torchring/alertmanager, readOnly: true}
            - {name: cluster, mountPath: /etc/torchring/cluster, readOnly: true}
            {{- if .Values.access }}
            - {name: access, mountPath: /etc/torchring/access, readOnly: true}
            {{- end }}
            {{- if ((.Values.bucket).google).keySecret }}
            - {name: bucket-key, mountPath: /etc/torchring/bucket, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        - name: config
          configMap: {name: {{ $name }}}
        - name: alertmanager
          secret: {secretName: {{ .Values.alertmanager.existingSecret | default (printf "%s-alertmanager" $name) | quote }}}
        - name: cluster
          secret: {secretName: {{ .Values.existingClusterSecret | default (printf "%s-cluster" $name) | quote }}}
        {{- if .Values.access }}
        - name: access
          secret: {secretName: {{ $name }}-access}
        {{- end }}
        {{- with ((.Values.bucket).google).keySecret }}
        - {name: bucket-key, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
