{{- $meridian := .Values.meridian }}
{{- $volumes := list }}
{{- with $meridian.geoip.volume }}
{{- $volumes = append $volumes (merge (dict "name" "geoip") .) }}
{{- end }}
{{- with $meridian.infoblox.caConfigMap }}
{{- $volumes = append $volumes (dict "name" "infoblox-ca" "configMap" (dict "name" .)) }}
{{- end }}
{{- $mounts := list }}
{{- range $volumes }}
{{- $mounts = append $mounts (dict "name" .name "mountPath" (printf "/etc/meridian/%s" .name) "readOnly" true) }}
{{- end }}
{{- $settings := include "meridian.settings" . | fromYaml }}
{{- /* In memory, because the snapshot contains keys. It outlives the container, but not the Pod. */}}
{{- if ne $settings.MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS "0" }}
{{- $volumes = append $volumes (dict "name" "meridian-snapshot" "emptyDir" (dict "medium" "Memory")) }}
{{- $mounts = append $mounts (dict "name" "meridian-snapshot" "mountPath" "/run/meridian") }}
{{- $settings = set $settings "MERIDIAN_SNAPSHOT_FILE" "/run/meridian/snapshot" }}
{{- end }}
{{- range $meridian.extraEnv }}
{{- $settings = omit $settings .name }}
{{- if has .name (list "MERIDIAN_PEER_AUTH" "MERIDIAN_PEER_PROOF") }}
{{- $settings = omit $settings "MERIDIAN_PEER_AUTH" "MERIDIAN_PEER_PROOF" }}
{{- end }}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "meridian.deploymentName" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list .) | nindent 4 }}
  {{- /* GitOps tools do not show NOTES.txt. */}}
  {{- with include "meridian.ignoredValues" . }}
  annotations:
    meridian/ignored-values: {{ quote . }}
  {{- end }}
spec:
  replicas: {{ $meridian.replicas }}
  minReadySeconds: {{ $meridian.minReadySeconds }}
  strategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 0
      maxSurge: 1
  selector:
    matchLabels: {{- include "meridian.selectorLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "meridian.selectorLabels" . | fromYaml) (.Values.k8gb.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with .Values.k8gb.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "meridian.serviceAccountName" . }}
      {{- /* Service links would add variables named MERIDIAN_*, like the operator's settings. */}}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ add $meridian.shutdownDelaySeconds 15 }}
      {{- range $field, $value := dict
        "securityContext" $meridian.podSecurityContext
        "imagePullSecrets" .Values.global.imagePullSecrets
        "tolerations" .Values.k8gb.tolerations
        "nodeSelector" $meridian.nodeSelector
        "affinity" $meridian.affinity
        "priorityClassName" $meridian.priorityClassName
        "initContainers" $meridian.initContainers
        "volumes" (concat $volumes ($meridian.extraVolumes | default list))
      }}
      {{- if $value }}
      {{- dict $field $value | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      topologySpreadConstraints:
        {{- with $meridian.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "meridian.selectorLabels" $ | nindent 14 }}
          {{- /* Without this, the Pods that a rollout is about to remove count too. */}}
          matchLabelKeys: [pod-template-hash]
        {{- end }}
      containers:
        - name: meridian
          {{- with $meridian.image }}
          image: {{ printf "%s:%v%s" .repository (.tag | default $.Chart.AppVersion) (empty .digest | ternary "" (print "@" .digest)) | quote }}
          imagePullPolicy: {{ .pullPolicy }}
          {{- end }}
          args: [operator]
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            {{- /* Not among the settings below, because an empty prefix differs from an unset one. */}}
            - name: GLUEA_PREFIX
              value: {{ quote .Values.k8gb.glueAPrefix }}
            {{- range $name, $value := $settings }}
            {{- if $value }}
            - name: {{ $name }}
              value: {{ quote $value }}
            {{- end }}
            {{- end }}
            {{- if .Values.infoblox.enabled }}
            {{- range list "INFOBLOX_WAPI_USERNAME" "INFOBLOX_WAPI_PASSWORD" }}
            - name: {{ . }}
              valueFrom:
                secretKeyRef:
                  name: infoblox
                  key: {{ . }}
            {{- end }}
            {{- end }}
            {{- with $meridian.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - { name: udp-5353, containerPort: 5353, protocol: UDP }
            - { name: tcp-5353, containerPort: 5353, protocol: TCP }
            - { name: metrics, containerPort: {{ include "meridian.metricsPort" . }}, protocol: TCP }
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 3
          livenessProbe:
            httpGet: { path: /healthz, port: metrics }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources: {{- toYaml .Values.k8gb.resources | nindent 12 }}
          securityContext: {{- toYaml .Values.k8gb.securityContext | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          {{- with concat $mounts ($meridian.extraVolumeMounts | default list) }}
          volumeMounts: {{- toYaml . | nindent 12 }}
          {{- end }}
        {{- with $meridian.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
