global:
  scrape_interval: 5s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: scribe
    metrics_path: /metrics/prometheus
    authorization:
      credentials_file: /tmp/access.key
    static_configs:
      - targets: ["node1:8001", "node2:8001", "node3:8001"]
