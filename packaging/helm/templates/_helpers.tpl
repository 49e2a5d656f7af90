{{/*
"helm upgrade --reuse-values" replaces values.yaml with that of the installed release. So each template must also work
without the values that 0.6.0 lacks, which is why they are read with "dig", "with" or "default".
*/}}

{{/* The prefix of all names. Kubernetes cannot create the pods of a StatefulSet whose name is longer. */}}
{{- define "raftmgr.name" -}}
{{- $name := .Values.fullnameOverride | default (printf "%s-%s" .Release.Name .Chart.Name) -}}
{{- if gt (len $name) 52 }}{{ fail "the release name is too long: set a shorter fullnameOverride" }}{{ end -}}
{{- $name -}}
{{- end }}

{{- define "raftmgr.domain" -}}
{{ include "raftmgr.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The DNS names of the three pods, separated by commas. Each must fit into ADDRESS_HOST_MAX of src/net/address.h. */}}
{{- define "raftmgr.hosts" -}}
{{- range $number := until 3 -}}
{{- $host := printf "%s-%d.%s" (include "raftmgr.name" $) $number (include "raftmgr.domain" $) -}}
{{- if gt (len $host) 119 }}{{ fail (printf "the host name %s is too long: set a shorter fullnameOverride" $host) }}{{ end -}}
{{- if $number }},{{ end }}{{ $host -}}
{{- end -}}
{{- end }}

{{- define "raftmgr.secret" -}}
{{ .Values.auth.existingSecret | default (include "raftmgr.name" .) }}
{{- end }}

{{/* The Secret with PostgreSQL's certificate, or nothing. */}}
{{- define "raftmgr.tlsSecret" -}}
{{ dig "existingSecret" "" (.Values.tls | default dict) }}
{{- end }}

{{/*
The connection string of a Service. Takes a list: the root context, and "write" or "read". Nothing closes the connections to a
proxy whose node is lost, so the client needs the timeouts.
*/}}
{{- define "raftmgr.dsn" -}}
{{- $root := first . -}}
host={{ include "raftmgr.name" $root }}-{{ last . }}.{{ $root.Release.Namespace }} port=5432
{{- range $pair := list (list "user" $root.Values.auth.username) (list "dbname" $root.Values.auth.database) }}
{{- $value := last $pair }}
{{- if regexMatch "[[:space:]'\\\\]" $value }}{{ $value = $value | replace "\\" "\\\\" | replace "'" "\\'" | squote }}{{ end }}
{{- printf " %s=%s" (first $pair) $value }}
{{- end }}
{{- if include "raftmgr.tlsSecret" $root }} sslmode=require{{ end }}
{{- if eq (last .) "write" }} target_session_attrs=read-write{{ end }}
{{- " connect_timeout=2 keepalives_idle=2 keepalives_interval=1 tcp_user_timeout=3000" }}
{{- end }}

{{/* Takes a list: the root context and a component. The labels also serve as selectors, so they contain no version. */}}
{{- define "raftmgr.labels" -}}
app.kubernetes.io/name: {{ (first .).Chart.Name }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* The labels of a pod. Takes a list: the root context, a component, and the user's labels. */}}
{{- define "raftmgr.podLabels" -}}
{{- $own := include "raftmgr.labels" (initial .) }}
{{- $own }}
{{- range $name, $value := last . }}
{{- if hasKey (fromYaml $own) $name }}{{ fail (printf "podLabels cannot set %s, by which the chart selects its pods" $name) }}{{ end }}
{{ quote $name }}: {{ quote $value }}
{{- end }}
{{- end }}

{{/* Renders a map as configuration lines. Helm reads all numbers as floats, and only toJson prints 1000000 without an exponent. */}}
{{- define "raftmgr.settings" -}}
{{- range $name, $value := . }}
{{- if kindIs "bool" $value }}{{ $value = ternary "on" "off" $value }}{{ end }}
{{- if not (kindIs "string" $value) }}{{ $value = toJson $value }}{{ end -}}
{{ $name }} = '{{ $value | replace "\\" "\\\\" | replace "'" "''" }}'
{{ end }}
{{- end }}

{{/* The fields that the pods of the database and of the proxy share. */}}
{{- define "raftmgr.pod" -}}
automountServiceAccountToken: false
{{- /* A Service named "postgresql" or "repmgr" would otherwise add variables with the prefixes of the image. */}}
enableServiceLinks: false
securityContext: {{ toJson .Values.podSecurityContext }}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ quote .Values.priorityClassName }}
{{- end }}

{{- define "raftmgr.container" -}}
{{- $repository := required "set image.repository to where you have pushed the raftmgr image" .Values.image.repository -}}
image: "{{ $repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Selects the pods that a pod avoids. Takes the same list as raftmgr.labels. */}}
{{- define "raftmgr.peers" -}}
topologyKey: {{ (first .).Values.topologyKey }}
labelSelector:
  matchLabels: {{- include "raftmgr.labels" . | nindent 4 }}
{{- end }}
