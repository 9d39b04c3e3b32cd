package regions

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestWipedVotersDoNotBootstrapAfterAFailover restarts all initial members with empty directories,
// after they were fenced. Only the survivor's calls show that the ledger exists.
func TestWipedVotersDoNotBootstrapAfterAFailover(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 3}, e2e.Site{Name: "us", Nodes: 1})
	eu, us := w.Regions["eu"], w.Regions["us"][0]
	for _, p := range eu {
		p.Kill()
	}
	untilOK(t, []string{"SCRIBE_ENDPOINT=" + us.URL("")}, "region", "failover", "--yes")
	for _, p := range eu {
		p.Start()
		e2e.Eventually(t, func() string {
			if _, body, err := e2e.QuickRequest(p, http.MethodGet, "/health"); !strings.Contains(body, "this node is fenced") {
				return fmt.Sprintf("node %d is not fenced: %s, %v", p.ID, body, err)
			}
			return ""
		})
	}
	for _, p := range eu {
		p.Kill()
		p.Wipe()
	}
	for _, p := range eu {
		p.Start()
	}
	for _, p := range eu {
		p.AwaitSeeking("failed over without this node")
		if status, body, err := e2e.QuickRequest(p, http.MethodPut, "/v1/kv/b"); status != 503 {
			t.Errorf("wiped node %d responded to a write with %d %s, %v", p.ID, status, body, err)
		}
	}
}
