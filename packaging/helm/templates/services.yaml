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
{{- $balanced := false }}
{{- range list "write" "read" }}
{{- $own := get $.Values.service . | default dict }}
{{- $type := $own.type | default $.Values.service.type }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "raftmgr.name" $ }}-{{ . }}
  labels: {{- include "raftmgr.labels" (list $ "proxy") | nindent 4 }}
  annotations: {{ merge (dict) ($own.annotations | default dict) ($.Values.service.annotations | default dict) | toJson }}
spec:
  type: {{ $type }}
  {{- if eq $type "LoadBalancer" }}
  {{- $balanced = true }}
  {{- with $.Values.service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector: {{- include "raftmgr.labels" (list $ "proxy") | nindent 4 }}
  ports:
    - {name: postgresql, port: 5432, targetPort: {{ . }}}
{{- end }}
{{- if and .Values.service.loadBalancerSourceRanges (not $balanced) }}
{{- fail "service.loadBalancerSourceRanges would have no effect, because no Service has the type LoadBalancer" }}
{{- end }}
