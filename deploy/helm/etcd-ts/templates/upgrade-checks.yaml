{{- /* Renders nothing. Refuses the changes that a running release would not survive. `helm template` cannot see that release. */}}
{{- $name := include "etcd-ts.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $live := lookup "apps/v1" "StatefulSet" $namespace $name }}
{{- $newRelease := "restore a snapshot into a new release instead, as docs/deploy.md describes" }}

{{- if not $live }}
{{- range (lookup "apps/v1" "StatefulSet" $namespace "").items }}
{{- $annotations := .metadata.annotations | default dict }}
{{- if and (hasKey $annotations "etcd-ts/replicas") (eq (get $annotations "meta.helm.sh/release-name") $.Release.Name) }}
{{- fail (printf "a new name would start an empty cluster: set fullnameOverride=%s, or %s" .metadata.name $newRelease) }}
{{- end }}
{{- end }}

{{- else if dig "metadata" "annotations" "etcd-ts/replicas" "" $live }}
{{- $annotations := $live.metadata.annotations }}
{{- if ne (toJson $live.spec.selector.matchLabels) (include "etcd-ts.selector" . | fromYaml | toJson) }}
{{- fail (print "bitnami.release cannot be changed: " $newRelease) }}
{{- end }}
{{- if not (has (get $annotations "etcd-ts/persistence") (list "" (include "etcd-ts.persistence" .))) }}
{{- fail (printf "to change persistence, resize each PersistentVolumeClaim, run `kubectl delete statefulset %s --cascade=orphan`, and upgrade again" $name) }}
{{- end }}

{{- /* A release that does not serve, or whose rollout is stuck, may need any change. */}}
{{- $ready := int $live.status.readyReplicas }}
{{- if and $ready (eq (toString $live.status.currentRevision) (toString $live.status.updateRevision)) }}
{{- $mounted := dict }}
{{- range $live.spec.template.spec.volumes }}
{{- $_ := set $mounted .name (.secret).secretName }}
{{- end }}

{{- if not (contains (printf ".svc.%s:2380" .Values.clusterDomain) (toJson $live.spec.template)) }}
{{- fail (print "clusterDomain is part of the members' URLs, and cannot be changed: " $newRelease) }}
{{- end }}
{{- if and $mounted.member (not .Values.tls.enabled) }}
{{- fail (print "a rolling update cannot turn TLS off: " $newRelease) }}
{{- end }}

{{- $member := .Values.tls.memberSecret | default (print $name "-member") }}
{{- if and $mounted.member (ne (toString $mounted.member) $member) (not (and $mounted.trust .Values.tls.caSecret)) }}
{{- $oldCa := dig "data" "ca.crt" "" (lookup "v1" "Secret" $namespace $mounted.member) | b64dec | nospace }}
{{- $newCa := dig "data" "ca.crt" "" (lookup "v1" "Secret" $namespace $member) | b64dec | nospace }}
{{- if not (and $newCa (or (contains $newCa $oldCa) (not $oldCa))) }}
{{- fail (printf "the running members do not trust the secret %s: first upgrade with only tls.caSecret, a secret whose ca.crt has both the old and the new CA, and then change the certificates" $member) }}
{{- end }}
{{- end }}

{{- /* With podManagementPolicy Parallel, Kubernetes restarts a ready pod although a pod with a lower ordinal is down. */}}
{{- $size := int $live.spec.replicas }}
{{- $restarts := ne (get $annotations "etcd-ts/pod") (include "etcd-ts.pod" . | sha256sum) }}
{{- if and $restarts (lt $ready $size) (le (mul 2 (sub $ready 1)) $size) (not .Values.upgradeWhileDegraded) }}
{{- fail (printf "only %d of %d pods are ready, so restarting one would lose the quorum: repair the others first, or accept an outage with upgradeWhileDegraded=true" $ready $size) }}
{{- end }}
{{- end }}
{{- end }}
