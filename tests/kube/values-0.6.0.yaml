# The default values of the chart of 0.6.0, which each later chart must accept. Do not edit them.
fullnameOverride: ""
clusterDomain: cluster.local
image:
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
createCluster: true
auth:
  username: app
  database: app
  existingSecret: ""
storage:
  size: 8Gi
  className: ""
resources:
  requests: {cpu: 250m, memory: 512Mi}
postgresql:
  parameters: {}
raftmgr:
  settings:
    lease_ttl: 10s
    failure_timeout: 5s
    raft_election_timeout: 1s
archive:
  command: ""
  restoreCommand: ""
metrics:
  annotations: false
  login: true
antiAffinity: required
topologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1001
  runAsGroup: 1001
  fsGroup: 1001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
minReadySeconds: 35
terminationGracePeriodSeconds: 120
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
proxy:
  replicas: 2
  maxConnections: 2000
  resources:
    requests: {cpu: 50m, memory: 128Mi}
service:
  type: ClusterIP
  annotations: {}
