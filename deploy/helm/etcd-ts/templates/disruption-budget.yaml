apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "etcd-ts.name" . }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "etcd-ts.selector" . | nindent 6 }}
