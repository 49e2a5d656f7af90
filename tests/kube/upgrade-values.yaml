# The values of the rolling upgrade in chart_cases.py. tests/lint/chart.py renders them too.
image: {tag: next}
createCluster: false
postgresql:
  parameters: {max_connections: 150, autovacuum_freeze_max_age: 300000000, log_checkpoints: off, test.text: 'it''s a \'}
  # The last rule would also lock the nodes out, if theirs did not come first.
  hba: [hostssl app app all scram-sha-256, 'host all,replication all all reject']
tls: {existingSecret: db-tls}
podLabels: {team: shop}
nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: In, values: [linux]}]}]
proxy:
  podLabels: {tier: proxy}
  podAnnotations: {example.com/owner: shop}
archive:
  command: if test -e /archive/%f; then cmp %p /archive/%f; else cp %p /archive/%f.$$ && mv /archive/%f.$$ /archive/%f; fi
  restoreCommand: cp /archive/%f %p
metrics: {annotations: true}
resources:
  limits: {memory: 1Gi}
# From here on, the kubelet changes the permissions of all files at each start of a pod.
podSecurityContext: {fsGroupChangePolicy: Always}
extraVolumes: [{name: archive, persistentVolumeClaim: {claimName: archive}}]
extraVolumeMounts: [{name: archive, mountPath: /archive}]
