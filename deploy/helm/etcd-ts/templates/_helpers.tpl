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

{{/*
Whether a new cluster starts with authentication: "true" or empty. The common name in an adminSecret of the user's is unknown here, so
"auto" does not rely on it. The default is here, because `helm upgrade --reuse-values` does not read new ones from values.yaml.
*/}}
{{- define "etcd-ts.initialAuth" -}}
{{- $wanted := ternary (toString .Values.initialAuth) "auto" (hasKey .Values "initialAuth") }}
{{- if not (has $wanted (list "auto" "true" "false")) }}
{{- fail "initialAuth must be auto, true or false" }}
{{- end }}
{{- if and (eq $wanted "true") (not .Values.tls.enabled) (not .Values.rootPasswordSecret) }}
{{- fail "initialAuth=true needs tls.enabled or rootPasswordSecret: root could not log in" }}
{{- end }}
{{- $hasLogin := or .Values.rootPasswordSecret (and .Values.tls.enabled (not .Values.tls.adminSecret)) }}
{{- if or (eq $wanted "true") (and (eq $wanted "auto") $hasLogin) }}true{{ end }}
{{- end }}
