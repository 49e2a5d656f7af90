apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "raftmgr.name" . }}-proxy
  labels: {{- include "raftmgr.labels" (list . "proxy") | nindent 4 }}
data:
  proxy.conf: |
    nodes = '{{ include "raftmgr.hosts" . | replace "," " " }}'
    write_listen = '0.0.0.0:5000'
    read_listen = '0.0.0.0:5001'
    max_sessions = {{ int .Values.proxy.maxConnections }}
    state_directory = '/run/raftmgr-proxy'
