apiVersion: 1
providers:
  - name: scribe
    type: file
    options:
      path: /etc/grafana/dashboards
