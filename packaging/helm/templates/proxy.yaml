{{- $name := printf "%s-proxy" (include "raftmgr.name" .) }}
{{- $labels := include "raftmgr.labels" (list . "proxy") }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- $labels | nindent 4 }}
spec:
  replicas: {{ .Values.proxy.replicas }}
  selector:
    matchLabels: {{- $labels | nindent 6 }}
  template:
    metadata:
      labels: {{- include "raftmgr.podLabels" (list . "proxy" .Values.proxy.podLabels) | nindent 8 }}
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/proxy-config.yaml") . | sha256sum }}
        {{- with .Values.proxy.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "raftmgr.pod" . | nindent 6 }}
      terminationGracePeriodSeconds: {{ .Values.proxy.terminationGracePeriodSeconds | default 60 }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{ toJson . }}
        {{- end }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm: {{- include "raftmgr.peers" (list . "proxy") | nindent 16 }}
      containers:
        - name: proxy
          {{- include "raftmgr.container" . | nindent 10 }}
          command: [raftmgr-proxy, -f, /etc/raftmgr-proxy/proxy.conf]
          resources: {{ toJson .Values.proxy.resources }}
          ports:
            - {name: write, containerPort: 5000}
            - {name: read, containerPort: 5001}
          # A new pod gets clients only when it knows the primary, so the old ones stay until then. A readiness probe would
          # take all proxies out of the Services during a failover, when new connections should wait in them.
          startupProbe:
            exec: {command: [test, -e, /run/raftmgr-proxy/ready]}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 1800
          # New connections keep arriving until every Kubernetes node has removed this pod from the Services. The hook then
          # waits until no connection to port 5000 or 5001 (hexadecimal 1388, 1389) is established.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - sleep 5; while grep -qE ':138[89] [0-9A-F:]+ 01 ' /proc/net/tcp; do sleep 1; done
          volumeMounts:
            - {name: config, mountPath: /etc/raftmgr-proxy, readOnly: true}
            - {name: state, mountPath: /run/raftmgr-proxy}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - {name: state, emptyDir: {medium: Memory}}
