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

{{- define "etcd-ts.setupSelector" -}}
app.kubernetes.io/name: etcd-ts-setup
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- end }}

{{/* The headless Service. Its name is part of the members' URLs. */}}
{{- define "etcd-ts.headless" -}}
{{ include "etcd-ts.name" . }}-{{ if (.Values.bitnami).release }}headless{{ else }}members{{ end }}
{{- end }}

{{/* The DNS domain below which each pod has its name. Kubernetes expands the variable in arguments and variables. */}}
{{- define "etcd-ts.domain" -}}
{{ include "etcd-ts.headless" . }}.$(POD_NAMESPACE).svc.{{ .Values.clusterDomain }}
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

{{- define "etcd-ts.persistence" -}}
{{ include "etcd-ts.text" .Values.persistence.size }},{{ .Values.persistence.storageClass | default "" }}
{{- end }}

{{/* A scalar as text. Helm would print the number 1000000 as 1e+06. */}}
{{- define "etcd-ts.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else if not (kindIs "invalid" .) }}{{ toJson . }}{{ end }}
{{- end }}

{{/* A map as JSON with text values, which Kubernetes requires of labels, annotations and variables. */}}
{{- define "etcd-ts.texts" -}}
{{- $texts := dict }}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $texts $key (include "etcd-ts.text" $value) }}
{{- end }}
{{- end }}
{{- toJson $texts }}
{{- end }}

{{/* The secretKeyRef of root's password. */}}
{{- define "etcd-ts.rootPassword" -}}
{{ dict "name" .Values.rootPasswordSecret "key" (.Values.rootPasswordKey | default "password") | toJson }}
{{- end }}

{{/*
The settings that the members and the setup pod share. The defaults are here, because `helm upgrade --reuse-values` does not read new
ones from values.yaml.
*/}}
{{- define "etcd-ts.podSettings" -}}
automountServiceAccountToken: true
# Service links would set variables such as ETCD_PORT.
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
priorityClassName: {{ .Values.priorityClassName | quote }}
nodeSelector: {{ include "etcd-ts.texts" .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- $id := ternary 1000 1001 (empty (.Values.bitnami).release) }}
{{- $default := dict "runAsNonRoot" true "runAsUser" $id "runAsGroup" $id "fsGroup" $id "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
securityContext: {{- .Values.podSecurityContext | default $default | toYaml | nindent 2 }}
{{- end }}

{{- define "etcd-ts.containerSettings" -}}
image: "{{ .Values.image.repository }}:{{ include "etcd-ts.text" (.Values.image.tag | default .Chart.AppVersion) }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- $default := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
securityContext: {{- .Values.securityContext | default $default | toYaml | nindent 2 }}
{{- end }}

{{/* etcdctl logs in with a password only if its certificate may not be root's, because root may not have that password yet. */}}
{{- define "etcd-ts.variables" -}}
- name: POD_NAMESPACE
  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
- { name: SERVICE_ACCOUNT_DIR, value: /var/run/secrets/kubernetes.io/serviceaccount }
{{- $isCertified := and .Values.tls.enabled (or (not .Values.tls.adminSecret) (eq (toString .Values.initialAuth) "true")) }}
{{- if and .Values.rootPasswordSecret (not $isCertified) }}
- { name: ETCDCTL_USER, value: root }
- name: ETCDCTL_PASSWORD
  valueFrom: { secretKeyRef: {{ include "etcd-ts.rootPassword" . }} }
{{- end }}
{{- end }}
