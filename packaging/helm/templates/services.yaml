apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftmgr.name" . }}-pods
  labels: {{- include "raftmgr.labels" (list . "database") | nindent 4 }}
spec:
  clusterIP: None
  # The pods must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {{- include "raftmgr.labels" (list . "database") | nindent 4 }}
  ports:
    - {name: postgresql, port: 5432}
    - {name: http, port: 8008}
{{- range list "write" "read" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftmgr.name" $ }}-{{ . }}
  labels: {{- include "raftmgr.labels" (list $ "proxy") | nindent 4 }}
  annotations: {{ toJson $.Values.service.annotations }}
spec:
  type: {{ $.Values.service.type }}
  selector: {{- include "raftmgr.labels" (list $ "proxy") | nindent 4 }}
  ports:
    - {name: postgresql, port: 5432, targetPort: {{ . }}}
{{- end }}
