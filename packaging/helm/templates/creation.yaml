{{- /*
Empty volumes cannot show that there once was a cluster. So the pods never create one by themselves, and this Job asks for it once.
An upgrade has the Job only if it adds this chart to a release, or if it corrects an installation whose Job has not finished.
"helm template" finds nothing by lookup, not even the ConfigMap that each namespace has.
*/}}
{{- $name := include "raftmgr.name" . }}
{{- $namespace := .Release.Namespace }}
{{- $is_added := and (lookup "v1" "ConfigMap" $namespace "kube-root-ca.crt") (not (lookup "v1" "ConfigMap" $namespace $name)) }}
{{- $creates := or .Release.IsInstall $is_added }}
{{- range (lookup "batch/v1" "Job" $namespace "").items }}
{{- if and (regexMatch (printf "^%s-create-[0-9]+$" (regexQuoteMeta $name)) .metadata.name) (not (dig "status" "succeeded" 0 .)) }}
{{- $creates = true }}
{{- end }}
{{- end }}
{{- if and .Values.createCluster $creates }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-create-{{ .Release.Revision }}
  labels: {{- include "raftmgr.labels" (list . "creation") | nindent 4 }}
spec:
  template:
    metadata:
      labels: {{- include "raftmgr.podLabels" (list . "creation" .Values.podLabels) | nindent 8 }}
    spec:
      {{- include "raftmgr.pod" . | nindent 6 }}
      restartPolicy: OnFailure
      {{- with .Values.nodeAffinity }}
      affinity:
        nodeAffinity: {{ toJson . }}
      {{- end }}
      containers:
        - name: create
          {{- include "raftmgr.container" . | nindent 10 }}
          args: [create-cluster]
          resources: {{ toJson .Values.proxy.resources }}
          env:
            - {name: REPMGR_PRIMARY_HOST, value: "{{ $name }}-0.{{ include "raftmgr.domain" . }}"}
            - {name: REPMGR_PARTNER_NODES, value: {{ include "raftmgr.hosts" . | quote }}}
            - {name: RAFTMGR_SECRET_FILE, value: /etc/raftmgr-secret/cluster-secret}
          volumeMounts:
            - {name: secret, mountPath: /etc/raftmgr-secret, readOnly: true}
      volumes:
        - name: secret
          secret:
            secretName: {{ include "raftmgr.secret" . | quote }}
            defaultMode: 288 # 0440
            items: [{key: cluster-secret, path: cluster-secret}]
{{- end }}
