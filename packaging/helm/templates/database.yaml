{{- $name := include "raftmgr.name" . }}
{{- $labels := include "raftmgr.labels" (list . "database") }}
{{- $tls := include "raftmgr.tlsSecret" . }}
{{- /* The first new pod would wait for ever beside such an image. A tag that names no release is left to the readiness probe. */}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if or (dig "spec" "replicas" 0 $installed) (dig "status" "replicas" 0 $installed) }}
{{- range $installed.spec.template.spec.containers }}
{{- if and (eq .name "postgresql") (regexMatch `:0\.[1-7]\.[0-9]+(@.*)?$` .image) }}
{{- fail (printf "this release cannot work beside the image %s. Upgrade to the chart and the image of 0.9.0 first, or stop the database with \"kubectl scale statefulset %s --replicas=0\" and repeat the upgrade" .image $name) }}
{{- end }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: 3
  serviceName: {{ $name }}-pods
  # No pod can become ready alone, because a primary needs a majority.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- include "raftmgr.podLabels" (list . "database" .Values.podLabels) | nindent 8 }}
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/database-config.yaml") . | sha256sum }}
        {{- if .Values.metrics.annotations }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "8008"
        {{- end }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "raftmgr.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{ toJson . }}
        {{- end }}
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - {{ include "raftmgr.peers" (list . "database") | indent 14 | trim }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- include "raftmgr.peers" (list . "database") | nindent 16 }}
          {{- end }}
      containers:
        - name: postgresql
          {{- include "raftmgr.container" . | nindent 10 }}
          resources: {{ toJson .Values.resources }}
          ports:
            - {name: postgresql, containerPort: 5432}
            - {name: raft, containerPort: 7654}
            - {name: http, containerPort: 8008}
          env:
            - {name: REPMGR_NODE_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: REPMGR_NODE_NETWORK_NAME, value: "$(REPMGR_NODE_NAME).{{ include "raftmgr.domain" . }}"}
            - {name: REPMGR_PRIMARY_HOST, value: "{{ $name }}-0.{{ include "raftmgr.domain" . }}"}
            - {name: REPMGR_PARTNER_NODES, value: {{ include "raftmgr.hosts" . | quote }}}
            - {name: REPMGR_PASSWORD_FILE, value: /etc/raftmgr-secret/repmgr-password}
            - {name: RAFTMGR_SECRET_FILE, value: /etc/raftmgr-secret/cluster-secret}
            - {name: RAFTMGR_CREATE_CLUSTER, value: "no"} # see creation.yaml
            - {name: RAFTMGR_SETTINGS, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: raftmgr.conf}}}
            - {name: RAFTMGR_HBA_RULES, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: pg_hba.conf}}}
            - {name: RAFTMGR_NEXT_CONF_DIR, value: /etc/raftmgr-next}
            - {name: POSTGRESQL_USERNAME, value: {{ quote .Values.auth.username }}}
            - {name: POSTGRESQL_DATABASE, value: {{ quote .Values.auth.database }}}
            - {name: POSTGRESQL_PASSWORD_FILE, value: /etc/raftmgr-secret/password}
            - {name: POSTGRESQL_POSTGRES_PASSWORD_FILE, value: /etc/raftmgr-secret/postgres-password}
            {{- if $tls }}
            - {name: POSTGRESQL_ENABLE_TLS, value: "yes"}
            - {name: POSTGRESQL_TLS_CERT_FILE, value: /etc/raftmgr-tls/tls.crt}
            - {name: POSTGRESQL_TLS_KEY_FILE, value: /etc/raftmgr-tls/tls.key}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          # Readiness paces updates and evictions, and routes no client. There is no liveness or startup probe, because a
          # clone or the replay of WAL can take hours. The entry point restarts a raftmgrd that has crashed.
          readinessProbe:
            httpGet: {port: http, path: "/failover-readiness?lag=64MB&config=valid"}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          volumeMounts:
            - {name: data, mountPath: /bitnami/postgresql}
            # With subPath, a container keeps the parameters with which it has started. The second mount shows it newer ones.
            - {name: config, mountPath: /bitnami/postgresql/conf/conf.d/helm.conf, subPath: postgresql.conf, readOnly: true}
            - {name: raftmgr-next, mountPath: /etc/raftmgr-next, readOnly: true}
            - {name: secret, mountPath: /etc/raftmgr-secret, readOnly: true}
            {{- if $tls }}
            - {name: raftmgr-tls, mountPath: /etc/raftmgr-tls, readOnly: true}
            {{- end }}
            - {name: shm, mountPath: /dev/shm}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: raftmgr-next, configMap: {name: {{ $name }}, items: [{key: postgresql.conf, path: helm.conf}]}}
        {{- if .Values.auth.existingSecret }}
        - {name: secret, secret: {secretName: {{ include "raftmgr.secret" . | quote }}, defaultMode: 288}} # 0440
        {{- else }}
        # The generated Secret is immutable, so a changed password of the nodes is in a second one, whose file replaces that of
        # the first. Helm does not manage it, so a rollback cannot bring the old password back.
        - name: secret
          projected:
            defaultMode: 288 # 0440
            sources:
              - secret: {name: {{ $name }}}
              - secret: {name: {{ $name }}-repmgr, optional: true, items: [{key: repmgr-password, path: repmgr-password}]}
        {{- end }}
        {{- if $tls }}
        - {name: raftmgr-tls, secret: {secretName: {{ quote $tls }}, defaultMode: 288}} # 0440
        {{- end }}
        # Parallel queries need more than the 64 MB that a container gets by default.
        - {name: shm, emptyDir: {medium: Memory}}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
