# promtool test rules alerts_test.yml
#
# Each test has several clusters. The alert must fire once for each cluster whose name starts with
# "bad". The others are near misses.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: ScribeClusterDown
    interval: 1m
    input_series:
      - {series: 'up{job="scribe", cluster="bad", instance="bad-1"}', values: 1x58 0x1}
      - {series: 'up{job="scribe", cluster="brief", instance="brief-1"}', values: 1x59 0x0}
      - {series: 'up{job="scribe", cluster="bad-vanished", instance="bad-vanished-1"}', values: 1x30 stale}
      - {series: 'up{job="scribe", cluster="one-left", instance="one-left-1"}', values: 0x60}
      - {series: 'up{job="scribe", cluster="one-left", instance="one-left-2"}', values: 1x60}
      - {series: 'up{job="postgres", cluster="foreign", instance="foreign-1"}', values: 0x60}
      - {series: 'up{job="scribe-audit", cluster="auditor", instance="auditor-1"}', values: 0x60}
      - {series: 'up{job="ledger/scribe-auditor", cluster="auditor-pod", instance="auditor-pod-1"}', values: 0x60}
      - {series: 'up{job="scribe-forward", cluster="forwarder", instance="forwarder-1"}', values: 0x60}
      - {series: 'up{job="scribe-audit-trail", cluster="bad-trail", instance="bad-trail-1"}', values: 0x60}
      - {series: 'up{job="forwarding/scribe-members", cluster="bad-pods", instance="bad-pods-1"}', values: 0x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeClusterDown", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-vanished"}', value: 1}
          - {labels: '{cluster="bad-trail"}', value: 1}
          - {labels: '{cluster="bad-pods"}', value: 1}

  - name: ScribeNoLeader
    interval: 1m
    input_series:
      - {series: 'scribe_health_has_leader{job="scribe", cluster="bad", instance="bad-1"}', values: 1x58 0x1}
      - {series: 'scribe_health_has_leader{job="scribe", cluster="brief", instance="brief-1"}', values: 1x59 0x0}
      - {series: 'scribe_health_has_leader{job="scribe", cluster="one-cut-off", instance="one-cut-off-1"}', values: 0x60}
      - {series: 'scribe_health_has_leader{job="scribe", cluster="one-cut-off", instance="one-cut-off-2"}', values: 1x60}
      - {series: 'scribe_health_has_leader{job="scribe", cluster="bad", instance="bad-1", namespace="other"}', values: 1x60}
      - {series: 'scribe_health_has_leader{job="scribe-other", cluster="bad", instance="bad-1"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeNoLeader", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeRequestsFailing
    interval: 1m
    input_series:
      - {series: 'scribe_http_requests_total{job="scribe", cluster="bad", instance="bad-1", route="kv_put", code="5xx"}', values: 0+6x60}
      - {series: 'scribe_http_requests_total{job="scribe", cluster="bad", instance="bad-1", route="kv_put", code="2xx"}', values: 0+94x60}
      - {series: 'scribe_http_requests_total{job="scribe", cluster="bad", instance="bad-1", route="kv_get", code="2xx"}', values: 0+9000x60}
      - {series: 'scribe_http_requests_total{job="scribe", cluster="few", instance="few-1", route="kv_put", code="5xx"}', values: 0+4x60}
      - {series: 'scribe_http_requests_total{job="scribe", cluster="few", instance="few-1", route="kv_put", code="4xx"}', values: 0+96x60}
      - {series: 'scribe_http_requests_total{job="scribe", cluster="probes", instance="probes-1", route="health", code="5xx"}', values: 0+9x60}
      - {series: 'scribe_http_requests_total{job="scribe", cluster="brief", instance="brief-1", route="kv_put", code="5xx"}', values: 0x55 9+9x4}
      - {series: 'scribe_http_connections_refused_total{job="scribe", cluster="bad-crowded", instance="bad-crowded-1"}', values: 0+1x60}
      - {series: 'scribe_http_connections_refused_total{job="scribe", cluster="earlier", instance="earlier-1"}', values: 7x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeRequestsFailing", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-crowded"}', value: 1}

  - name: ScribeWritesSlow
    interval: 1m
    input_series:
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad", instance="bad-1", route="kv_put", le="0.268435456"}', values: 0+20x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad", instance="bad-1", route="kv_put", le="1.073741824"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad", instance="bad-1", route="kv_put", le="+Inf"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="slow-tail", instance="slow-tail-1", route="kv_put", le="0.268435456"}', values: 0+40x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="slow-tail", instance="slow-tail-1", route="kv_put", le="1.073741824"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="slow-tail", instance="slow-tail-1", route="kv_put", le="+Inf"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="watchers", instance="watchers-1", route="watch", le="0.268435456"}', values: 0+0x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="watchers", instance="watchers-1", route="watch", le="1.073741824"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="watchers", instance="watchers-1", route="watch", le="+Inf"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="brief", instance="brief-1", route="kv_put", le="1.073741824"}', values: 0x51 0+0x8}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="brief", instance="brief-1", route="kv_put", le="+Inf"}', values: 0x51 0+100x8}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeWritesSlow", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeTwoLedgers
    interval: 1m
    input_series:
      - {series: 'scribe_discovery_other_ledgers{job="scribe", cluster="bad", instance="bad-1"}', values: 0x58 1x1}
      - {series: 'scribe_discovery_other_ledgers{job="scribe", cluster="brief", instance="brief-1"}', values: 0x59 1x0}
      - {series: 'scribe_discovery_other_ledgers{job="scribe", cluster="bad", instance="bad-2"}', values: 0x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeTwoLedgers", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeHealthProblem
    interval: 1m
    input_series:
      - {series: 'scribe_health_condition{job="scribe", cluster="bad", instance="bad-1", code="erasure_pending"}', values: 0x44 1x15}
      - {series: 'scribe_health_condition{job="scribe", cluster="brief", instance="brief-1", code="erasure_pending"}', values: 0x45 1x14}
      - {series: 'scribe_health_condition{job="scribe", cluster="own-alert", instance="own-alert-1", code="archive_overdue"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeHealthProblem", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeNodeDown
    interval: 1m
    input_series:
      - {series: 'up{job="scribe", cluster="bad", instance="bad-1"}', values: 1x54 0x5}
      - {series: 'up{job="scribe", cluster="brief", instance="brief-1"}', values: 1x55 0x4}
      - {series: 'up{job="scribe", cluster="bad", instance="bad-2"}', values: 1x60}
      - {series: 'up{job="scribe", cluster="brief", instance="brief-2"}', values: 1x60}
      - {series: 'up{job="scribe", cluster="all-down", instance="all-down-1"}', values: 0x60}
      - {series: 'up{job="scribe-audit", cluster="auditors", instance="auditors-1"}', values: 0x60}
      - {series: 'up{job="scribe-audit", cluster="auditors", instance="auditors-2"}', values: 1x60}
      - {series: 'up{job="scribe-forward", cluster="forwarders", instance="forwarders-1"}', values: 0x60}
      - {series: 'up{job="scribe-forward", cluster="forwarders", instance="forwarders-2"}', values: 1x60}
      - {series: 'up{job="scribe-audit-trail", cluster="bad-trail", instance="bad-trail-1"}', values: 0x60}
      - {series: 'up{job="scribe-audit-trail", cluster="bad-trail", instance="bad-trail-2"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeNodeDown", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-trail"}', value: 1}

  - name: ScribeNodeNotServing
    interval: 1m
    input_series:
      - {series: 'scribe_health_problem{job="scribe", cluster="bad", instance="bad-1", part="serving"}', values: 0x49 1x10}
      - {series: 'scribe_health_problem{job="scribe", cluster="brief", instance="brief-1", part="serving"}', values: 0x50 1x9}
      - {series: 'scribe_health_problem{job="scribe", cluster="other-part", instance="other-part-1", part="other"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeNodeNotServing", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeMemberUnhealthy
    interval: 1m
    input_series:
      - {series: 'scribe_health_member_healthy{job="scribe", cluster="bad", instance="bad-1", member="3"}', values: 1x54 0x5}
      - {series: 'scribe_health_member_healthy{job="scribe", cluster="brief", instance="brief-1", member="3"}', values: 1x55 0x4}
      - {series: 'scribe_health_member_healthy{job="scribe", cluster="bad", instance="bad-1", member="1"}', values: 1x60}
      - {series: 'scribe_health_member_healthy{job="scribe", cluster="bad-new-leader", instance="bad-new-leader-1", member="3"}', values: 0x57 stale}
      - {series: 'scribe_health_member_healthy{job="scribe", cluster="bad-new-leader", instance="bad-new-leader-2", member="3"}', values: _x58 0x2}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeMemberUnhealthy", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-new-leader"}', value: 1}

  - name: ScribeMemberBehind
    interval: 1m
    input_series:
      - {series: 'scribe_node_applied_index{job="scribe", cluster="bad", instance="bad-1"}', values: 0+100x60}
      - {series: 'scribe_node_applied_index{job="scribe", cluster="bad", instance="bad-2"}', values: 0+80x60}
      - {series: 'scribe_node_applied_index{job="scribe", cluster="close", instance="close-1"}', values: 400+100x60}
      - {series: 'scribe_node_applied_index{job="scribe", cluster="close", instance="close-2"}', values: 0+100x60}
      - {series: 'scribe_node_applied_index{job="scribe", cluster="idle", instance="idle-1"}', values: 7x60}
      - {series: 'scribe_node_applied_index{job="scribe", cluster="restored", instance="restored-1"}', values: 900x55 5x4}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeMemberBehind", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeLeaderUnstable
    interval: 1m
    input_series:
      - {series: 'scribe_node_term{job="scribe", cluster="bad", instance="bad-1"}', values: 1x54 2+1x5}
      - {series: 'scribe_node_term{job="scribe", cluster="rolling", instance="rolling-1"}', values: 1x55 2+1x4}
      - {series: 'scribe_node_term{job="scribe", cluster="rolling", instance="rolling-2"}', values: 1x55 2+1x4}
      - {series: 'scribe_node_term{job="scribe", cluster="joined", instance="joined-1"}', values: 0x55 90x4}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeLeaderUnstable", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeNodeRestarting
    interval: 1m
    input_series:
      - {series: 'process_start_time_seconds{job="scribe", cluster="bad", instance="bad-1"}', values: 1x56 2+1x3}
      - {series: 'process_start_time_seconds{job="scribe", cluster="thrice", instance="thrice-1"}', values: 1x57 2+1x2}
      - {series: 'process_start_time_seconds{job="postgres", cluster="foreign", instance="foreign-1"}', values: 1+1x60}
      - {series: 'process_start_time_seconds{job="scribe-forward", cluster="forwarder", instance="forwarder-1"}', values: 1+1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeNodeRestarting", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeOutOfFiles
    interval: 1m
    input_series:
      - {series: 'scribe_node_out_of_descriptors{job="scribe", cluster="bad", instance="bad-1"}', values: 0x57 1x2}
      - {series: 'scribe_node_out_of_descriptors{job="scribe", cluster="brief", instance="brief-1"}', values: 0x58 1x1}
      - {series: 'process_open_fds{job="scribe", cluster="bad-soon", instance="bad-soon-1"}', values: 91x60}
      - {series: 'process_max_fds{job="scribe", cluster="bad-soon", instance="bad-soon-1"}', values: 100x60}
      - {series: 'process_open_fds{job="scribe", cluster="busy", instance="busy-1"}', values: 90x60}
      - {series: 'process_max_fds{job="scribe", cluster="busy", instance="busy-1"}', values: 100x60}
      - {series: 'process_open_fds{job="scribe-forward", cluster="forwarder", instance="forwarder-1"}', values: 91x60}
      - {series: 'process_max_fds{job="scribe-forward", cluster="forwarder", instance="forwarder-1"}', values: 100x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeOutOfFiles", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-soon"}', value: 1}

  - name: ScribeClockWrong
    interval: 1m
    input_series:
      - {series: 'scribe_health_problem{job="scribe", cluster="bad", instance="bad-1", part="clock"}', values: 0x54 1x5}
      - {series: 'scribe_health_problem{job="scribe", cluster="brief", instance="brief-1", part="clock"}', values: 0x55 1x4}
      - {series: 'scribe_health_problem{job="scribe", cluster="other-part", instance="other-part-1", part="other"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeClockWrong", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeUpgradeUnfinished
    interval: 1m
    input_series:
      - {series: 'scribe_upgrade_waiting_members{job="scribe", cluster="bad", instance="bad-1"}', values: 2x99 0x4220}
      - {series: 'scribe_upgrade_unconfirmed{job="scribe", cluster="bad", instance="bad-1"}', values: 0x99 1x4220}
      - {series: 'scribe_upgrade_waiting_members{job="scribe", cluster="younger", instance="younger-1"}', values: 0x4320}
      - {series: 'scribe_upgrade_unconfirmed{job="scribe", cluster="younger", instance="younger-1"}', values: 0 1x4319}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeUpgradeUnfinished", alertstate="firing"})
        eval_time: 72h
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeDiskFull
    interval: 1m
    input_series:
      - {series: 'scribe_node_disk_full{job="scribe", cluster="bad", instance="bad-1"}', values: 0x58 1x1}
      - {series: 'scribe_node_disk_full{job="scribe", cluster="brief", instance="brief-1"}', values: 0x59 1x0}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeDiskFull", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeDiskFillingUp on older nodes
    interval: 1m
    input_series:
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="bad", instance="bad-1"}', values: 15000-10x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="bad", instance="bad-1"}', values: 500x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="two-days", instance="two-days-1"}', values: 30000-10x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="two-days", instance="two-days-1"}', values: 500x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="import-over", instance="import-over-1"}', values: 9000-200x20 5000x39}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="import-over", instance="import-over-1"}', values: 500x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="bad-low", instance="bad-low-1"}', values: 999x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="bad-low", instance="bad-low-1"}', values: 500x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="brief", instance="brief-1"}', values: 9000x45 8000-100x14}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="brief", instance="brief-1"}', values: 500x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="enough", instance="enough-1"}', values: 1000x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="enough", instance="enough-1"}', values: 500x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeDiskFillingUp", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-low"}', value: 1}

  - name: ScribeDiskFillingUp within a day
    interval: 1m
    input_series:
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="watermark", instance="watermark-1"}', values: 5700-20x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="watermark", instance="watermark-1"}', values: 500x60}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="watermark", instance="watermark-1"}', values: 2000x60}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="watermark", instance="watermark-1"}', values: 20000x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="large-reserve", instance="large-reserve-1"}', values: 9000x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="large-reserve", instance="large-reserve-1"}', values: 5000x60}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="large-reserve", instance="large-reserve-1"}', values: 2000x60}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="large-reserve", instance="large-reserve-1"}', values: 20000x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="large-disk", instance="large-disk-1"}', values: 10600000000-10000000x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="large-disk", instance="large-disk-1"}', values: 500x60}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="large-disk", instance="large-disk-1"}', values: 2000x60}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="large-disk", instance="large-disk-1"}', values: 1000000000000x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="bad-store-down", instance="bad-store-down-1"}', values: 5700-20x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="bad-store-down", instance="bad-store-down-1"}', values: 500x60}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="bad-store-down", instance="bad-store-down-1"}', values: 2000x60}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="bad-store-down", instance="bad-store-down-1"}', values: 20000x60}
      - {series: 'scribe_health_condition{job="scribe", cluster="bad-store-down", instance="bad-store-down-2", code="store_unavailable"}', values: 1x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="bad-slow-uploads", instance="bad-slow-uploads-1"}', values: 3600-20x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="bad-slow-uploads", instance="bad-slow-uploads-1"}', values: 500x60}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="bad-slow-uploads", instance="bad-slow-uploads-1"}', values: 2000x60}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="bad-slow-uploads", instance="bad-slow-uploads-1"}', values: 20000x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="bad-no-tier", instance="bad-no-tier-1"}', values: 15000-20x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="bad-no-tier", instance="bad-no-tier-1"}', values: 500x60}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="bad-no-tier", instance="bad-no-tier-1"}', values: 5000+20x60}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="bad-no-tier", instance="bad-no-tier-1"}', values: 20000x60}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="bad-low", instance="bad-low-1"}', values: 9000x60}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="bad-low", instance="bad-low-1"}', values: 5000x60}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="bad-low", instance="bad-low-1"}', values: 11000x60}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="bad-low", instance="bad-low-1"}', values: 20000x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeDiskFillingUp", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad-store-down"}', value: 1}
          - {labels: '{cluster="bad-slow-uploads"}', value: 1}
          - {labels: '{cluster="bad-no-tier"}', value: 1}
          - {labels: '{cluster="bad-low"}', value: 1}

  - name: ScribeDiskFillingUp within weeks
    interval: 5m
    input_series:
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="bad", instance="bad-1"}', values: 4500x576}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="bad", instance="bad-1"}', values: 500x576}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="bad", instance="bad-1"}', values: 3000+2x576}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="bad", instance="bad-1"}', values: 20000x576}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="five-weeks", instance="five-weeks-1"}', values: 4500x576}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="five-weeks", instance="five-weeks-1"}', values: 500x576}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="five-weeks", instance="five-weeks-1"}', values: 3000+1.5x576}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="five-weeks", instance="five-weeks-1"}', values: 20000x576}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="import-over", instance="import-over-1"}', values: 4500x576}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="import-over", instance="import-over-1"}', values: 500x576}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="import-over", instance="import-over-1"}', values: 3000+50x100 8000x475}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="import-over", instance="import-over-1"}', values: 20000x576}
      - {series: 'scribe_node_disk_free_bytes{job="scribe", cluster="first-day", instance="first-day-1"}', values: 4500x576}
      - {series: 'scribe_node_disk_reserve_bytes{job="scribe", cluster="first-day", instance="first-day-1"}', values: 500x576}
      - {series: 'scribe_disk_unevictable_bytes{job="scribe", cluster="first-day", instance="first-day-1"}', values: _x400 3000+5x176}
      - {series: 'scribe_disk_size_bytes{job="scribe", cluster="first-day", instance="first-day-1"}', values: 20000x576}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeDiskFillingUp", alertstate="firing"})
        eval_time: 48h
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeFlushesFailing
    interval: 1m
    input_series:
      - {series: 'scribe_ledger_flush_failures_total{job="scribe", cluster="bad", instance="bad-1"}', values: 0x45 1+1x14}
      - {series: 'scribe_ledger_flush_failures_total{job="scribe", cluster="once", instance="once-1"}', values: 0x56 3x3}
      - {series: 'scribe_ledger_flush_failures_total{job="scribe", cluster="restarted", instance="restarted-1"}', values: 9x45 0x14}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeFlushesFailing", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeDamageRepaired
    interval: 1m
    input_series:
      - {series: 'scribe_scrub_repairs_total{job="scribe", cluster="bad", instance="bad-1", what="file", source="member"}', values: 0x30 1x29}
      - {series: 'scribe_scrub_repairs_total{job="scribe", cluster="long-ago", instance="long-ago-1", what="file", source="member"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeDamageRepaired", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeDamageNotRepaired
    interval: 1m
    input_series:
      - {series: 'scribe_health_damaged_copies{job="scribe", cluster="bad", instance="bad-1"}', values: 0x44 1x15}
      - {series: 'scribe_health_damaged_copies{job="scribe", cluster="brief", instance="brief-1"}', values: 0x45 1x14}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeDamageNotRepaired", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeStoreFailing
    interval: 1m
    input_series:
      - {series: 'scribe_health_problem{job="scribe", cluster="bad", instance="bad-1", part="tier"}', values: 0x44 1x15}
      - {series: 'scribe_health_problem{job="scribe", cluster="brief", instance="brief-1", part="tier"}', values: 0x45 1x14}
      - {series: 'scribe_health_problem{job="scribe", cluster="other-part", instance="other-part-1", part="other"}', values: 1x60}
      - {series: 'scribe_tier_waiting_age_seconds{job="scribe", cluster="bad-slow", instance="bad-slow-1"}', values: 3601+60x60}
      - {series: 'scribe_tier_waiting_age_seconds{job="scribe", cluster="merged", instance="merged-1"}', values: 0x30 90000x29}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeStoreFailing", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-slow"}', value: 1}

  - name: ScribeStoreUnavailable
    interval: 1m
    input_series:
      - {series: 'scribe_health_condition{job="scribe", cluster="bad", instance="bad-1", code="store_unavailable"}', values: 0x59 1}
      - {series: 'scribe_health_condition{job="scribe", cluster="bad-keys", instance="bad-keys-1", code="key_store_unavailable"}', values: 0x59 1}
      - {series: 'scribe_health_condition{job="scribe", cluster="recovered", instance="recovered-1", code="store_unavailable"}', values: 1x59 0}
      - {series: 'scribe_health_condition{job="scribe", cluster="private", instance="private-1", code="store_is_private"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeStoreUnavailable", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-keys"}', value: 1}

  - name: ScribeArchiveOverdue
    interval: 1m
    input_series:
      - {series: 'scribe_health_condition{job="scribe", cluster="bad", instance="bad-1", code="archive_overdue"}', values: 0x54 1x5}
      - {series: 'scribe_health_condition{job="scribe", cluster="brief", instance="brief-1", code="archive_overdue"}', values: 0x55 1x4}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeArchiveOverdue", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeBackupOverdue
    interval: 1m
    input_series:
      - {series: 'scribe_backup_age_seconds{job="scribe", cluster="bad", instance="bad-1"}', values: 90400+60x60}
      - {series: 'scribe_backup_age_seconds{job="scribe", cluster="daily", instance="daily-1"}', values: 83000+60x60}
      - {series: 'scribe_backup_age_seconds{job="scribe", cluster="restored", instance="restored-1"}', values: '_x50 +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf +Inf'}
      - {series: 'scribe_backup_age_seconds{job="scribe", cluster="one-uninformed", instance="one-uninformed-1"}', values: 200000+60x60}
      - {series: 'scribe_backup_age_seconds{job="scribe", cluster="one-uninformed", instance="one-uninformed-2"}', values: 0+60x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeBackupOverdue", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="restored"}', value: 1}

  - name: ScribeExpiryOverdue
    interval: 1m
    input_series:
      - {series: 'scribe_expiry_overdue_tenants{job="scribe", cluster="bad", instance="bad-1"}', values: 0x44 2x15}
      - {series: 'scribe_expiry_overdue_tenants{job="scribe", cluster="bad", instance="bad-2"}', values: 0x44 2x15}
      - {series: 'scribe_expiry_overdue_tenants{job="scribe", cluster="bad", instance="bad-3"}', values: 0x60}
      - {series: 'scribe_expiry_overdue_tenants{job="scribe", cluster="brief", instance="brief-1"}', values: 0x45 2x14}
      - {series: 'scribe_expiry_overdue_tenants{job="scribe", cluster="caught-up", instance="caught-up-1"}', values: 2x58 0x1}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeExpiryOverdue", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeHistoryDisputed
    interval: 1m
    input_series:
      - {series: 'scribe_audit_findings{job="scribe", cluster="bad-audit", instance="bad-audit-1"}', values: 0x59 1}
      - {series: 'scribe_audit_findings{job="scribe", cluster="sound", instance="sound-1"}', values: 0x60}
      - {series: 'scribe_witness_trouble{job="scribe", cluster="bad-fork", instance="bad-fork-1", trouble="forked"}', values: 0x59 1}
      - {series: 'scribe_witness_trouble{job="scribe", cluster="bad-ahead", instance="bad-ahead-1", trouble="ahead"}', values: 0x59 1}
      - {series: 'scribe_witness_trouble{job="scribe", cluster="silent", instance="silent-1", trouble="silent"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeHistoryDisputed", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad-ahead"}', value: 1}
          - {labels: '{cluster="bad-audit"}', value: 1}
          - {labels: '{cluster="bad-fork"}', value: 1}

  - name: ScribeAuditorFailing
    interval: 1m
    input_series:
      - {series: 'up{job="scribe-audit", cluster="bad-stopped", instance="bad-stopped-1"}', values: 1x29 0x30}
      - {series: 'up{job="ledger/scribe-auditor", cluster="bad-vanished", instance="bad-vanished-1"}', values: 1x30 stale}
      - {series: 'up{job="scribe-audit", cluster="moved", instance="moved-1"}', values: 1x30 stale}
      - {series: 'up{job="scribe-audit", cluster="moved", instance="moved-2"}', values: _x30 1x30}
      - {series: 'up{job="scribe-audit-trail", cluster="trail", instance="trail-1"}', values: 0x60}
      - {series: 'up{job="scribe", cluster="node", instance="node-1"}', values: 0x60}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="bad", instance="bad-1", result="failed"}', values: 0x29 1+1x30}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="bad", instance="bad-1", result="ok"}', values: 0+1x29 29x30}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="bad-start", instance="bad-start-1", result="failed"}', values: 0+1x60}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="bad-start", instance="bad-start-1", result="ok"}', values: 0x60}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="brief", instance="brief-1", result="failed"}', values: 0x39 1+1x20}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="brief", instance="brief-1", result="ok"}', values: 0+1x39 39x20}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="disputed", instance="disputed-1", result="failed"}', values: 0+1x60}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="disputed", instance="disputed-1", result="findings"}', values: 0+1x60}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="idle", instance="idle-1", result="failed"}', values: 3x60}
      - {series: 'scribe_audit_steps_total{job="scribe-audit", cluster="idle", instance="idle-1", result="ok"}', values: 5x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeAuditorFailing", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-start"}', value: 1}
          - {labels: '{cluster="bad-stopped"}', value: 1}
          - {labels: '{cluster="bad-vanished"}', value: 1}

  - name: ScribeForwarderFailing
    interval: 1m
    input_series:
      - {series: 'up{job="scribe-forward", cluster="bad-stopped", instance="bad-stopped-1"}', values: 1x49 0x10}
      - {series: 'up{job="scribe-forward", cluster="brief", instance="brief-1"}', values: 1x50 0x9}
      - {series: 'up{job="logs/scribe-forwarder", cluster="bad-vanished", instance="bad-vanished-1"}', values: 1x30 stale}
      - {series: 'up{job="scribe-forward", cluster="moved", instance="moved-1"}', values: 1x30 stale}
      - {series: 'up{job="scribe-forward", cluster="moved", instance="moved-2"}', values: _x30 1x30}
      - {series: 'up{job="scribe", cluster="node", instance="node-1"}', values: 0x60}
      - {series: 'process_start_time_seconds{job="scribe-forward", cluster="bad-restarting", instance="bad-restarting-1"}', values: 1+1x60}
      - {series: 'scribe_forward_delay_seconds{job="scribe-forward", cluster="bad-late", instance="bad-late-1"}', values: 301x60}
      - {series: 'scribe_forward_delay_seconds{job="scribe-forward", cluster="on-time", instance="on-time-1"}', values: 300x60}
      - {series: 'scribe_forward_failures_total{job="scribe-forward", cluster="bad-stuck", instance="bad-stuck-1", cause="ledger"}', values: 0+1x60}
      - {series: 'scribe_forward_lines_total{job="scribe-forward", cluster="bad-stuck", instance="bad-stuck-1"}', values: 7x60}
      - {series: 'scribe_forward_failures_total{job="scribe-forward", cluster="retrying", instance="retrying-1", cause="ledger"}', values: 0+1x60}
      - {series: 'scribe_forward_lines_total{job="scribe-forward", cluster="retrying", instance="retrying-1"}', values: 0+1x60}
      - {series: 'scribe_forward_failures_total{job="scribe-forward", cluster="failed-once", instance="failed-once-1", cause="ledger"}', values: 0x49 1x10}
      - {series: 'scribe_forward_lines_total{job="scribe-forward", cluster="failed-once", instance="failed-once-1"}', values: 7x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeForwarderFailing", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad-stopped"}', value: 1}
          - {labels: '{cluster="bad-vanished"}', value: 1}
          - {labels: '{cluster="bad-restarting"}', value: 1}
          - {labels: '{cluster="bad-late"}', value: 1}
          - {labels: '{cluster="bad-stuck"}', value: 1}

  - name: ScribeNotSigning
    interval: 1m
    input_series:
      - {series: 'scribe_health_problem{job="scribe", cluster="bad", instance="bad-1", part="signing"}', values: 0x54 1x5}
      - {series: 'scribe_health_problem{job="scribe", cluster="brief", instance="brief-1", part="signing"}', values: 0x55 1x4}
      - {series: 'scribe_health_problem{job="scribe", cluster="other-part", instance="other-part-1", part="other"}', values: 1x60}
      - {series: 'scribe_health_problem{job="scribe", cluster="bad", instance="bad-2", part="signing"}', values: 0x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeNotSigning", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeFewKeyHolders
    interval: 1m
    input_series:
      - {series: 'scribe_health_problem{job="scribe", cluster="bad", instance="bad-1", part="key_holders"}', values: 0x44 1x15}
      - {series: 'scribe_health_problem{job="scribe", cluster="brief", instance="brief-1", part="key_holders"}', values: 0x45 1x14}
      - {series: 'scribe_health_problem{job="scribe", cluster="other-part", instance="other-part-1", part="other"}', values: 1x60}
      - {series: 'scribe_health_problem{job="scribe", cluster="bad", instance="bad-2", part="key_holders"}', values: 0x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeFewKeyHolders", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeWitnessFailing
    interval: 1m
    input_series:
      - {series: 'scribe_witness_trouble{job="scribe", cluster="bad", instance="bad-1", witness="north", trouble="silent"}', values: 0x44 1x15}
      - {series: 'scribe_witness_trouble{job="scribe", cluster="brief", instance="brief-1", witness="north", trouble="silent"}', values: 0x45 1x14}
      - {series: 'scribe_witness_trouble{job="scribe", cluster="fork", instance="fork-1", witness="north", trouble="forked"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeWitnessFailing", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeCertificateExpiring
    interval: 1m
    input_series:
      - {series: 'scribe_tls_certificate_expires_timestamp_seconds{job="scribe", cluster="bad-clients", instance="bad-clients-1"}', values: 1200000x60}
      - {series: 'scribe_cluster_certificate_expires_timestamp_seconds{job="scribe", cluster="bad-members", instance="bad-members-1"}', values: 1200000x60}
      - {series: 'scribe_tls_certificate_expires_timestamp_seconds{job="scribe", cluster="bad-members", instance="bad-members-1"}', values: 9000000x60}
      - {series: 'scribe_tls_certificate_expires_timestamp_seconds{job="scribe", cluster="bad-expired", instance="bad-expired-1"}', values: 1x60}
      - {series: 'scribe_cluster_certificate_expires_timestamp_seconds{job="scribe", cluster="bad-expired", instance="bad-expired-1"}', values: 1x60}
      - {series: 'scribe_tls_certificate_expires_timestamp_seconds{job="scribe", cluster="fifteen-days", instance="fifteen-days-1"}', values: 1296000x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeCertificateExpiring", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad-clients"}', value: 1}
          - {labels: '{cluster="bad-expired"}', value: 1}
          - {labels: '{cluster="bad-members"}', value: 1}

  - name: ScribeAuditFileFailing
    interval: 1m
    input_series:
      - {series: 'scribe_health_problem{job="scribe", cluster="bad", instance="bad-1", part="audit_file"}', values: 0x54 1x5}
      - {series: 'scribe_health_problem{job="scribe", cluster="brief", instance="brief-1", part="audit_file"}', values: 0x55 1x4}
      - {series: 'scribe_health_problem{job="scribe", cluster="other-part", instance="other-part-1", part="other"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeAuditFileFailing", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeRegionUnreachable
    interval: 1m
    input_series:
      - {series: 'scribe_health_leading{job="scribe", cluster="bad-cut", instance="bad-cut-1"}', values: 1x60}
      - {series: 'scribe_health_leading{job="scribe", cluster="bad-cut", instance="bad-cut-2"}', values: 0x60}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="bad-cut", instance="bad-cut-1", peer_region="us"}', values: 2x57 0x2}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="bad-cut", instance="bad-cut-2", peer_region="us"}', values: 2x60}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="bad-cut", instance="bad-cut-1", peer_region="eu"}', values: 3x60}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="bad-cut", instance="bad-cut-2", peer_region="eu"}', values: 3x57 0x2}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="bad-voters-lost", instance="bad-voters-lost-2", peer_region="eu"}', values: 3x57 0x2}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="brief", instance="brief-1", peer_region="us"}', values: 2x58 0x1}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="one-left", instance="one-left-1", peer_region="us"}', values: 1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeRegionUnreachable", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad-cut"}', value: 1}
          - {labels: '{cluster="bad-voters-lost"}', value: 1}

  - name: ScribeRegionBehind
    interval: 1m
    input_series:
      - {series: 'scribe_region_lag_seconds{job="scribe", cluster="bad", instance="bad-1", peer_region="us"}', values: 0x54 31x5}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="bad", instance="bad-1", peer_region="us"}', values: 2x60}
      - {series: 'scribe_region_lag_seconds{job="scribe", cluster="brief", instance="brief-1", peer_region="us"}', values: 0x55 31x4}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="brief", instance="brief-1", peer_region="us"}', values: 2x60}
      - {series: 'scribe_region_lag_seconds{job="scribe", cluster="far", instance="far-1", peer_region="us"}', values: 0.3x60}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="far", instance="far-1", peer_region="us"}', values: 2x60}
      - {series: 'scribe_region_lag_seconds{job="scribe", cluster="unreachable", instance="unreachable-1", peer_region="us"}', values: 0+60x60}
      - {series: 'scribe_region_heard_members{job="scribe", cluster="unreachable", instance="unreachable-1", peer_region="us"}', values: 0x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeRegionBehind", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeMemberFenced
    interval: 1m
    input_series:
      - {series: 'scribe_failover_fenced{job="scribe", cluster="bad", instance="bad-1"}', values: 0x58 1x1}
      - {series: 'scribe_failover_fenced{job="scribe", cluster="brief", instance="brief-1"}', values: 0x59 1x0}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeMemberFenced", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}

  - name: ScribeWritesSlow for payments
    interval: 1m
    input_series:
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad", instance="bad-1", route="batch", le="1.073741824"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad", instance="bad-1", route="batch", le="+Inf"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad-lists", instance="bad-lists-1", route="stream", le="1.073741824"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad-lists", instance="bad-lists-1", route="stream", le="+Inf"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="open", instance="open-1", route="stream", le="17.179869184"}', values: 0+0x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="open", instance="open-1", route="stream", le="+Inf"}', values: 0+1x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeWritesSlow", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad"}', value: 1}
          - {labels: '{cluster="bad-lists"}', value: 1}

  - name: ScribeWritesSlow with regions
    interval: 1m
    input_series:
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="far", instance="far-1", route="kv_put", le="1.073741824"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="far", instance="far-1", route="kv_put", le="+Inf"}', values: 0+100x60}
      - {series: 'scribe_region_info{job="scribe", cluster="far", instance="far-1", node_region="us"}', values: 1x60}
      - {series: 'scribe_region_leads{job="scribe", cluster="far", instance="far-1", peer_region="us"}', values: 0x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad-near", instance="bad-near-1", route="kv_put", le="1.073741824"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad-near", instance="bad-near-1", route="kv_put", le="+Inf"}', values: 0+100x60}
      - {series: 'scribe_region_info{job="scribe", cluster="bad-near", instance="bad-near-1", node_region="eu"}', values: 1x60}
      - {series: 'scribe_region_leads{job="scribe", cluster="bad-near", instance="bad-near-1", peer_region="us"}', values: 0x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad-far", instance="bad-far-1", route="kv_put", le="4.294967296"}', values: 0+100x60}
      - {series: 'scribe_http_request_duration_seconds_bucket{job="scribe", cluster="bad-far", instance="bad-far-1", route="kv_put", le="+Inf"}', values: 0+100x60}
      - {series: 'scribe_region_info{job="scribe", cluster="bad-far", instance="bad-far-1", node_region="us"}', values: 1x60}
      - {series: 'scribe_region_leads{job="scribe", cluster="bad-far", instance="bad-far-1", peer_region="us"}', values: 0x60}
    promql_expr_test:
      - expr: count by (cluster) (ALERTS{alertname="ScribeWritesSlow", alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - {labels: '{cluster="bad-far"}', value: 1}
          - {labels: '{cluster="bad-near"}', value: 1}
