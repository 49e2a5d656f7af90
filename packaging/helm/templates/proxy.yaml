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
        - name: haproxy
          {{- include "raftmgr.container" . | nindent 10 }}
          command: [/usr/sbin/haproxy, -W, -db, -f, /etc/haproxy/haproxy.cfg]
          resources: {{ toJson .Values.proxy.resources }}
          ports:
            - {name: write, containerPort: 5000}
            - {name: read, containerPort: 5001}
            - {name: probe, containerPort: 5002}
          # HAProxy treats each server as healthy until its first check, so clients come only after that.
          readinessProbe:
            httpGet: {port: probe, path: /ready}
            initialDelaySeconds: 5
            periodSeconds: 2
            timeoutSeconds: 2
          # New connections keep arriving until every Kubernetes node has removed this pod from the Services. The hook then
          # waits until no connection to port 5000 or 5001 (hexadecimal 1388, 1389) is established. HAProxy's own soft stop
          # would end its health checks, and leave these sessions hanging if the primary were lost meanwhile.
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - sleep 5; while grep -qE ':138[89] [0-9A-F:]+ 01 ' /proc/net/tcp; do sleep 1; done
          volumeMounts:
            - {name: config, mountPath: /etc/haproxy, readOnly: true}
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
