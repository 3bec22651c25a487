{{- $name := include "kvorum.name" . }}
{{- with .Values.monitoring }}
{{- if .serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
    {{- with .serviceMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  # The headless Service has each pod once, ready or not.
  selector:
    matchLabels:
      {{- include "kvorum.selector" $ | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: {{ include "kvorum.metricsPort" $ }}
      path: /metrics
      interval: {{ .serviceMonitor.interval }}
{{- end }}
{{- if .alerts.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
    {{- with .alerts.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- $.Files.Get "files/alerts.yaml" | nindent 2 }}
{{- end }}
{{- if .dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels:
    {{- include "kvorum.labels" $ | nindent 4 }}
    {{- with .dashboard.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
data:
  kvorum.json: {{ $.Files.Get "files/dashboard.json" | toJson }}
{{- end }}
{{- end }}
