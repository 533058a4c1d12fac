{{/* A StatefulSet's name has at most 52 characters. */}}
{{- define "etcd-ts.name" -}}
{{- .Values.fullnameOverride | default .Release.Name | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{/* A release that has replaced Bitnami's chart keeps that chart's labels, so that one StatefulSet selects old and new pods. */}}
{{- define "etcd-ts.selector" -}}
app.kubernetes.io/name: {{ if (.Values.bitnami).release }}etcd{{ else }}etcd-ts{{ end }}
app.kubernetes.io/instance: {{ (.Values.bitnami).release | default .Release.Name | quote }}
{{- end }}

{{- define "etcd-ts.labels" -}}
{{ include "etcd-ts.selector" . }}
{{- if (.Values.bitnami).release }}
app.kubernetes.io/component: etcd
{{- end }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/* The headless Service. Its name is part of the members' URLs. */}}
{{- define "etcd-ts.headless" -}}
{{ include "etcd-ts.name" . }}-{{ if (.Values.bitnami).release }}headless{{ else }}members{{ end }}
{{- end }}

{{/* The DNS domain below which each pod has its name. */}}
{{- define "etcd-ts.domain" -}}
{{ include "etcd-ts.headless" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/*
The size of the StatefulSet. A size from `kubectl scale` is kept until the value `replicas` changes, so that an unrelated upgrade
never removes members. An annotation has the previous value. A release without the annotation is taken to have an unchanged one.
*/}}
{{- define "etcd-ts.replicas" -}}
{{- $wanted := int .Values.replicas }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace (include "etcd-ts.name" .) }}
{{- $previous := dig "metadata" "annotations" "etcd-ts/replicas" "" $live }}
{{- $isScaled := false }}
{{- range dig "metadata" "managedFields" list $live }}
{{- $isScaled = or $isScaled (eq (.subresource | default "") "scale") }}
{{- end }}
{{- if ternary $isScaled (eq $previous (toString $wanted)) (empty $previous) }}
{{- int $live.spec.replicas }}
{{- else }}
{{- $wanted }}
{{- end }}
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
