package repo

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const metricsPage = "docs/reference/metrics.md"

// TestMetricsPageIsCurrent checks that the page matches the declarations of the metrics.
// UPDATE_DOCS=1 regenerates the page.
func TestMetricsPageIsCurrent(t *testing.T) {
	want := renderMetricsPage(t, declaredMetrics(t))
	if os.Getenv("UPDATE_DOCS") != "" {
		if err := os.WriteFile(metricsPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if readText(t, metricsPage) != want {
		t.Fatalf("%s differs from the declarations; run UPDATE_DOCS=1 go test ./internal/test/repo -run MetricsPage",
			metricsPage)
	}
}

func renderMetricsPage(t *testing.T, metrics map[string]metric) string {
	t.Helper()
	for name := range metricLinks {
		if _, ok := metrics[name]; !ok {
			t.Errorf("metricLinks has %s, which is not declared", name)
		}
	}

	rows := make(map[string]string) // by section title
	for _, name := range slices.Sorted(maps.Keys(metrics)) {
		title := findSectionTitle(name)
		if title == "" {
			t.Errorf("%s belongs to no section; add its prefix to metricSections", name)
		}
		rows[title] += renderMetricRow(metrics[name])
	}

	var page strings.Builder
	page.WriteString(strings.ReplaceAll(metricsPageHead, "'", "`"))
	for _, section := range metricSections {
		fmt.Fprintf(&page, "\n## %s\n%s\n", section.title, strings.ReplaceAll(section.note, "'", "`"))
		fmt.Fprintf(&page, "| Metric | Type | Labels | Description |\n|---|---|---|---|\n%s", rows[section.title])
	}
	return page.String()
}

// findSectionTitle returns the section that has the longest prefix of a metric's name, or "".
func findSectionTitle(name string) (title string) {
	longest := 0
	for _, section := range metricSections {
		for prefix := range strings.FieldsSeq(section.prefixes) {
			if len(prefix) > longest && strings.HasPrefix(name, "scribe_"+prefix) {
				title, longest = section.title, len(prefix)
			}
		}
	}
	return title
}

// codeWord matches the words of a help text that the page sets as code: settings, label values with
// an underscore, flags, routes and commands.
var codeWord = regexp.MustCompile(`\b[a-z]+([._][a-z]+)+|\B(--|/)[a-z][a-z/-]*|\bscribe [a-z]+`)

func renderMetricRow(m metric) string {
	var labels []string
	for _, label := range m.labels {
		labels = append(labels, "`"+label+"`")
	}
	description := codeWord.ReplaceAllString(m.help, "`$0`")
	if link, ok := metricLinks[m.name]; ok {
		description += " See " + link + "."
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s |\n", m.name, m.kind, strings.Join(labels, ", "), description)
}

// metricsPageHead and the notes of the sections use apostrophes in place of backquotes.
const metricsPageHead = `# Metrics

<!-- Generated from the declarations by UPDATE_DOCS=1 go test ./internal/test/repo -run MetricsPage -->

Nodes and archive readers serve Prometheus metrics at '/metrics/prometheus', including the standard
'go_*' and 'process_*' metrics. 'scribe audit --metrics ADDR' serves the [auditor metrics](#auditor)
at '/metrics'. Some metrics appear only if their feature is in use. For what to alert on, see
[Alerts](../alerts.md) and [Monitor the cluster](../operations/cluster.md#monitor-the-cluster).
`

// metricSections lists the page's sections. Other pages link to their titles. Prefixes omit "scribe_".
var metricSections = []struct{ title, prefixes, note string }{
	{title: "Process and health", prefixes: "build_ memory_ health_ backup_ log_ debug_"},
	{title: "Security", prefixes: "open_port tls_ cluster_certificate_ audit_lost_ read_log_"},
	{title: "HTTP", prefixes: "http_ tracing_"},
	{title: "Raft node", prefixes: "node_ disk_ index_ erasure_ expiry_"},
	{title: "Membership, upgrades and clocks", prefixes: "member cluster_level upgrade_ clock_", note: `
See [Clocks](cluster.md#clocks) for cluster time.
`},
	{title: "Discovery", prefixes: "discovery_", note: `
A call is a connection to the Raft port of a discovered address.
`},
	{title: "Transport", prefixes: "transport_", note: `
Each peer has one connection per 'class': 'messages' (Raft messages and requests), 'entries' (log
appends and large requests) and 'bulk' (segment data). A frame is one message, request or bulk
payload.
`},
	{title: "Snapshots", prefixes: "node_snapshot node_bulk_"},
	{title: "Write-ahead log", prefixes: "wal_"},
	{title: "Storage engine", prefixes: "ledger_ node_filter_"},
	{title: "Cold tier", prefixes: "tier_ store_ ledger_tier_ ledger_evictions_ ledger_fetches_ ledger_apply_stalls_"},
	{title: "Cold reads", prefixes: "tier_read_ tier_cache_", note: `
Evicted segments are read from the object store with range requests, through a disk cache.
`},
	{title: "Scrubber", prefixes: "scrub_", note: `
The scrubber rereads segments to find corruption. 'what' is 'file' for a local segment file,
'object' for its copy in the object store, 'meta' for the index, filters and hashes that stay on
disk after eviction, or 'digests' for its digest list in the object store.
`},
	{title: "Signing and witnesses", prefixes: "signing_ witness_"},
	{title: "Regions and failover", prefixes: "region_ staleness_ node_relay transport_link_ failover_"},
	{title: "Archive reader", prefixes: "reader_"},
	{title: "Auditor", prefixes: "audit_"},
	{title: "Gateway", prefixes: "gateway_", note: `
A [gateway](../guides/gateway.md#monitor-and-stop-a-gateway) serves these at '/metrics', with
'scribe_log_dropped_lines_total' and the standard 'go_*' and 'process_*' metrics.
`},
	{title: "Forwarder", prefixes: "forward_", note: `
['scribe forward --metrics'](../guides/forwarding.md) serves these, with
'scribe_log_dropped_lines_total' and those of the Go runtime.
`},
}

// metricLinks has the page that explains a metric. Help texts are plain text, and have no links.
var metricLinks = map[string]string{
	"scribe_health_condition":                   "[the codes](../runbook.md)",
	"scribe_backup_age_seconds":                 "[ScribeBackupOverdue](../alerts.md#scribebackupoverdue)",
	"scribe_read_log_rejected_total":            "[Find out who has read a record](../operations/read-log.md)",
	"scribe_http_scan_wait_seconds":             "[Scans take turns](api.md#scans-take-turns)",
	"scribe_http_connections_general_total":     "[The fast path](api.md#the-fast-path)",
	"scribe_tracing_spans_total":                "[Delivery of spans](tracing.md#delivery)",
	"scribe_node_disk_free_bytes":               "[Quotas](../runbook.md#quotas)",
	"scribe_disk_unevictable_bytes":             "[The watermark](../operations/tiering.md#the-watermark)",
	"scribe_expiry_late_tenants":                "[Late values](expiry.md#late-values)",
	"scribe_expiry_overdue_tenants":             "[Let a tenant's values expire](../guides/expiry.md)",
	"scribe_cluster_level":                      "[Feature levels](format/levels.md)",
	"scribe_discovery_datagrams_received_total": "[the results](discovery.md#metrics)",
	"scribe_ledger_trees":                       "[In-memory trees](../internals/architecture.md#in-memory-trees)",
	"scribe_ledger_filters":                     "[Filters](format/state-proof.md#filters)",
	"scribe_ledger_key_index_segments":          "[Key index and digest lists](format/key-index.md)",
	"scribe_ledger_extracts_total":              "[Extracts](format/extract.md)",
	"scribe_ledger_thin_segments":               "[Thin meta tails](cold-tier.md#thin-meta-tails)",
	"scribe_ledger_compactions_stuck":           "[A compaction is stuck](../runbook.md#a-compaction-is-stuck)",
	"scribe_ledger_seq_copies":                  "[Reads in seq order](resources.md#reads-in-seq-order)",
	"scribe_store_owned":                        "[Who owns a store](../operations/ownership.md)",
	"scribe_tier_held_bytes":                    "[The sweep](cold-tier.md#the-sweep)",
	"scribe_tier_placement_segments":            "[Choose which segments a region keeps](regions.md#choose-which-segments-a-region-keeps)",
	"scribe_witness_trouble":                    "[Monitor witnesses](../guides/witnesses.md#monitor-witnesses)",
}
