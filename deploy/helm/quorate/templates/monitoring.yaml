{{- $name := include "quorate.name" . }}
{{- $labels := merge (deepCopy .Values.monitoring.labels) (dict "app" $name) }}
{{- with .Values.monitoring.serviceMonitor }}
{{- if .enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchExpressions:
      - { key: app, operator: In, values: [{{ $name }}, {{ $name }}-continuous-backup] }
  endpoints:
    - port: metrics
      interval: {{ .interval }}
      {{- if contains "etcd" $name }}
      # etcd's alert rules would take the backup for a member if its job had "etcd" in the name.
      relabelings:
        - sourceLabels: [__meta_kubernetes_service_name]
          regex: {{ $name }}-continuous-backup
          targetLabel: job
          replacement: {{ replace "etcd" "kv" $name }}-continuous-backup
      {{- end }}
{{- end }}
{{- end }}
{{- if .Values.monitoring.prometheusRule.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- include "quorate.linkedFile" (list . "monitoring/alerts.yml") | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{- merge (deepCopy .Values.monitoring.dashboard.labels) $labels | toYaml | nindent 4 }}
data:
  quorate.json: | {{- include "quorate.linkedFile" (list . "monitoring/dashboard.json") | trim | nindent 4 }}
{{- end }}
