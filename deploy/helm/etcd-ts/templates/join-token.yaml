{{- /* Without mTLS, a shared token authenticates joining and leaving. An upgrade keeps it, also one that turns TLS on: pods still mount it. */}}
{{- $name := print (include "etcd-ts.name" .) "-join" }}
{{- $stored := (lookup "v1" "Secret" .Release.Namespace $name).data }}
{{- if and (not .Values.joinTokenSecret) (or $stored (not .Values.tls.enabled)) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
data:
  token: {{ $stored.token | default (randAlphaNum 48 | b64enc) }}
{{- end }}
