{{- $service := .Values.coredns.service | default dict }}
{{- $server := first .Values.coredns.servers }}
{{- /* As in CoreDNS's chart, a server with a port or zones gets TCP only with use_tcp. */}}
{{- $protocols := or $server.port $server.zones | empty | ternary (list "UDP" "TCP") (list "UDP") }}
{{- range $server.zones }}
{{- if .use_tcp }}{{ $protocols = list "UDP" "TCP" }}{{ end }}
{{- end -}}
# The operator finds its public address and its other replicas through the Service labelled coredns, as k8gb does.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "meridian.serviceName" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "meridian.labels" (list . (dict "app.kubernetes.io/name" "coredns")) | nindent 4 }}
  {{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.coredns.serviceType }}
  {{- with include "meridian.externalTrafficPolicy" . }}
  externalTrafficPolicy: {{ . }}
  {{- end }}
  {{- range $field, $value := pick $service "clusterIP" "clusterIPs" "externalIPs" "ipFamilyPolicy" "loadBalancerClass" "loadBalancerIP" "loadBalancerSourceRanges" }}
  {{- if $value }}
  {{ $field }}: {{ toJson $value }}
  {{- end }}
  {{- end }}
  selector: {{- include "meridian.selectorLabels" . | nindent 4 }}
  ports:
    {{- range $protocols }}
    - name: {{ lower . }}-5353
      protocol: {{ . }}
      port: {{ $server.servicePort | default $server.port | default 53 }}
      targetPort: 5353
      {{- with $server.nodePort }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
