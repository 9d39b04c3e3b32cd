package doctor

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A probedNode reports a running probe until a given time, and then the fields in result.
type probedNode struct {
	finishesAt time.Time
	result     string
}

func (n probedNode) RoundTrip(*http.Request) (*http.Response, error) {
	fields := n.result
	if time.Now().Before(n.finishesAt) {
		fields = `"status":"ok","key_probe":"running"`
	}
	w := httptest.NewRecorder()
	fmt.Fprintf(w, `{"node_id":1,"role":"leader","leader":1,%s}`, fields)
	return w.Result(), nil
}

func TestProbeKeys(t *testing.T) {
	const (
		passed = `"status":"ok","key_probe":"finished"`
		failed = `"status":"degraded","key_probe":"finished","code":"master_key_unavailable","detail":"invalid token"`
	)
	for name, c := range map[string]struct {
		offer        string
		takes        time.Duration
		result, want string
	}{
		"slow":     {"available", 4 * time.Second, passed, "Nothing wrong"},
		"failing":  {"available", 4 * time.Second, failed, "invalid token"},
		"hanging":  {"available", time.Hour, passed, "no response within 5s"},
		"no probe": {"", 0, failed, "Nothing wrong"},
	} {
		synctest.Test(t, func(t *testing.T) {
			health := &Health{Health: client.Health{Status: "ok", NodeID: 1, Role: "leader", Leader: 1}, KeyProbe: c.offer}
			nodes := []Node{{URL: "http://127.0.0.1:1", Health: health, Status: &client.Status{NodeID: 1, Leader: 1, ClusterID: "c"}}}
			transport := probedNode{time.Now().Add(c.takes), c.result}
			ProbeKeys(t.Context(), nodes, Options{Timeout: 5 * time.Second, Client: client.Options{HTTPClient: &http.Client{Transport: transport}}})
			if got := Diagnose(Facts{Nodes: nodes}).String(); !strings.Contains(got, c.want) {
				t.Errorf("%s: want %q in\n%s", name, c.want, got)
			}
		})
	}
}
