package docs

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var (
	// exportedMetric matches a metric's name, help text and type, and the labels of its first series.
	exportedMetric = regexp.MustCompile(`(?m)^# HELP (scribe_\w+) (.*)\n# TYPE \w+ (\w+)\n\w+(\{.*\})? `)
	exportedLabel  = regexp.MustCompile(`[{,](\w+)="`)
	// metricRow matches a row's name, type, labels and description, without its link.
	metricRow = regexp.MustCompile(`(?m)^\| (scribe_\w+) \| (\w+) \| (.*) \| (.*?)(?: See \[.*)? \|$`)
)

// TestMetricsPage checks that the metrics reference lists every metric that a leader exports, with
// its type, labels and help text. The page is generated from the source, so this tests the generator.
func TestMetricsPage(t *testing.T) {
	const page = "docs/reference/metrics.md"
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(e2e.SharedDirStore(t), "SCRIBE_NODE_REGION=eu")})
	c.Leader().Put("k", "v")
	exported, err := e2e.FetchText(http.DefaultClient, c.Leader().URL("/metrics/prometheus"))
	if err != nil {
		t.Fatal(err)
	}
	metrics := exportedMetric.FindAllStringSubmatch(exported, -1)
	if len(metrics) == 0 || len(metrics) != strings.Count(exported, "# TYPE scribe_") {
		t.Fatalf("could read only %d metrics of:\n%s", len(metrics), exported)
	}

	rows := make(map[string][]string)
	for _, row := range metricRow.FindAllStringSubmatch(strings.ReplaceAll(e2e.ReadPages(t)[page], "`", ""), -1) {
		rows[row[1]] = row
	}
	for _, m := range metrics {
		name, help, kind, labels := m[1], m[2], m[3], readLabelNames(m[4])
		row, ok := rows[name]
		if !ok {
			t.Errorf("%s has no row for %s", page, name)
			continue
		}

		rowKind, rowLabels, description := row[2], strings.Fields(strings.ReplaceAll(row[3], ",", "")), row[4]
		slices.Sort(rowLabels)
		// A node may append a configured value, such as a limit, to the declared help text.
		if rowKind != kind || !slices.Equal(rowLabels, labels) || !strings.HasPrefix(help, description) {
			t.Errorf("%s has\n%s\nbut the node exports a %s with the labels %q: %s", page, row[0], kind, labels, help)
		}
	}
}

// readLabelNames returns the sorted label names of a series, without that of a histogram's bucket.
func readLabelNames(series string) (names []string) {
	for _, label := range exportedLabel.FindAllStringSubmatch(series, -1) {
		if label[1] != "le" {
			names = append(names, label[1])
		}
	}
	slices.Sort(names)
	return names
}
