{{- $name := include "etcd-ts.name" . }}
{{- $scheme := include "etcd-ts.scheme" . }}
{{- $domain := include "etcd-ts.domain" . }}
{{- $witness := .Values.witness | default dict }}
{{- $bitnami := .Values.bitnami | default dict }}
{{- $passwordKey := .Values.rootPasswordKey | default "password" }}
{{- if gt (list .Values.backup.credentialsSecret $witness.credentialsSecret | compact | uniq | len) 1 }}
{{- fail "the backup and the witness use the same AWS_ variables: name one secret in backup.credentialsSecret and witness.credentialsSecret" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
  annotations:
    etcd-ts/replicas: {{ int .Values.replicas | quote }}
spec:
  replicas: {{ include "etcd-ts.replicas" . }}
  serviceName: {{ include "etcd-ts.headless" . }}
  # No pod is ready without a quorum, so after a full outage the pods must start together.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "etcd-ts.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "etcd-ts.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      serviceAccountName: {{ $name }}
      automountServiceAccountToken: true
      # Service links would set variables such as ETCD_PORT.
      enableServiceLinks: false
      # Leaves time to remove members, one at a time, in a scale-down.
      terminationGracePeriodSeconds: 120
      imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 8 }}
      priorityClassName: {{ .Values.priorityClassName | quote }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels: {{- include "etcd-ts.selector" $ | nindent 20 }}
            {{- end }}
        {{- end }}
      {{- /* The defaults are here, because `helm upgrade --reuse-values` does not read new ones from values.yaml. */}}
      {{- $id := ternary 1000 1001 (empty $bitnami.release) }}
      {{- $podDefault := dict "runAsNonRoot" true "runAsUser" $id "runAsGroup" $id "fsGroup" $id "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
      securityContext: {{- .Values.podSecurityContext | default $podDefault | toYaml | nindent 8 }}
      containers:
        - name: etcd
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          # Sets --name, the advertised URLs, --join and --bootstrap-expect from the variables below and the StatefulSet's size.
          command: [etcd, statefulset]
          args:
            - --listen-client-urls={{ $scheme }}://0.0.0.0:2379
            - --listen-peer-urls={{ $scheme }}://0.0.0.0:2380
            - --auto-compaction-retention={{ .Values.autoCompactionRetention }}
            {{- if .Values.tls.enabled }}
            {{- range list "--" "--peer-" }}
            - {{ . }}cert-file=/etc/etcd/member/tls.crt
            - {{ . }}key-file=/etc/etcd/member/tls.key
            - {{ . }}trusted-ca-file=/etc/etcd/member/ca.crt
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
            - --backup-retention={{ .retention }}
            {{- if .keySecret }}
            - --backup-key-file=/etc/etcd/backup-key/key
            {{- end }}
            {{- end }}
            {{- end }}
            {{- with $witness.url }}
            - {{ print "--witness-url=" . | quote }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - { name: POD_NAMESPACE, value: {{ .Release.Namespace | quote }} }
            - { name: SERVICE_ACCOUNT_DIR, value: /var/run/secrets/kubernetes.io/serviceaccount }
            - { name: MEMBER_PEER_URL, value: "{{ $scheme }}://{{ $name }}-{ordinal}.{{ $domain }}:2380" }
            - { name: MEMBER_CLIENT_URL, value: "{{ $scheme }}://{{ $name }}-{ordinal}.{{ $domain }}:2379" }
            - { name: ETCD_DATA_DIR, value: /var/lib/etcd/data }
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
            {{- /* Setting both a flag and its variable is an error, so the user's own setting replaces this one. */}}
            {{- if not (list .Values.extraArgs .Values.extraEnv | toJson | upper | replace "-" "_" | contains "AUTO_DISARM_NOSPACE") }}
            - { name: ETCD_AUTO_DISARM_NOSPACE, value: "true" }
            {{- end }}
            # The ETCDCTL_ variables also serve `kubectl exec POD -- etcdctl`.
            - { name: ETCDCTL_ENDPOINTS, value: "{{ $scheme }}://localhost:2379" }
            {{- if .Values.tls.enabled }}
            - { name: ETCDCTL_CACERT, value: /etc/etcd/member/ca.crt }
            - { name: ETCDCTL_CERT, value: /etc/etcd/admin/tls.crt }
            - { name: ETCDCTL_KEY, value: /etc/etcd/admin/tls.key }
            {{- end }}
            {{- with .Values.rootPasswordSecret }}
            - { name: ETCDCTL_USER, value: root }
            - name: ETCDCTL_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: {{ quote $passwordKey }} } }
            {{- end }}
            {{- if include "etcd-ts.initialAuth" . }}
            # These affect only a new cluster. They are variables, because an older image would reject unknown flags.
            {{- if .Values.tls.enabled }}
            - { name: ETCD_INITIAL_ROOT_AUTH, value: certificate }
            {{- end }}
            {{- with .Values.rootPasswordSecret }}
            - name: INITIAL_ROOT_PASSWORD
              valueFrom: { secretKeyRef: { name: {{ quote . }}, key: {{ quote $passwordKey }} } }
            {{- end }}
            {{- end }}
            {{- if .Values.restore.url }}
            {{- $key := ternary (list) (list "--backup-key-file=/etc/etcd/backup-key/key") (empty .Values.backup.keySecret) }}
            {{- $token := printf "--initial-cluster-token=%s/%s" .Release.Namespace $name }}
            {{- /* A restore from an archive bumps the revision by itself. */}}
            {{- $isBumped := or (contains "://" .Values.restore.url) (contains "--bump-revision" (join " " .Values.restore.extraArgs)) }}
            {{- $bump := ternary (list) (list "--bump-revision=1000000000" "--mark-compacted") $isBumped }}
            - { name: RESTORE_ARGS, value: {{ concat (list .Values.restore.url $token) $key $bump .Values.restore.extraArgs | toJson | quote }} }
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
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
          resources: {{- toYaml .Values.resources | nindent 12 }}
          {{- $containerDefault := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
          securityContext: {{- .Values.securityContext | default $containerDefault | toYaml | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /var/lib/etcd }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.tls.enabled }}
            - { name: member, mountPath: /etc/etcd/member }
            - { name: admin, mountPath: /etc/etcd/admin }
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
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- if .Values.tls.enabled }}
        - { name: member, secret: { secretName: {{ .Values.tls.memberSecret | default (print $name "-member") | quote }} } }
        - { name: admin, secret: { secretName: {{ .Values.tls.adminSecret | default (print $name "-admin") | quote }} } }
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
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
