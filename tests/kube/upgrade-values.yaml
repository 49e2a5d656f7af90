# The values of the rolling upgrade in chart_cases.py. tests/lint/chart.py renders them too.
image: {tag: next}
createCluster: false
postgresql:
  parameters: {max_connections: 150, autovacuum_freeze_max_age: 300000000, log_checkpoints: off, test.text: 'it''s a \'}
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
