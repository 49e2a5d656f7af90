{{- /* This follows docs/examples/haproxy.cfg, which explains the checks. */}}
{{- $hosts := include "raftmgr.hosts" . | splitList "," }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "raftmgr.name" . }}-proxy
  labels: {{- include "raftmgr.labels" (list . "proxy") | nindent 4 }}
data:
  haproxy.cfg: |
    global
        # Both Services together cannot use up the connections that the health checks need.
        maxconn {{ add (mul 2 .Values.proxy.maxConnections) 100 }}

    # A restarted pod has a new address. While DNS fails, the last one stays in use, and the health checks decide.
    resolvers cluster
        parse-resolv-conf
        accepted_payload_size 4096
        hold valid 1s
        hold nx 24d
        hold refused 24d
        hold timeout 24d
        hold other 24d

    defaults
        mode tcp
        maxconn {{ int .Values.proxy.maxConnections }}
        timeout connect 500ms
        # Idle sessions and long queries stay connected. Keepalives detect a peer that is gone.
        timeout client 24d
        timeout server 24d
        option tcpka
        clitcpka-idle 60s
        srvtcpka-idle 60s
        retries 3
        option redispatch 1

    listen primary
        bind :5000
        filter trace quiet
        option httpchk
        http-check connect addr 127.0.0.1 port 5009
        http-check send meth GET uri /primary
        http-check send-state
        http-check expect status 200
        timeout check 5s
        default-server inter 200ms fastinter 10ms fall 2 rise 1 on-marked-down shutdown-sessions
        {{- range $number, $host := $hosts }}
        server pod-{{ $number }} {{ $host }}:5432 check resolvers cluster resolve-prefer ipv4 init-addr none
        {{- end }}

    listen last_primary
        bind 127.0.0.1:5009
        mode http
        retries 0
        timeout server 500ms
        http-request set-var(txn.node) req.fhdr(x-haproxy-server-state),field(2,;),field(2,=)
        http-request set-dst var(txn.node)
        http-request set-uri /primary
        acl remembered var(txn.node),strcmp(proc.primary) eq 0
        acl failing req.fhdr(x-haproxy-server-state) -m beg 'UP 1/'
        http-request deny deny_status 503 if failing !remembered { var(proc.primary) -m found }
        acl standby res.body -m sub '"role":"replica"' '"role":"standby_leader"'
        acl running res.body -m sub '"state":"running"'
        http-response set-var(proc.primary) var(txn.node) if { status 200 }
        http-response unset-var(proc.primary) if remembered standby running
        http-after-response set-status 200 if remembered
        server raftmgrd 0.0.0.0:8008

    listen standbys
        bind :5001
        filter trace quiet
        balance leastconn
        option httpchk OPTIONS /replica?lag=10MB
        http-check expect status 200
        timeout check 2s
        default-server inter 1s fastinter 300ms fall 2 rise 1 on-marked-down shutdown-sessions
        {{- range $number, $host := $hosts }}
        server pod-{{ $number }} {{ $host }}:5432 check port 8008 resolvers cluster resolve-prefer ipv4 init-addr none
        {{- end }}

    frontend probe
        bind :5002
        mode http
        maxconn 20
        timeout client 5s
        monitor-uri /ready
