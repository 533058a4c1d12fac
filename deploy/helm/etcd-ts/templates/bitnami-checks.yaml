{{- /* Renders nothing. While pods of Bitnami's chart have this release's names, refuses the values with which the move would fail. */}}
{{- $name := include "etcd-ts.name" . }}
{{- $release := (.Values.bitnami).release | default "" }}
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
