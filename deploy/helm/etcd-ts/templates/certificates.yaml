{{- if and .Values.tls.enabled (ne (empty .Values.tls.memberSecret) (empty .Values.tls.adminSecret)) }}
{{- fail "set both tls.memberSecret and tls.adminSecret, or neither" }}
{{- end }}
{{- if and .Values.tls.enabled (not .Values.tls.memberSecret) }}
{{- $name := include "etcd-ts.name" . }}
{{- $namespace := .Release.Namespace }}
{{- /* The CA outlives upgrades and `helm uninstall`, like the volumes, so that the clients' certificates stay valid. */}}
{{- $stored := (lookup "v1" "Secret" $namespace (print $name "-ca")).data }}
{{- $ca := "" }}
{{- if $stored }}
{{- $ca = buildCustomCert (get $stored "tls.crt") (get $stored "tls.key") }}
{{- else }}
{{- $ca = genCA (print $name "-ca") 3650 }}
{{- end }}
{{- $service := printf "%s.%s.svc" $name $namespace }}
{{- $hosts := list "localhost" $name (print $name "." $namespace) $service (print $service "." .Values.clusterDomain) }}
{{- $hosts = concat $hosts (list (print "*." (include "etcd-ts.domain" .))) .Values.tls.extraHosts }}
{{- $member := genSignedCert (print $name "-member") (append .Values.tls.extraIPs "127.0.0.1") $hosts 3650 $ca }}
{{- range $suffix, $pair := dict "ca" $ca "member" $member "admin" (genSignedCert "root" nil nil 3650 $ca) }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata:
  name: {{ $name }}-{{ $suffix }}
  labels: {{- include "etcd-ts.labels" $ | nindent 4 }}
  {{- if eq $suffix "ca" }}
  annotations:
    helm.sh/resource-policy: keep
  {{- end }}
data:
  tls.crt: {{ b64enc $pair.Cert }}
  tls.key: {{ b64enc $pair.Key }}
  ca.crt: {{ b64enc $ca.Cert }}
{{- end }}
{{- end }}
