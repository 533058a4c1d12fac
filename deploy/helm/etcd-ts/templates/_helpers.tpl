{{/* A StatefulSet's name has at most 52 characters. */}}
{{- define "etcd-ts.name" -}}
{{- .Values.fullnameOverride | default .Release.Name | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{- define "etcd-ts.selector" -}}
app.kubernetes.io/name: etcd-ts
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "etcd-ts.labels" -}}
{{ include "etcd-ts.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The DNS domain below which each pod has its name. */}}
{{- define "etcd-ts.domain" -}}
{{ include "etcd-ts.name" . }}-members.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "etcd-ts.scheme" -}}
{{ ternary "https" "http" .Values.tls.enabled }}
{{- end }}
