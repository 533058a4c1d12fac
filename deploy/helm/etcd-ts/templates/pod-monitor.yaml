{{- if .Values.podMonitor }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "etcd-ts.name" . }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "etcd-ts.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      # The alert rules select jobs whose name contains "etcd".
      relabelings:
        - { targetLabel: job, replacement: "etcd/{{ .Release.Namespace }}/{{ .Release.Name }}" }
{{- end }}
