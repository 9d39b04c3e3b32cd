package docs

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestMetricsPage checks that the metrics reference lists every metric that a leader exports, with
// the right type.
func TestMetricsPage(t *testing.T) {
	const page = "docs/reference/metrics.md"
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(e2e.SharedDirStore(t), "SCRIBE_NODE_REGION=eu")})
	c.Leader().Put("k", "v")
	exported, err := e2e.FetchText(http.DefaultClient, c.Leader().URL("/metrics/prometheus"))
	if err != nil {
		t.Fatal(err)
	}
	metrics := regexp.MustCompile(`(?m)^# TYPE (scribe_\w+) (\w+)$`).FindAllStringSubmatch(exported, -1)
	if len(metrics) == 0 {
		t.Fatalf("no metrics found:\n%s", exported)
	}
	text := e2e.ReadPages(t)[page]
	for _, m := range metrics {
		if !strings.Contains(text, "| `"+m[1]+"` | "+m[2]+" |") {
			t.Errorf("%s has no row for the %s %s", page, m[2], m[1])
		}
	}
}
