{{- /* Pods of chart 1.0 mount a ConfigMap with scripts. It is kept until the first upgrade after they have all been replaced. */}}
{{- $name := include "etcd-ts.name" . }}
{{- $scripts := lookup "v1" "ConfigMap" .Release.Namespace (print $name "-scripts") }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $scripts $live }}
{{- $isOld := has "/etc/etcd/scripts/start.sh" (first $live.spec.template.spec.containers).command }}
{{- if and $isOld (ne (int $live.spec.replicas) (int (include "etcd-ts.replicas" .))) (ne (int $live.spec.replicas) 0) }}
{{- fail (printf "upgrade from chart 1.0 with replicas=%d, and scale after the rollout: a new pod cannot join members of 1.0" (int $live.spec.replicas)) }}
{{- end }}
{{- if or $isOld (ne (toString $live.status.currentRevision) (toString $live.status.updateRevision)) }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-scripts
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
data: {{- toYaml $scripts.data | nindent 2 }}
{{- end }}
{{- end }}
