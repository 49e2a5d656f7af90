{{- $parameters := deepCopy .Values.postgresql.parameters }}
{{- with .Values.archive.command }}
{{- $parameters = merge $parameters (dict "archive_mode" "on" "archive_command" .) }}
{{- end }}
{{- with .Values.archive.restoreCommand }}
{{- $parameters = merge $parameters (dict "restore_command" .) }}
{{- end }}
{{- $hba := .Values.postgresql.hba | default list | join "\n" }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "raftmgr.name" . }}
  labels: {{- include "raftmgr.labels" (list . "database") | nindent 4 }}
data:
  postgresql.conf: |
    {{- include "raftmgr.settings" $parameters | trim | nindent 4 }}
    {{- if $hba }}
    # A pod with an error compares only this file to detect a correction, so it covers pg_hba.conf: {{ sha256sum $hba }}
    {{- end }}
  pg_hba.conf: {{ toJson $hba }}
  raftmgr.conf: |
    http_listen = '*:8008'
    http_password_file = '{{ if .Values.metrics.login }}/etc/raftmgr-secret/http-password{{ end }}'
    {{- include "raftmgr.settings" .Values.raftmgr.settings | trim | nindent 4 }}
