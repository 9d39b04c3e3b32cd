package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// TestWipedVotersDoNotBootstrapAfterAFailover restarts all initial members with empty directories,
// after they were fenced. Only the survivor's calls show that the ledger exists.
func TestWipedVotersDoNotBootstrapAfterAFailover(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, nil, site{"eu", 3}, site{"us", 1})
	eu, us := w.regions["eu"], w.regions["us"][0]
	for _, p := range eu {
		p.kill()
	}
	untilOK(t, []string{"SCRIBE_ENDPOINT=" + us.url("")}, "region", "failover", "--yes")
	for _, p := range eu {
		p.start()
		eventually(t, func() string {
			if _, body, err := quickRequest(p, http.MethodGet, "/health"); !strings.Contains(body, "this node is fenced") {
				return fmt.Sprintf("node %d is not fenced: %s, %v", p.id, body, err)
			}
			return ""
		})
	}
	for _, p := range eu {
		p.kill()
		p.wipe()
	}
	for _, p := range eu {
		p.start()
	}
	for _, p := range eu {
		p.awaitSeeking("failed over without this node")
		if status, body, err := quickRequest(p, http.MethodPut, "/v1/kv/b"); status != 503 {
			t.Errorf("wiped node %d responded to a write with %d %s, %v", p.id, status, body, err)
		}
	}
}
