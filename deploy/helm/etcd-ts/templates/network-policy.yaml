{{- $policy := .Values.networkPolicy | default dict }}
{{- if $policy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "etcd-ts.name" . }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "etcd-ts.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{ port: 2379 }, { port: 2380 }, { port: 2381 }]
      from:
        - podSelector:
            matchLabels: {{- include "etcd-ts.selector" . | nindent 14 }}
    - ports: [{ port: 2379 }]
      from:
        - podSelector:
            matchLabels: {{- include "etcd-ts.setupSelector" . | nindent 14 }}
    - ports: [{ port: 2379 }]
      from: {{- $policy.clients | default (list (dict "podSelector" dict)) | toYaml | nindent 8 }}
    - ports: [{ port: 2381 }]
      {{- with $policy.metrics }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
