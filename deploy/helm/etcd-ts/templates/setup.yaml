{{- /*
The setup pod reconciles: in each round it brings the Secrets, and then the users and roles, to their declared state. It is ready
while its last round has succeeded. A failure in the first step does not hold up the second, which may revoke access.
*/}}
{{- $name := include "etcd-ts.name" . }}
{{- $auth := .Values.auth | default dict }}
{{- $hasCa := and .Values.tls.enabled (not .Values.tls.memberSecret) }}
{{- $host := print $name ".$(POD_NAMESPACE).svc" }}
{{- $endpoint := printf "%s://%s:2379" (include "etcd-ts.scheme" .) $host }}

{{- /* The members' Secrets. The pod cannot mount a Secret that it has yet to create, so it gets copies in /tmp. */}}
{{- $plan := dict }}
{{- $secrets := list }}
{{- if $hasCa }}
{{- $hosts := list "localhost" "127.0.0.1" $name (print $name ".$(POD_NAMESPACE)") $host (print $host "." .Values.clusterDomain) }}
{{- $hosts = concat $hosts (list (print "*." (include "etcd-ts.domain" .))) .Values.tls.extraHosts .Values.tls.extraIPs }}
{{- $files := dict "ca.crt" "/tmp/ca.crt" "tls.crt" "/tmp/tls.crt" "tls.key" "/tmp/tls.key" }}
{{- $_ := set $plan "ca" (print $name "-ca") }}
{{- $secrets = append $secrets (dict "name" (print $name "-member") "certificate" (dict "name" (print $name "-member") "hosts" $hosts)) }}
{{- $secrets = append $secrets (dict "name" (print $name "-admin") "certificate" (dict "name" "root") "files" $files) }}
{{- else if not (or .Values.tls.enabled .Values.joinTokenSecret) }}
{{- $secrets = append $secrets (dict "name" (print $name "-join") "random" "token") }}
{{- end }}
{{- $trustSecret := and .Values.tls.enabled (or .Values.tls.caSecret .Values.tls.memberSecret) }}
{{- if $trustSecret }}
{{- $_ := set $plan "trustFile" "/etc/etcd/trust/ca.crt" }}
{{- end }}

{{- /* The file for `etcdctl auth apply`, and the users' Secrets. A user or role that is null is left out.
A passwordEnv names a variable, and the file in the volume "passwords" that replaces it. */}}
{{- $roles := dict }}
{{- range $role, $permissions := $auth.roles }}
{{- if kindIs "slice" $permissions }}
{{- $_ := set $roles $role $permissions }}
{{- end }}
{{- end }}
{{- $users := dict }}
{{- $passwords := dict }}
{{- range $user, $given := $auth.users }}
{{- if kindIs "map" $given }}
{{- $declared := dict "roles" ($given.roles | default list) }}
{{- $_ := set $users $user $declared }}
{{- range $declared.roles }}
{{- if and $auth.prune (ne . "root") (not (hasKey $roles .)) }}
{{- fail (printf "the user %s has the role %s, which auth.roles lacks" $user .) }}
{{- end }}
{{- end }}
{{- if ne $user "root" }}
{{- $secretName := print $name "-user-" (regexReplaceAll "[^a-z0-9]+" (lower $user) "-") | trimSuffix "-" }}
{{- $secret := dict "name" $secretName "values" (dict "endpoint" $endpoint "username" $user) }}
{{- if $hasCa }}
{{- $_ := set $secret "certificate" (dict "name" $user) }}
{{- end }}
{{- if $given.passwordSecret }}
{{- $_ := set $declared "passwordEnv" (print "PASSWORD_" (len $passwords)) }}
{{- $_ := set $passwords $declared.passwordEnv (dict "name" $given.passwordSecret "key" "password") }}
{{- else if $given.generatePassword }}
{{- $_ := set $declared "passwordFile" (print "/tmp/" $secretName) }}
{{- $secret = merge $secret (dict "random" "password" "files" (dict "password" $declared.passwordFile)) }}
{{- else if not $.Values.tls.enabled }}
{{- fail (printf "without TLS, the user %s needs generatePassword=true or a passwordSecret" $user) }}
{{- end }}
{{- $secrets = append $secrets $secret }}
{{- end }}
{{- end }}
{{- end }}
{{- $isDeclared := or $users $roles $auth.prune }}
{{- if and $isDeclared (not (kindIs "bool" $auth.prune)) }}
{{- fail "set auth.prune=true to delete all users and roles that the values do not list, except root, or auth.prune=false to delete none" }}
{{- end }}
{{- if and $isDeclared (not .Values.tls.enabled) (not .Values.rootPasswordSecret) }}
{{- fail "auth needs tls.enabled or rootPasswordSecret: without a login for root, authentication is off" }}
{{- end }}
{{- if and .Values.rootPasswordSecret (include "etcd-ts.initialAuth" .) }}
{{- $_ := set $users "root" (merge (dict "passwordEnv" "PASSWORD_ROOT") ($users.root | default (dict "roles" (list "root")))) }}
{{- $_ := set $passwords "PASSWORD_ROOT" (include "etcd-ts.rootPassword" . | fromYaml) }}
{{- end }}

{{- $secretNames := list $plan.ca | compact }}
{{- range $secrets }}
{{- if has .name $secretNames }}
{{- fail (printf "two users would share the secret %s: rename one" .name) }}
{{- end }}
{{- $secretNames = append $secretNames .name }}
{{- end }}
{{- /* Argo CD can take an object with the release's label for its own, and would prune it. */}}
{{- $kept := dict "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" "argocd.argoproj.io/compare-options" "IgnoreExtraneous" }}
{{- $_ := set $plan "metadata" (dict "labels" (include "etcd-ts.selector" . | fromYaml) "annotations" $kept) }}
{{- $_ := set $plan "secrets" $secrets }}

{{- if or $secrets $users $isDeclared }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-setup
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
{{- if $secretNames }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-setup
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: {{ toJson $secretNames }}
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-setup
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-setup }
subjects:
  - { kind: ServiceAccount, name: {{ $name }}-setup }
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-setup
  labels: {{- include "etcd-ts.labels" . | nindent 4 }}
spec:
  replicas: 1
  # An old pod must not apply its declaration after the new one.
  strategy: { type: Recreate }
  selector:
    matchLabels: {{- include "etcd-ts.setupSelector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "etcd-ts.setupSelector" . | fromYaml) (include "etcd-ts.texts" .Values.podLabels | fromJson) | toYaml | nindent 8 }}
      annotations: {{ include "etcd-ts.texts" .Values.setupPodAnnotations }}
    spec:
      serviceAccountName: {{ $name }}-setup
      terminationGracePeriodSeconds: 1
      {{- include "etcd-ts.podSettings" . | nindent 6 }}
      {{- with (.Values.affinity).nodeAffinity }}
      affinity: { nodeAffinity: {{ toJson . }} }
      {{- end }}
      containers:
        - name: setup
          {{- include "etcd-ts.containerSettings" . | nindent 10 }}
          command:
            - sh
            - -c
            - |
              while :; do
                failed=
                etcdutl chart-secrets "$SECRETS" || failed=1
                {{- if or $users $isDeclared }}
                etcdctl auth reconcile "$ACCESS" --state-file=/tmp/applied --password-dir=/etc/etcd/passwords
                  {{- if $auth.prune }} --prune{{ end }}{{ if $isDeclared }} --require-auth{{ end }} || failed=1
                {{- end }}
                if [ "$failed" ]; then rm -f /tmp/done; sleep 5; else touch /tmp/done; sleep 15; fi
              done
          env:
            {{- include "etcd-ts.variables" . | nindent 12 }}
            - { name: SECRETS, value: {{ toJson $plan | quote }} }
            {{- /* Kubernetes expands $(NAME) in a value, and reads $$ as $. */}}
            - { name: ACCESS, value: {{ dict "roles" $roles "users" $users | toJson | replace "$" "$$" | quote }} }
            - { name: ETCDCTL_ENDPOINTS, value: {{ quote $endpoint }} }
            {{- if .Values.tls.enabled }}
            - { name: ETCDCTL_CACERT, value: {{ $plan.trustFile | default "/tmp/ca.crt" }} }
            - { name: ETCDCTL_CERT, value: {{ ternary "/tmp" "/etc/etcd/admin" $hasCa }}/tls.crt }
            - { name: ETCDCTL_KEY, value: {{ ternary "/tmp" "/etc/etcd/admin" $hasCa }}/tls.key }
            {{- end }}
            {{- /* The image of 1.5.0 reads root's password only from its variable. */}}
            {{- range $variable, $source := $passwords }}
            - { name: {{ $variable }}, valueFrom: { secretKeyRef: {{ merge (dict "optional" true) $source | toJson }} } }
            {{- end }}
          readinessProbe:
            exec: { command: [cat, /tmp/done] }
            periodSeconds: 3
            timeoutSeconds: 5
          resources:
            requests: { cpu: 100m, memory: 32Mi }
            limits: { cpu: "1", memory: 256Mi }
          volumeMounts:
            - { name: tmp, mountPath: /tmp }
            {{- if $passwords }}
            - { name: passwords, mountPath: /etc/etcd/passwords }
            {{- end }}
            {{- if $trustSecret }}
            - { name: trust, mountPath: /etc/etcd/trust }
            {{- end }}
            {{- if and .Values.tls.enabled (not $hasCa) }}
            - { name: admin, mountPath: /etc/etcd/admin }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: { medium: Memory } }
        {{- with $passwords }}
        # Unlike variables, these files follow their Secrets. A missing Secret must not keep the pod from starting.
        - name: passwords
          projected:
            sources:
              {{- range $file, $source := . }}
              - secret: { name: {{ quote $source.name }}, optional: true, items: [{ key: {{ quote $source.key }}, path: {{ $file }} }] }
              {{- end }}
        {{- end }}
        {{- with $trustSecret }}
        - { name: trust, secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
        {{- end }}
        {{- if and .Values.tls.enabled (not $hasCa) }}
        - { name: admin, secret: { secretName: {{ quote .Values.tls.adminSecret }} } }
        {{- end }}
{{- end }}
