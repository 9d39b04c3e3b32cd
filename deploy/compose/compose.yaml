# Three nodes, an S3 server, Prometheus and Grafana on one machine, for evaluation.
# See docs/operations/containers.md.
# The ledger has access keys but no client TLS, so ports are published on loopback only.
name: scribe

x-service: &service
  restart: unless-stopped
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *service
  image: ${IMAGE:-localhost/scribe:latest}
  read_only: true
  tmpfs: [/tmp]
  mem_limit: 1g
  stop_grace_period: 30s
  depends_on: [s3]
  healthcheck:
    test: [CMD, scribe-node, health]
    interval: 5s
    timeout: 5s
    start_period: 1m

x-settings: &settings
  SCRIBE_NETWORK_RAFT_ADDR: 0.0.0.0:9001
  SCRIBE_NETWORK_ALLOW_UNPROTECTED: ${ALLOW_UNPROTECTED:-false}
  SCRIBE_ACCESS_ADMIN_KEY: ${ADMIN_KEY?run deploy/compose/secrets.sh first. For an existing ledger, either add ADMIN_KEY to .env, from scribe key new, or add ALLOW_UNPROTECTED=true and an empty ADMIN_KEY}
  SCRIBE_KEY: ${ADMIN_KEY:-}
  SCRIBE_CLUSTER_NAME: scribe
  SCRIBE_CLUSTER_EXPECT: "3"
  SCRIBE_CLUSTER_SECRET: ${CLUSTER_SECRET:?run deploy/compose/secrets.sh first}
  SCRIBE_DISCOVERY_SEEDS: node1:9001,node2:9001,node3:9001
  SCRIBE_TIER_BACKEND: s3
  SCRIBE_TIER_S3_ENDPOINT: http://s3:7070
  SCRIBE_TIER_S3_BUCKET: scribe
  SCRIBE_TIER_S3_PATH_STYLE: "true"
  SCRIBE_TIER_S3_ACCESS_KEY_ID: scribe
  SCRIBE_TIER_S3_SECRET_ACCESS_KEY: ${S3_SECRET:?run deploy/compose/secrets.sh first}
  SCRIBE_TIER_POLICY_MIN_AGE: 1m

# Members address each other by name, because a container's IP address can change.
services:
  node1:
    <<: *node
    environment:
      <<: *settings
      SCRIBE_NODE_ID: "1"
      SCRIBE_NETWORK_ADVERTISE_HTTP: node1:8001
      SCRIBE_NETWORK_ADVERTISE_RAFT: node1:9001
    ports: ["127.0.0.1:8001:8001"]
    volumes: ["node1:/var/lib/scribe"]

  node2:
    <<: *node
    environment:
      <<: *settings
      SCRIBE_NODE_ID: "2"
      SCRIBE_NETWORK_ADVERTISE_HTTP: node2:8001
      SCRIBE_NETWORK_ADVERTISE_RAFT: node2:9001
    ports: ["127.0.0.1:8002:8001"]
    volumes: ["node2:/var/lib/scribe"]

  node3:
    <<: *node
    environment:
      <<: *settings
      SCRIBE_NODE_ID: "3"
      SCRIBE_NETWORK_ADVERTISE_HTTP: node3:8001
      SCRIBE_NETWORK_ADVERTISE_RAFT: node3:9001
    ports: ["127.0.0.1:8003:8001"]
    volumes: ["node3:/var/lib/scribe"]

  s3:
    <<: *service
    image: docker.io/versity/versitygw:v1.8.0
    working_dir: /data
    # This server exposes each directory as a bucket.
    entrypoint: [sh, -c, "mkdir -p scribe && exec versitygw --port :7070 --quiet --keep-alive posix $$PWD"]
    environment:
      ROOT_ACCESS_KEY: scribe
      ROOT_SECRET_KEY: ${S3_SECRET:?run deploy/compose/secrets.sh first}
    ports: ["127.0.0.1:7070:7070"]
    volumes: ["s3:/data"]

  prometheus:
    <<: *service
    image: docker.io/prom/prometheus:v3.5.0
    # Prometheus reads an access key only from a file.
    entrypoint: [sh, -c, 'umask 077 && echo "$$ACCESS_KEY" >/tmp/access.key && exec prometheus --config.file /etc/prometheus/prometheus.yml --storage.tsdb.path /prometheus']
    environment:
      ACCESS_KEY: ${MONITOR_KEY:-} # has the role monitor, and is created once the nodes run
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - prometheus:/prometheus
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro,z
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro,z

  grafana:
    <<: *service
    image: docker.io/grafana/grafana:12.1.0
    depends_on: [prometheus]
    environment:
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:?run deploy/compose/secrets.sh first}
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/scribe.json
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - grafana:/var/lib/grafana
      - ./grafana/datasource.yml:/etc/grafana/provisioning/datasources/scribe.yml:ro,z
      - ./grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/scribe.yml:ro,z
      - ../grafana/scribe.json:/etc/grafana/dashboards/scribe.json:ro,z

volumes:
  node1:
  node2:
  node3:
  s3:
  prometheus:
  grafana:
