# Prometheus asks each raftmgrd at its http_listen.
rule_files: [alerts.yml]
scrape_configs:
  - job_name: raftmgr
    # With http_cert_file and http_password_file, remove each "#TLS " below.
    #TLS scheme: https
    #TLS tls_config: {ca_file: /etc/prometheus/raftmgr-ca.pem}
    #TLS authorization: {credentials_file: /etc/prometheus/raftmgr-password}
    static_configs:
      - targets: ['10.0.0.1:8008', '10.0.0.2:8008', '10.0.0.3:8008']
    # Only for the Grafana dashboard 18870, which was made for Patroni. It finds clusters and nodes by these labels.
    metric_relabel_configs:
      - {source_labels: [scope], target_label: cluster}
      - {source_labels: [name], target_label: service_name}
