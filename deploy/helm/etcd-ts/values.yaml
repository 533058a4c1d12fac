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
  # a CA and certificates in the cluster. They are valid for ten years, are renewed after nine, and outlive `helm uninstall`.
  # The members' certificate, for server and client authentication. It needs the names localhost,
  # RELEASE.NAMESPACE.svc and *.RELEASE-members.NAMESPACE.svc.CLUSTER_DOMAIN.
  memberSecret: ""
  # The client certificate of `kubectl exec POD -- etcdctl`. Its common name must be a user with the role root.
  adminSecret: ""
  # A secret whose ca.crt the members trust in place of the one in their own secret. A change of the CA needs it.
  caSecret: ""
  # More names for the generated members' certificate.
  extraHosts: []
  extraIPs: []

# Without TLS, a token authenticates joining and leaving: a secret with the key "token". If the name is empty, the chart generates one.
joinTokenSecret: ""

# A secret with root's password, and the password's key in it. To change the password, see docs/deploy.md.
rootPasswordSecret: ""
rootPasswordKey: password

# Whether a new cluster starts with the user root and authentication enabled. It never changes an existing or restored cluster.
# auto: yes, if the chart generates the certificates or rootPasswordSecret is set.
# true: also with your own tls.adminSecret, whose common name must then be root.
initialAuth: auto

# Users and roles, as in the file of `etcdctl auth apply`. Each user except root gets the secret RELEASE-user-NAME.
auth:
  # Required with users or roles. true deletes all that are not listed here, except root. false deletes none.
  # prune: true
  # For example { shop: [{ access: readwrite, prefix: /shop/ }] }.
  roles: {}
  # For example { shop: { roles: [shop] } }. For a password, add generatePassword: true, or passwordSecret with the name of a
  # secret that has the key "password".
  users: {}

# The Service for clients. Put the names by which they reach it in tls.extraHosts or tls.extraIPs.
service:
  # ClusterIP (the default), NodePort or LoadBalancer.
  type: ""
  annotations: {}
  # 0 lets Kubernetes choose.
  nodePort: 0
  loadBalancerSourceRanges: []

# Lets `helm upgrade` restart the pods although one is down, and the cluster then loses its quorum during each restart.
upgradeWhileDegraded: false

# Lets two replicas survive the failure of either.
witness:
  # s3://bucket/prefix, in a third failure domain. Emptying it does not remove a witness: run `etcdctl witness remove`.
  url: ""
  # Like backup.credentialsSecret. If both are set, they must name the same secret.
  credentialsSecret: ""

backup:
  # s3://bucket/prefix. Empty turns continuous backup off.
  # The members restore it whenever all volumes are empty, as after the loss of the namespace.
  url: ""
  snapshotInterval: 6h
  retention: 7d
  # A secret with environment variables such as AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT_URL.
  credentialsSecret: ""
  # A secret with the encryption key under the key "key".
  keySecret: ""

# Bootstraps a new cluster from any backup, in place of backup.url. Ignored when any member has data.
# Remove it after the restore: see "Restore into a new release" in docs/deploy.md.
# The revision is raised and marked compacted, unless extraArgs has --bump-revision.
restore:
  # The URL of a continuous backup, or the path of a snapshot file in one of the extraVolumeMounts.
  url: ""
  # For example [--to-time=2026-01-31T12:00:00Z].
  extraArgs: []

# To change these after the installation, see "Grow the volumes" in docs/deploy.md.
persistence:
  size: 10Gi
  storageClass: ""

# auto keeps an hour of key history, or less if that would fill the quota or the memory (--early-compaction).
# Any other value is kept even then. Kubernetes' API server compacts by itself; set this to "0" for it.
autoCompactionRetention: auto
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
# Of the members' pods.
podAnnotations: {}
setupPodAnnotations: {}
podLabels: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
# Replaces the default, which prefers one member per node and per zone.
affinity: {}
# A constraint without a labelSelector selects the members.
topologySpreadConstraints: []

# Creates a PodMonitor for the Prometheus operator.
podMonitor: false
podMonitorLabels: {}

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
