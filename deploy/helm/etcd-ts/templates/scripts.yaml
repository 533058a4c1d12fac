apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "etcd-ts.name" . }}-scripts
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
data: {{- (.Files.Glob "files/*").AsConfig | nindent 2 }}
