# Alert rules for Scribe Ledger. docs/alerts.md explains how to load them and respond to each alert.
#
# The scrape job's name must contain "scribe". Targets with the same job, namespace and cluster
# labels form one cluster. The last two labels are optional.
#
# A job whose name ends in scribe-audit or scribe-auditor has auditors, and one that ends in
# scribe-forward or scribe-forwarder has forwarders. All other jobs have nodes, whatever else is in
# their names: scribe-audit-trail can be a ledger.
groups:
  - name: scribe-service
    rules:
      # The range keeps the alert firing after targets leave service discovery, as deleted pods do.
      - alert: ScribeClusterDown
        expr: |
          group by (job, namespace, cluster) (last_over_time(up{job=~".*scribe.*", job!~".*scribe-(audit|auditor|forward|forwarder)"}[1h]))
            unless on (job, namespace, cluster) up{job=~".*scribe.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ or $labels.cluster $labels.job }} can be scraped."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeclusterdown

      - alert: ScribeNoLeader
        expr: max by (job, namespace, cluster) (scribe_health_has_leader) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ or $labels.cluster $labels.job }} has no leader: writes and linearizable reads are failing."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribenoleader

      # Routes are evaluated separately, so that successful reads do not mask failing writes.
      - alert: ScribeRequestsFailing
        expr: |
          sum without (method, code) (rate(scribe_http_requests_total{route!~"health|metrics|admin|cluster", code="5xx"}[2m]))
            / sum without (method, code) (rate(scribe_http_requests_total{route!~"health|metrics|admin|cluster"}[2m])) > 0.05
          or rate(scribe_http_connections_refused_total[2m]) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} {{ with $labels.route }}is failing more than 5% of its {{ . }} requests{{ else }}is rejecting connections{{ end }}."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scriberequestsfailing

      # The threshold is higher outside the leader's region, where writes cross regions.
      # Lists of transfers share the route "stream" with streams that stay open, which are not slow.
      - alert: ScribeWritesSlow
        expr: |
          (
            histogram_quantile(0.5, rate(scribe_http_request_duration_seconds_bucket{route=~"kv_put|kv_delete|batch|stream"}[5m])) > 0.5
              unless on (job, namespace, cluster, instance) (
                label_replace(scribe_region_info, "peer_region", "$1", "node_region", "(.*)")
                  and ignoring (node_region) scribe_region_leads == 0)
            or histogram_quantile(0.5, rate(scribe_http_request_duration_seconds_bucket{route=~"kv_put|kv_delete|batch|stream"}[5m])) > 2
          ) unless histogram_quantile(0.5, rate(scribe_http_request_duration_seconds_bucket{route="stream"}[5m])) > 15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The median {{ $labels.route }} at {{ $labels.instance }} takes about {{ $value | humanizeDuration }}."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribewritesslow

      - alert: ScribeTwoLedgers
        expr: max by (job, namespace, cluster) (scribe_discovery_other_ledgers) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Members of {{ or $labels.cluster $labels.job }} have detected another ledger with the same name."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribetwoledgers

      # Selects every code that no other rule selects from this metric, including those of later versions.
      - alert: ScribeHealthProblem
        expr: scribe_health_condition{code!~"store_unavailable|key_store_unavailable|archive_overdue"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} reports {{ $labels.code }} in /health."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribehealthproblem

  - name: scribe-members
    rules:
      - alert: ScribeNodeDown
        expr: |
          up{job=~".*scribe.*", job!~".*scribe-(audit|auditor|forward|forwarder)"} == 0
            and on (job, namespace, cluster) up{job=~".*scribe.*"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribenodedown

      - alert: ScribeNodeNotServing
        expr: scribe_health_problem{part="serving"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running but not serving."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribenodenotserving

      # The leader also reports members that Prometheus does not scrape.
      - alert: ScribeMemberUnhealthy
        expr: max by (job, namespace, cluster, member) (scribe_health_member_healthy) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ or $labels.cluster $labels.job }} reports member {{ $labels.member }} as unhealthy."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribememberunhealthy

      - alert: ScribeMemberBehind
        expr: |
          scribe_node_applied_index < on (job, namespace, cluster) group_left ()
            max by (job, namespace, cluster) (scribe_node_applied_index offset 5m)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than five minutes behind the others."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribememberbehind

      # A rolling restart of five members causes up to five elections.
      - alert: ScribeLeaderUnstable
        expr: max by (job, namespace, cluster) (changes(scribe_node_term[15m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.cluster $labels.job }} had at least {{ $value }} elections in 15 minutes."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeleaderunstable

      - alert: ScribeNodeRestarting
        expr: changes(process_start_time_seconds{job=~".*scribe.*", job!~".*scribe-(audit|auditor|forward|forwarder)"}[30m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times in 30 minutes."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribenoderestarting

      - alert: ScribeOutOfFiles
        expr: |
          scribe_node_out_of_descriptors == 1
            or process_open_fds{job=~".*scribe.*", job!~".*scribe-(audit|auditor|forward|forwarder)"} / process_max_fds > 0.9
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is running out of file descriptors."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeoutoffiles

      - alert: ScribeClockWrong
        expr: scribe_health_problem{part="clock"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} disagrees with the other members or with the ledger's time."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeclockwrong

      - alert: ScribeUpgradeUnfinished
        expr: max by (job, namespace, cluster) (scribe_upgrade_waiting_members + scribe_upgrade_unconfirmed) > 0
        for: 72h
        labels: {severity: warning}
        annotations:
          summary: "The upgrade of {{ or $labels.cluster $labels.job }} began over three days ago and is not confirmed."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeupgradeunfinished

  - name: scribe-regions
    rules:
      # A partitioned region sees all others as silent, so use the leader's view. Without a leader,
      # all reporting nodes must agree.
      - alert: ScribeRegionUnreachable
        expr: |
          max by (job, namespace, cluster, peer_region)
            (scribe_region_heard_members and on (job, namespace, cluster, instance) scribe_health_leading == 1) == 0
          or max by (job, namespace, cluster, peer_region) (scribe_region_heard_members) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.cluster $labels.job }} has no contact with any member in region {{ $labels.peer_region }}."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scriberegionunreachable

      - alert: ScribeRegionBehind
        expr: max by (job, namespace, cluster, peer_region) (scribe_region_lag_seconds and scribe_region_heard_members > 0) > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Region {{ $labels.peer_region }} of {{ or $labels.cluster $labels.job }} is {{ $value | humanizeDuration }} behind."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scriberegionbehind

      - alert: ScribeMemberFenced
        expr: scribe_failover_fenced == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is fenced: the ledger has continued without it."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribememberfenced

  - name: scribe-storage
    rules:
      - alert: ScribeDiskFull
        expr: scribe_node_disk_full == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The disk of {{ $labels.instance }} is full."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribediskfull

      # Each forecast has two ranges. The long range ignores temporary space used by compactions. The
      # short range resolves the alert once growth stops.
      - alert: ScribeDiskFillingUp
        expr: |
          # Unevictable data fills the disk within four weeks. A node's first day is not typical.
          predict_linear(scribe_disk_unevictable_bytes[168h], 28 * 24 * 3600) > scribe_disk_size_bytes - scribe_node_disk_reserve_bytes
            and predict_linear(scribe_disk_unevictable_bytes[24h], 28 * 24 * 3600) > scribe_disk_size_bytes - scribe_node_disk_reserve_bytes
            and scribe_disk_unevictable_bytes offset 24h
          # Unevictable data fills the disk within a day, or has nearly filled it.
          or predict_linear(scribe_disk_unevictable_bytes[6h], 24 * 3600) > scribe_disk_size_bytes - scribe_node_disk_reserve_bytes
            and predict_linear(scribe_disk_unevictable_bytes[30m], 24 * 3600) > scribe_disk_size_bytes - scribe_node_disk_reserve_bytes
          or scribe_disk_size_bytes - scribe_disk_unevictable_bytes < 2 * scribe_node_disk_reserve_bytes
          # Free space runs out. Only this part applies to nodes that lack the gauges above.
          or (
            predict_linear(scribe_node_disk_free_bytes[6h], 24 * 3600) < scribe_node_disk_reserve_bytes
              and predict_linear(scribe_node_disk_free_bytes[30m], 24 * 3600) < scribe_node_disk_reserve_bytes
            or scribe_node_disk_free_bytes < 2 * scribe_node_disk_reserve_bytes
          ) unless (
            # Eviction keeps up: most of the watermark's space is free, and the store works.
            scribe_node_disk_free_bytes - scribe_node_disk_reserve_bytes > 0.75 * clamp_max(scribe_disk_size_bytes / 5, 8 * 2^30)
              unless on (job, namespace, cluster) scribe_health_condition{code="store_unavailable"} == 1
          )
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be within four weeks."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribediskfillingup

      - alert: ScribeFlushesFailing
        expr: increase(scribe_ledger_flush_failures_total[5m]) > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot write segments and will reject writes."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeflushesfailing

      - alert: ScribeDamageRepaired
        expr: sum without (source) (increase(scribe_scrub_repairs_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has replaced a corrupt copy of a segment ({{ $labels.what }})."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribedamagerepaired

      - alert: ScribeDamageNotRepaired
        expr: scribe_health_damaged_copies > 0
        for: 15m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has corrupt segment copies that have not been repaired."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribedamagenotrepaired

      # The output of compacting old segments is overdue immediately, so the age must stay high.
      - alert: ScribeStoreFailing
        expr: |
          max without (part) (scribe_health_problem{part="tier"}) == 1
            or min_over_time(scribe_tier_waiting_age_seconds[1h]) > 3600
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the object store, or uploads are hours behind."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribestorefailing

      - alert: ScribeStoreUnavailable
        expr: scribe_health_condition{code=~"store_unavailable|key_store_unavailable"} == 1
        labels: {severity: warning}
        annotations:
          summary: "Requests from {{ $labels.instance }} to a store are failing ({{ $labels.code }})."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribestoreunavailable

      - alert: ScribeArchiveOverdue
        expr: scribe_health_condition{code="archive_overdue"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ or $labels.cluster $labels.job }} lags by more than tier.policy.min_age."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribearchiveoverdue

      # The threshold suits a daily backup. A restored or recovered ledger without a backup reports +Inf.
      - alert: ScribeBackupOverdue
        expr: min by (job, namespace, cluster) (scribe_backup_age_seconds) > 26 * 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ or $labels.cluster $labels.job }} {{ if gt $value 1e18 }}precedes its restore or recovery{{ else }}was completed {{ $value | humanizeDuration }} ago{{ end }}."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribebackupoverdue

      # The gauge already allows for three days of missed runs.
      - alert: ScribeExpiryOverdue
        expr: max by (job, namespace, cluster) (scribe_expiry_overdue_tenants) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Expiry is overdue for {{ $value }} of the tenants of {{ or $labels.cluster $labels.job }}."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeexpiryoverdue

  - name: scribe-trust
    rules:
      - alert: ScribeHistoryDisputed
        expr: scribe_audit_findings > 0 or scribe_audit_unaccepted_change == 1 or scribe_witness_trouble{trouble=~"ahead|forked"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ with $labels.witness }}Witness {{ . }}{{ else }}The auditor {{ $labels.instance }}{{ end }} disputes the history of {{ or $labels.cluster $labels.job }}."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribehistorydisputed

      # A pass with findings has been completed, and raises the alert above.
      # The last part covers an auditor that has left service discovery, as a deleted pod does.
      - alert: ScribeAuditorFailing
        expr: |
          increase(scribe_audit_steps_total{result="failed"}[15m]) > 0
            unless ignoring (result) increase(scribe_audit_steps_total{result!="failed"}[15m]) > 0
          or up{job=~".*scribe-(audit|auditor)"} == 0
          or group by (job, namespace, cluster) (last_over_time(up{job=~".*scribe-(audit|auditor)"}[1h]))
            unless on (job, namespace, cluster) up
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The auditor {{ or $labels.instance $labels.job }} has not completed its recent passes."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeauditorfailing

      # A forwarder that keeps exiting can be up at many scrapes. The delay is 0 while it cannot read the ledger.
      - alert: ScribeForwarderFailing
        expr: |
          up{job=~".*scribe-(forward|forwarder)"} == 0
          or group by (job, namespace, cluster) (last_over_time(up{job=~".*scribe-(forward|forwarder)"}[1h]))
            unless on (job, namespace, cluster) up
          or changes(process_start_time_seconds{job=~".*scribe-(forward|forwarder)"}[30m]) > 3
          or scribe_forward_delay_seconds > 300
          or sum without (cause) (increase(scribe_forward_failures_total[5m])) > 0
            unless increase(scribe_forward_lines_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The forwarder {{ or $labels.instance $labels.job }} has stopped, or is not delivering entries on time."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeforwarderfailing

      - alert: ScribeNotSigning
        expr: max by (job, namespace, cluster) (scribe_health_problem{part="signing"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ or $labels.cluster $labels.job }} is not publishing signed checkpoints: new entries cannot be proven."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribenotsigning

      - alert: ScribeFewKeyHolders
        expr: max by (job, namespace, cluster) (scribe_health_problem{part="key_holders"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Fewer than a quorum of the voters of {{ or $labels.cluster $labels.job }} hold its signing key."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribefewkeyholders

      - alert: ScribeWitnessFailing
        expr: max by (job, namespace, cluster, witness) (scribe_witness_trouble{trouble!~"ahead|forked"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Witness {{ $labels.witness }} is not cosigning for {{ or $labels.cluster $labels.job }}."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribewitnessfailing

      - alert: ScribeCertificateExpiring
        expr: |
          (scribe_tls_certificate_expires_timestamp_seconds - time()) / 86400 < 14
            or (scribe_cluster_certificate_expires_timestamp_seconds - time()) / 86400 < 14
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} has {{ $value | printf `%.1f` }} days left."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribecertificateexpiring

      - alert: ScribeAuditFileFailing
        expr: scribe_health_problem{part="audit_file"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot write its audit file."
          runbook_url: https://github.com/scribe-ledger/scribe/blob/main/docs/alerts.md#scribeauditfilefailing
