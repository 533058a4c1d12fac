{{- /* Renders nothing. While pods of Bitnami's chart exist, refuses the values with which the move would fail. */}}
{{- $name := include "etcd-ts.name" . }}
{{- $release := (.Values.bitnami).release | default "" }}

{{- /* Under another name, the chart would start an empty cluster, which the old Service would select too. */}}
{{- if $release }}
{{- range (lookup "v1" "Pod" .Release.Namespace "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- $isSelected := and (eq (get $labels "app.kubernetes.io/name") "etcd") (eq (get $labels "app.kubernetes.io/instance") $release) }}
{{- $owner := regexReplaceAll "-[0-9]$" .metadata.name "" }}
{{- if and $isSelected (ne $owner .metadata.name) (ne $owner $name) }}
{{- fail (printf "to take over the pod %s, set fullnameOverride=%s" .metadata.name $owner) }}
{{- end }}
{{- end }}
{{- end }}

{{- $size := 0 }}
{{- $hasOldPods := false }}
{{- range $ordinal := until 9 }}
{{- with lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" $name $ordinal) }}
{{- $size = add1 $ordinal }}
{{- $container := first .spec.containers }}
{{- $variables := toJson $container.env }}
{{- if contains "/bitnami/etcd" (toJson $container.volumeMounts) }}
{{- $hasOldPods = true }}
{{- $instance := dig "metadata" "labels" "app.kubernetes.io/instance" "" . }}
{{- if ne $release $instance }}
{{- fail (printf "the pod %s is from Bitnami's chart: to take it over, set bitnami.release=%s, as docs/bitnami.md describes" .metadata.name $instance) }}
{{- end }}
{{- if ($container.lifecycle).preStop }}
{{- fail (printf "the pod %s has a preStop hook, which would remove its member: first upgrade the old release with removeMemberOnContainerTermination=false" .metadata.name) }}
{{- end }}
{{- if contains "https://0.0.0.0" $variables }}
{{- fail (printf "the pod %s uses TLS, and cannot be taken over: restore a snapshot into a new release instead" .metadata.name) }}
{{- end }}
{{- if $.Values.tls.enabled }}
{{- fail "set tls.enabled=false until all pods of Bitnami's chart are replaced" }}
{{- end }}
{{- if and (contains "ETCD_ROOT_PASSWORD" $variables) (not $.Values.rootPasswordSecret) }}
{{- fail "the old release has authentication: set rootPasswordSecret to its secret, and rootPasswordKey=etcd-root-password" }}
{{- end }}
{{- if and (contains "ETCD_ROOT_PASSWORD" $variables) (contains "jwt,priv-key" $variables) (not $.Values.bitnami.jwtSecret) }}
{{- fail "the old release issues JWTs: set bitnami.jwtSecret to its secret with the key jwt-token.pem" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $hasOldPods (ne (int $size) (int .Values.replicas)) }}
{{- fail (printf "set replicas=%d until all pods of Bitnami's chart are replaced, and check that all of them run" (int $size)) }}
{{- end }}

{{- /* Clients outside Kubernetes must keep their address, and a private load balancer must not become public. */}}
{{- with and $hasOldPods (lookup "v1" "Service" .Release.Namespace $name) }}
{{- $wanted := $.Values.service | default dict }}
{{- if ne .spec.type ($wanted.type | default "ClusterIP") }}
{{- fail (printf "set service.type=%s, as in the old release" .spec.type) }}
{{- end }}
{{- if and .spec.loadBalancerSourceRanges (not $wanted.loadBalancerSourceRanges) }}
{{- fail (printf "set service.loadBalancerSourceRanges=%s, as in the old release" (toJson .spec.loadBalancerSourceRanges)) }}
{{- end }}
{{- if eq .spec.type "LoadBalancer" }}
{{- range $key, $value := .metadata.annotations }}
{{- if not (or (regexMatch "(helm.sh|kubectl.kubernetes.io)/" $key) (hasKey ($wanted.annotations | default dict) $key)) }}
{{- fail (printf "add %s: %q to service.annotations, as in the old release" $key $value) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
