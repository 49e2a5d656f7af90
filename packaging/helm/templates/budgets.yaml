{{- range list "database" "proxy" }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "raftmgr.name" $ }}-{{ . }}
  labels: {{- include "raftmgr.labels" (list $ .) | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "raftmgr.labels" (list $ .) | nindent 6 }}
{{- end }}
