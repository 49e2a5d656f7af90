# docs/containers.md describes the installation, and docs/reference/container.md these values.

# The prefix of all object names. Default: RELEASE-raftmgr. Do not change it later, because the volumes are found by name.
fullnameOverride: ""
clusterDomain: cluster.local

image:
  # Required: where you have pushed the image of packaging/Containerfile.
  repository: ""
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Whether the installation creates a cluster. Later, the pods wait if all volumes are lost, and create no empty database.
# With "helm template", as in Argo CD, each run looks like an installation: set this to false once the cluster runs.
createCluster: true

auth:
  # The application's role and database. They are created once, with the cluster.
  username: app
  database: app
  # A Secret with the keys password, postgres-password, repmgr-password, cluster-secret and http-password.
  # Without it, the chart generates one. Tools that use "helm template", such as Argo CD, need this value.
  existingSecret: ""

# Kubernetes does not allow these to change after the installation.
storage:
  size: 8Gi
  # Default: the default storage class.
  className: ""

resources:
  requests: {cpu: 250m, memory: 512Mi}

postgresql:
  # For example, {shared_buffers: 1GB, max_connections: 200}. A change restarts the pods one by one.
  parameters: {}
  # Rules of pg_hba.conf for your clients, such as ["hostnossl all all all reject"]. A client that matches none of them may
  # log in with its password. A change restarts the pods one by one.
  hba: []

tls:
  # A Secret with the keys tls.crt and tls.key. Setting it makes PostgreSQL accept TLS.
  existingSecret: ""

raftmgr:
  # Settings of raftmgr.conf. Cluster-wide settings, such as these timeouts for virtual machines, are read only when the
  # cluster is created. Change them later with "rmctl config set".
  settings:
    lease_ttl: 10s
    failure_timeout: 5s
    raft_election_timeout: 1s

archive:
  # PostgreSQL's archive_command. Setting it turns archive_mode on. All pods must write to the same archive.
  command: ""
  restoreCommand: ""

metrics:
  # Adds the prometheus.io annotations to the database pods.
  annotations: false
  # The metrics, the status and the status page require the Secret's http-password.
  login: true

# "required" needs three Kubernetes nodes. Use "preferred" only to try the chart on fewer.
antiAffinity: required
topologyKey: kubernetes.io/hostname
nodeSelector: {}
nodeAffinity: {}
tolerations: []
priorityClassName: ""
# These two are for the database pods. The proxy has its own.
podLabels: {}
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1001
  runAsGroup: 1001
  fsGroup: 1001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

# A rolling update waits this long after each pod. Keep it above the time for which the cluster's DNS caches an address,
# usually 30 s, so that each proxy knows a restarted pod before that becomes the primary.
minReadySeconds: 35
# Covers a switchover and a clean shutdown of PostgreSQL.
terminationGracePeriodSeconds: 120

# For the database container: an archive, certificates, or scripts in /docker-entrypoint-initdb.d.
extraEnv: []
extraVolumes: []
extraVolumeMounts: []

proxy:
  replicas: 2
  maxConnections: 2000
  resources:
    requests: {cpu: 50m, memory: 128Mi}
  podLabels: {}
  podAnnotations: {}
  # A stopping proxy serves its open sessions for at most this long.
  terminationGracePeriodSeconds: 60

service:
  # These three apply to both Services.
  type: ClusterIP
  annotations: {}
  loadBalancerSourceRanges: []
  # The type and further annotations of one Service, such as {type: LoadBalancer}.
  write: {}
  read: {}
