{{- $name := include "raftmgr.name" . }}
{{- $labels := include "raftmgr.labels" (list . "database") }}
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
      labels: {{- $labels | nindent 8 }}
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
            - {name: RAFTMGR_CREATE_CLUSTER, value: {{ ternary "yes" "no" .Values.createCluster | quote }}}
            - {name: RAFTMGR_SETTINGS, valueFrom: {configMapKeyRef: {name: {{ $name }}, key: raftmgr.conf}}}
            - {name: POSTGRESQL_USERNAME, value: {{ quote .Values.auth.username }}}
            - {name: POSTGRESQL_DATABASE, value: {{ quote .Values.auth.database }}}
            - {name: POSTGRESQL_PASSWORD_FILE, value: /etc/raftmgr-secret/password}
            - {name: POSTGRESQL_POSTGRES_PASSWORD_FILE, value: /etc/raftmgr-secret/postgres-password}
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
            # With subPath, a pod sees new parameters only when the rolling update reaches it.
            - {name: config, mountPath: /bitnami/postgresql/conf/conf.d/helm.conf, subPath: postgresql.conf, readOnly: true}
            - {name: secret, mountPath: /etc/raftmgr-secret, readOnly: true}
            - {name: shm, mountPath: /dev/shm}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: secret, secret: {secretName: {{ include "raftmgr.secret" . | quote }}, defaultMode: 288}} # 0440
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
