{{- /*
The volumes depend on these passwords, so they are generated only once. An upgrade copies them, and an uninstallation keeps them.
"helm template" cannot look them up; the Secret is immutable, so that Kubernetes rejects new ones from such a run.
*/}}
{{- if not .Values.auth.existingSecret }}
{{- $name := include "raftmgr.name" . }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace $name }}
{{- range $number := until 3 }}
{{- if and (not $existing) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name $number)) }}
{{- fail (printf "the volumes of %s exist, but its Secret does not: restore it, or set auth.existingSecret" $name) }}
{{- end }}
{{- end }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "raftmgr.labels" (list . "database") | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
immutable: true
data:
  {{- if $existing }}
  {{- toYaml $existing.data | nindent 2 }}
  {{- else }}
  {{- range list "password" "postgres-password" "repmgr-password" "cluster-secret" "http-password" }}
  {{ . }}: {{ randAlphaNum 48 | b64enc }}
  {{- end }}
  {{- end }}
{{- end }}
