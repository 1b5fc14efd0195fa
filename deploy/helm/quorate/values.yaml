# You must set image.repository, and one of tls.secretName, tls.certManager.enabled and tls.enabled=false.
# No value holds a password or a key: values name the secrets that hold them.

# The name of the service for clients, and the beginning of all other names. The default is the name of the release,
# followed by "-quorate" unless it contains that word. The name cannot change later.
fullnameOverride: ""

# The image that you have built from deploy/Dockerfile.
image:
  repository: ""
  tag: ""
  # For example "sha256:…".
  digest: ""
  # Empty means the default of Kubernetes.
  pullPolicy: ""
  # The names of secrets.
  pullSecrets: []

# The number of members: 1, or 3 to 9. A single member stops serving during each upgrade.
# New members join by themselves. If you lower the number, the upgrade removes the last members from the cluster, and
# DELETES THEIR VOLUMES. A rollback does the same. Never scale the StatefulSet yourself.
replicas: 3

# The volume of each member. Kubernetes cannot change these values later.
storage:
  size: 10Gi
  # Empty means the default class.
  className: ""

# A member keeps to its memory limit, which must be at least 128Mi. docs/operations.md says how many keys fit.
resources:
  requests: { cpu: 500m, memory: 512Mi }
  limits: { memory: 2Gi }

# Further settings of the members, as in docs/reference/flags.md. For example:
#   ETCD_QUOTA_BACKEND_BYTES: 8GiB
env: {}
# Further volumes of the members, for example with the keys of ETCD_AUTH_TOKEN.
extraVolumes: []
extraVolumeMounts: []

# Members reload renewed certificates without a restart. To change a CA, put both CAs into ca.crt first.
tls:
  # This value cannot change later, because the cluster stores the URLs of its members.
  enabled: true
  # A secret with tls.crt, tls.key and ca.crt. `QUORATE_NAME=NAME deploy/kubernetes/make-certificates.sh` makes them,
  # where NAME is the name of the service. The certificate must be valid for servers and clients, and for 127.0.0.1,
  # NAME, *.NAME-members and *.NAME-members.NAMESPACE.svc.CLUSTER_DOMAIN. The backups and the chart's jobs use it too.
  secretName: ""
  # A second such secret for the connections between members, from another CA. Empty means secretName.
  peerSecretName: ""
  # Whether each client needs a certificate from the CA. With users, its common name is the user.
  clientCertAuth: true
  certManager:
    # Lets cert-manager issue and renew both certificates. Without an issuer, the chart creates one CA for clients and
    # one for peers. An issuer must fill ca.crt, for example: { kind: ClusterIssuer, name: company-ca }
    enabled: false
    issuerRef: {}
    peerIssuerRef: {}
    duration: 2160h
    # Further names of the members' certificate for clients, for example that of a load balancer.
    dnsNames: []

# The members advertise POD.NAME-members.NAMESPACE.svc.CLUSTER_DOMAIN to clients. Empty means that the names end with
# .svc, which pods resolve in every domain. Without cert-manager, the members replace cluster.local by their domain.
clusterDomain: cluster.local
# PreferDualStack gives the services both IPv4 and IPv6. A cluster with only one of them needs no value.
ipFamilyPolicy: ""

# The NetworkPolicy lets only the members reach the peer port.
networkPolicy:
  enabled: true
  # Who may reach the client port beside the chart's own pods, as in the field `from` of a NetworkPolicy. For example:
  #   - namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: shop } }
  # Empty means everyone if clients need a certificate or a password, and otherwise the pods of the namespace.
  clients: []
  # Who may reach the metrics port of the members, in the same form. Empty means everyone.
  metrics: []

# A secret with 16 or more random characters, with which members join the cluster. It is needed only without TLS.
joinToken:
  secretName: ""
  key: token

# Each install and upgrade creates the listed users and roles, and gives them exactly the listed passwords, roles and
# permissions. If you remove a user or a role from the lists, the upgrade DELETES it if this release has created it, and
# otherwise revokes all its rights. The chart leaves all other users and roles alone.
auth:
  # Turns authentication on. A new cluster serves no client before that.
  # Before you set this value to false again, run `etcdctl auth disable`.
  enabled: false
  # To change this password, run `etcdctl user passwd root`, update the secret, and restart the continuous backup.
  rootPassword:
    secretName: ""
    key: password
  # A user without a password signs in with a certificate. For example:
  #   - name: app
  #     password: { secretName: app-password, key: password }
  #     roles: [app]
  users: []
  # A permission has the type read, write or readwrite, and a key or a prefix. For example:
  #   - name: app
  #     permissions:
  #       - { type: readwrite, prefix: /app/ }
  roles: []

# After each install, upgrade and rollback, a job replaces the outdated members one at a time. It stops a ready member
# only while all members are ready. Helm waits for the job, so give it a --timeout of a few minutes for each member.
update:
  # All members must be ready for this time before the job stops the next member.
  stableSeconds: 10
  # The job ends after this time, even if Helm has stopped waiting. The next upgrade continues its work.
  timeoutSeconds: 10800

# These values apply to the jobs for updates, recoveries and snapshots. A job ends only when all its containers end, so
# turn off a sidecar that keeps running, for example with podLabels: { sidecar.istio.io/inject: "false" }.
jobs:
  labels: {}
  annotations: {}
  podLabels: {}
  podAnnotations: {}

# An upgrade with a new requestedAt stops all members and recovers the cluster, once. See docs/kubernetes.md.
recovery:
  # The present time, from `date -u +%FT%TZ`. It only names the request, which does not expire. Never let a template
  # or a pipeline compute it for each upgrade.
  requestedAt: ""
  # `members` continues with the newest member, the name of a pod with that member, and `backup` restores the backup.
  from: ""
  # With `backup.enabled`, the job compares the member with the backup, and keeps the newer writes. This turns that off.
  withoutBackup: false
  # It applies only to `from: backup`, and is a revision, or a time such as "2026-12-26T14:03:19Z".
  moment: ""
  # These two are needed only if the job asks for --timeline or --users-from.
  timeline: ""
  usersFrom: ""
  # A secret whose key `identity` has the secret keys of an encrypted backup.
  identitySecretName: ""

# The continuous backup of docs/backup.md, which saves every change within a second.
backup:
  enabled: false
  # For example s3://BUCKET/PREFIX. Empty means a volume, which `helm uninstall` keeps.
  to: ""
  storage:
    size: 100Gi
    className: ""
  # Empty means 7d.
  retention: ""
  # The public keys (age1…) that encrypt the backup.
  recipients: []
  # The settings of docs/backup-s3.md, such as AWS_REGION, and a secret with further variables, such as AWS_ACCESS_KEY_ID.
  env: {}
  envSecretName: ""
  # An existing service account, for a web identity.
  serviceAccountName: ""
  podLabels: {}
  podAnnotations: {}
  resources:
    requests: { cpu: 100m, memory: 256Mi }

# A CronJob that saves snapshots to a volume, which `helm uninstall` keeps. The continuous backup loses less.
# If the storage class binds a volume only at its first use, `helm --wait` waits for the first snapshot.
snapshots:
  enabled: false
  schedule: "0 */6 * * *"
  # The last snapshot of a cluster that was emptied, restored or replaced stays until you delete it.
  retentionDays: 7
  storage:
    size: 50Gi
    className: ""

# The rules and the dashboard cover all clusters that a Prometheus scrapes, so enable them in only one release.
monitoring:
  # Your Prometheus may select these objects by a label, such as { release: kube-prometheus-stack }.
  labels: {}
  # Needs the Prometheus Operator. Covers the members and the continuous backup.
  serviceMonitor:
    enabled: false
    interval: 30s
  # Needs the Prometheus Operator. Has the alerts of deploy/monitoring/alerts.yml.
  prometheusRule:
    enabled: false
  # A ConfigMap with deploy/monitoring/dashboard.json, which the sidecar of Grafana finds by these labels.
  dashboard:
    enabled: false
    labels: { grafana_dashboard: "1" }

# These values apply to the members.
podLabels: {}
podAnnotations: {}
priorityClassName: ""
# Empty means that the members prefer different nodes.
affinity: {}
# The chart adds the labelSelector.
topologySpreadConstraints: []

# These values apply to all pods.
nodeSelector: {}
tolerations: []
# Set the three ids to null where the platform assigns them, as OpenShift does.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  seccompProfile: { type: RuntimeDefault }
