# The number of members. Use an odd number, or 2 with a witness. Changing it restarts no pod.
# While this value stays the same, an upgrade keeps a size that `kubectl scale` has set.
replicas: 3

# The name of the StatefulSet, and the prefix of the other objects. Defaults to the release name. Set it only at installation.
fullnameOverride: ""

# Replaces the pods' default: uid, gid and fsGroup 1000, runAsNonRoot and the RuntimeDefault seccomp profile.
# On OpenShift, which assigns the ids: { runAsNonRoot: true, seccompProfile: { type: RuntimeDefault } }.
podSecurityContext: {}
# Replaces the container's default: a read-only root file system, no capabilities and no privilege escalation.
securityContext: {}

# Build the image from deploy/docker/Dockerfile, and push it to a registry of yours.
image:
  repository: etcd-ts
  # Defaults to the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Mutual TLS for clients and peers.
tls:
  enabled: true
  # Existing secrets with tls.crt, tls.key and ca.crt, as cert-manager writes them. If both names are empty, the chart generates
  # a CA and certificates that are valid for ten years. `helm uninstall` keeps the secret with that CA.
  # Name your own with tools that only run `helm template`, such as Argo CD.
  # The members' certificate, for server and client authentication. It needs the names localhost,
  # RELEASE.NAMESPACE.svc and *.RELEASE-members.NAMESPACE.svc.CLUSTER_DOMAIN.
  memberSecret: ""
  # The client certificate of `kubectl exec POD -- etcdctl`. Its common name must be a user with the role root.
  adminSecret: ""
  # More names for the generated members' certificate.
  extraHosts: []
  extraIPs: []

# Without TLS, a token authenticates joining and leaving: a secret with the key "token". If the name is empty, the chart generates one.
# Name your own with tools that only run `helm template`.
joinTokenSecret: ""

# A secret with root's password, and the password's key in it. A new cluster gets that password, and `kubectl exec POD -- etcdctl`
# logs in with it. Changing the secret does not change the password: also run `etcdctl user passwd root`.
rootPasswordSecret: ""
rootPasswordKey: password

# Whether a new cluster starts with the user root and authentication enabled. It never changes an existing or restored cluster.
# auto: yes, if the chart generates the certificates or rootPasswordSecret is set.
# true: also with your own tls.adminSecret, whose common name must then be root.
initialAuth: auto

# Lets two replicas survive the failure of either.
witness:
  # s3://bucket/prefix, in a third failure domain. Emptying it does not remove a witness: run `etcdctl witness remove`.
  url: ""
  # Like backup.credentialsSecret. If both are set, they must name the same secret.
  credentialsSecret: ""

backup:
  # s3://bucket/prefix. Empty turns continuous backup off.
  url: ""
  snapshotInterval: 6h
  retention: 7d
  # A secret with environment variables such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL.
  credentialsSecret: ""
  # A secret with the encryption key under the key "key".
  keySecret: ""

# Bootstraps a new cluster from a backup. Ignored when any member has data.
# The revision is bumped by 1,000,000,000 and marked compacted, unless extraArgs has --bump-revision.
restore:
  url: ""
  # For example [--to-time=2026-01-31T12:00:00Z].
  extraArgs: []

# Set these only at installation: Kubernetes refuses to change them in a StatefulSet.
persistence:
  size: 10Gi
  storageClass: ""

# Kubernetes' API server compacts by itself; set this to "0" for it.
autoCompactionRetention: 1h
extraArgs: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

resources:
  requests:
    cpu: 500m
    memory: 1Gi
  limits:
    memory: 2Gi

clusterDomain: cluster.local
serviceAccountAnnotations: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Replaces the default, which prefers one member per node and per zone.
affinity: {}

# Creates a PodMonitor for the Prometheus operator.
podMonitor: false

# Restricts incoming connections: only members reach the peer port. It needs a network plugin that enforces policies.
networkPolicy:
  enabled: false
  # Who else reaches the client port, as the `from` list of a NetworkPolicy. Empty: all pods of this namespace.
  # For example [{ podSelector: { matchLabels: { app.kubernetes.io/name: apisix } } }].
  clients: []
  # Who reaches the metrics port, in the same form. Empty: everyone.
  metrics: []

# Takes over the pods and volumes of Bitnami's etcd chart: see docs/bitnami.md. Keep these values after the move.
bitnami:
  # The Helm release that installed that chart, which is the pods' label app.kubernetes.io/instance.
  # The pods keep their labels, DNS names and user ID 1001.
  release: ""
  # That release's secret with the key "jwt-token.pem", so that the clients' tokens stay valid.
  jwtSecret: ""
