{{- if .Values.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "etcd-ts.name" . }}
  labels: {{- merge (include "etcd-ts.texts" .Values.podMonitorLabels | fromJson) (include "etcd-ts.labels" . | fromYaml) | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "etcd-ts.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      # The alert rules select jobs whose name contains "etcd".
      relabelings:
        - { sourceLabels: [__meta_kubernetes_namespace], targetLabel: job, replacement: "etcd/${1}/{{ .Release.Name }}" }
{{- end }}
