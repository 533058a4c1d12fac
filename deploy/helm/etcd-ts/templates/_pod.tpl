{{/* The template of a member's pod. */}}
{{- define "etcd-ts.pod" -}}
{{- $name := include "etcd-ts.name" . }}
{{- $scheme := include "etcd-ts.scheme" . }}
{{- $domain := include "etcd-ts.domain" . }}
{{- $witness := .Values.witness | default dict }}
{{- $bitnami := .Values.bitnami | default dict }}
{{- $trusted := ternary "member" "trust" (empty .Values.tls.caSecret) -}}
metadata:
  labels: {{- merge (include "etcd-ts.labels" . | fromYaml) (include "etcd-ts.texts" .Values.podLabels | fromJson) | toYaml | nindent 4 }}
  annotations: {{ include "etcd-ts.texts" .Values.podAnnotations }}
spec:
  serviceAccountName: {{ $name }}
  # Leaves time to remove members, one at a time, in a scale-down.
  terminationGracePeriodSeconds: 120
  {{- include "etcd-ts.podSettings" . | nindent 2 }}
  {{- with .Values.topologySpreadConstraints }}
  topologySpreadConstraints:
    {{- range . }}
    {{- $selector := .labelSelector | default (dict "matchLabels" (include "etcd-ts.selector" $ | fromYaml)) }}
    - {{ merge (dict "labelSelector" $selector) . | toJson }}
    {{- end }}
  {{- end }}
  affinity:
    {{- if .Values.affinity }}
    {{- toYaml .Values.affinity | nindent 4 }}
    {{- else }}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - weight: 100
          podAffinityTerm:
            topologyKey: {{ . }}
            labelSelector:
              matchLabels: {{- include "etcd-ts.selector" $ | nindent 16 }}
        {{- end }}
    {{- end }}
  containers:
    - name: etcd
      {{- include "etcd-ts.containerSettings" . | nindent 6 }}
      # Sets --name, the advertised URLs, --join and --bootstrap-expect from the variables below and the StatefulSet's size.
      command: [etcd, statefulset]
      args:
        - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
        - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
        {{- $retention := include "etcd-ts.text" .Values.autoCompactionRetention }}
        - --auto-compaction-retention={{ eq $retention "auto" | ternary "1h" $retention }}
        {{- if .Values.tls.enabled }}
        {{- range list "--" "--peer-" }}
        - {{ . }}cert-file=/etc/etcd/member/tls.crt
        - {{ . }}key-file=/etc/etcd/member/tls.key
        - {{ . }}trusted-ca-file=/etc/etcd/{{ $trusted }}/ca.crt
        - {{ . }}client-cert-auth
        {{- end }}
        # A peer is recognized by the name in its certificate. Reverse DNS lookups of pod addresses are unreliable.
        - --peer-cert-allowed-hostname={{ $name }}-0.{{ $domain }}
        - --peer-skip-client-san-verification
        {{- else }}
        - --join-token-file=/etc/etcd/join/token
        {{- end }}
        {{- if $bitnami.jwtSecret }}
        - --auth-token=jwt,priv-key=/etc/etcd/jwt/jwt-token.pem,sign-method=RS256,ttl=10m
        {{- end }}
        {{- with .Values.backup }}
        {{- if .url }}
        - {{ print "--backup-url=" .url | quote }}
        - --backup-snapshot-interval={{ .snapshotInterval }}
        - --backup-retention={{ ternary "off" .retention (kindIs "bool" .retention) }}
        {{- if not (contains "ETCD_BOOTSTRAP_FROM_BACKUP" (toJson $.Values.extraEnv)) }}
        - --bootstrap-from-backup
        {{- end }}
        {{- if .keySecret }}
        - --backup-key-file=/etc/etcd/backup-key/key
        {{- end }}
        {{- end }}
        {{- end }}
        {{- with $witness.url }}
        - {{ print "--witness-url=" . | quote }}
        {{- end }}
        {{- range .Values.extraArgs }}
        - {{ include "etcd-ts.text" . | quote }}
        {{- end }}
      env:
        - name: POD_NAME
          valueFrom: { fieldRef: { fieldPath: metadata.name } }
        {{- include "etcd-ts.variables" . | nindent 8 }}
        - { name: MEMBER_PEER_URL, value: "{{ $scheme }}://{{ $name }}-{ordinal}.{{ $domain }}:2380" }
        - { name: MEMBER_CLIENT_URL, value: "{{ $scheme }}://{{ $name }}-{ordinal}.{{ $domain }}:2379" }
        - { name: ETCD_DATA_DIR, value: /var/lib/etcd/data }
        - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
        {{- /* Setting both a flag and its variable is an error, so the user's own setting replaces these. */}}
        {{- $extras := list .Values.extraArgs .Values.extraEnv | toJson | upper | replace "-" "_" }}
        {{- if and (eq $retention "auto") (not (regexMatch "(EARLY|AUTO)_COMPACTION" $extras)) }}
        - { name: ETCD_EARLY_COMPACTION, value: "true" }
        {{- end }}
        {{- if not (contains "AUTO_DISARM_NOSPACE" $extras) }}
        - { name: ETCD_AUTO_DISARM_NOSPACE, value: "true" }
        {{- end }}
        # The ETCDCTL_ variables also serve `kubectl exec POD -- etcdctl`.
        - { name: ETCDCTL_ENDPOINTS, value: "{{ $scheme }}://localhost:2379" }
        {{- if .Values.tls.enabled }}
        - { name: ETCDCTL_CACERT, value: /etc/etcd/{{ $trusted }}/ca.crt }
        - { name: ETCDCTL_CERT, value: /etc/etcd/admin/tls.crt }
        - { name: ETCDCTL_KEY, value: /etc/etcd/admin/tls.key }
        {{- end }}
        {{- if include "etcd-ts.initialAuth" . }}
        # These affect only a new cluster. They are variables, because an older image would reject unknown flags.
        {{- if .Values.tls.enabled }}
        - { name: ETCD_INITIAL_ROOT_AUTH, value: certificate }
        {{- end }}
        {{- if .Values.rootPasswordSecret }}
        - name: INITIAL_ROOT_PASSWORD
          valueFrom: { secretKeyRef: {{ include "etcd-ts.rootPassword" . }} }
        {{- end }}
        {{- end }}
        {{- if .Values.restore.url }}
        {{- $key := ternary (list) (list "--backup-key-file=/etc/etcd/backup-key/key") (empty .Values.backup.keySecret) }}
        {{- $token := print "--initial-cluster-token=$(POD_NAMESPACE)/" $name }}
        - { name: RESTORE_ARGS, value: {{ concat (list .Values.restore.url $token) $key .Values.restore.extraArgs | toJson | quote }} }
        {{- end }}
        {{- range .Values.extraEnv }}
        - {{ if hasKey . "valueFrom" }}{{ toJson . }}{{ else }}{{ include "etcd-ts.texts" . }}{{ end }}
        {{- end }}
      {{- with .Values.backup.credentialsSecret | default $witness.credentialsSecret }}
      envFrom:
        - secretRef: { name: {{ quote . }} }
      {{- end }}
      ports:
        - { name: client, containerPort: 2379 }
        - { name: peer, containerPort: 2380 }
        - { name: metrics, containerPort: 2381 }
      # Allows an hour to wait for the cluster, restore a backup or load a large store.
      startupProbe:
        httpGet: { path: /livez, port: metrics }
        periodSeconds: 1
        timeoutSeconds: 5
        failureThreshold: 3600
      livenessProbe:
        httpGet: { path: /livez, port: metrics }
        periodSeconds: 10
        timeoutSeconds: 10
        failureThreshold: 6
      readinessProbe:
        httpGet: { path: /readyz, port: metrics }
        periodSeconds: 2
        timeoutSeconds: 5
        failureThreshold: 5
      # The Service sends new connections to a terminating pod until kube-proxy has seen the change, so keep serving.
      lifecycle:
        preStop:
          exec: { command: [sleep, "3"] }
      resources: {{- toYaml .Values.resources | nindent 8 }}
      volumeMounts:
        - { name: data, mountPath: /var/lib/etcd }
        - { name: tmp, mountPath: /tmp }
        {{- if .Values.tls.enabled }}
        - { name: member, mountPath: /etc/etcd/member }
        - { name: admin, mountPath: /etc/etcd/admin }
        {{- if .Values.tls.caSecret }}
        - { name: trust, mountPath: /etc/etcd/trust }
        {{- end }}
        {{- else }}
        - { name: join, mountPath: /etc/etcd/join }
        {{- end }}
        {{- if .Values.backup.keySecret }}
        - { name: backup-key, mountPath: /etc/etcd/backup-key }
        {{- end }}
        {{- if $bitnami.jwtSecret }}
        - { name: jwt, mountPath: /etc/etcd/jwt }
        {{- end }}
        {{- with .Values.extraVolumeMounts }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumes:
    - { name: tmp, emptyDir: {} }
    {{- if .Values.tls.enabled }}
    - { name: member, secret: { secretName: {{ .Values.tls.memberSecret | default (print $name "-member") | quote }} } }
    - { name: admin, secret: { secretName: {{ .Values.tls.adminSecret | default (print $name "-admin") | quote }} } }
    {{- with .Values.tls.caSecret }}
    - { name: trust, secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
    {{- end }}
    {{- else }}
    - { name: join, secret: { secretName: {{ .Values.joinTokenSecret | default (print $name "-join") | quote }} } }
    {{- end }}
    {{- with .Values.backup.keySecret }}
    - { name: backup-key, secret: { secretName: {{ quote . }} } }
    {{- end }}
    {{- with $bitnami.jwtSecret }}
    - { name: jwt, secret: { secretName: {{ quote . }} } }
    {{- end }}
    {{- with .Values.extraVolumes }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
