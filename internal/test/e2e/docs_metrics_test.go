package e2e

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

// TestMetricsPage checks that the metrics reference lists every metric that a leader exports, with
// the right type.
func TestMetricsPage(t *testing.T) {
	const page = "docs/reference/metrics.md"
	c := formCluster(t, clusterOptions{env: append(sharedDirStore(t), "SCRIBE_NODE_REGION=eu")})
	c.leader().put("k", "v")
	exported, err := fetchText(http.DefaultClient, c.leader().url("/metrics/prometheus"))
	if err != nil {
		t.Fatal(err)
	}
	metrics := regexp.MustCompile(`(?m)^# TYPE (scribe_\w+) (\w+)$`).FindAllStringSubmatch(exported, -1)
	if len(metrics) == 0 {
		t.Fatalf("no metrics found:\n%s", exported)
	}
	text := readPages(t)[page]
	for _, m := range metrics {
		if !strings.Contains(text, "| `"+m[1]+"` | "+m[2]+" |") {
			t.Errorf("%s has no row for the %s %s", page, m[2], m[1])
		}
	}
}
