package doctor

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// oldCluster simulates three members without the debug routes. Node 2 is on another machine, and
// node 3 hangs.
type oldCluster struct{ keyed sync.Map }

func (c *oldCluster) RoundTrip(r *http.Request) (*http.Response, error) {
	w, id, keyed := httptest.NewRecorder(), r.URL.Port(), r.Header.Get("Authorization") != ""
	if keyed {
		c.keyed.Store(id, true)
	}
	switch {
	case id == "3":
		<-r.Context().Done()
		return nil, context.Cause(r.Context())
	case r.URL.Path == "/health":
		fmt.Fprintf(w, `{"status":"ok","node_id":%s,"role":"follower","leader":1}`, id)
	case !keyed:
		w.WriteHeader(http.StatusUnauthorized)
	case r.URL.Path == "/cluster/status":
		fmt.Fprintf(w, `{"node_id":1,"cluster_id":"c","leader":1,"root":"%064d","members":[{"node_id":1,"http_addr":"127.0.0.1:1"},
			{"node_id":2,"http_addr":"far.invalid:2"},{"node_id":3,"http_addr":"127.0.0.1:3"}]}`, 0)
	case strings.HasPrefix(r.URL.Path, "/metrics"):
		fmt.Fprint(w, "# HELP\nscribe_node_disk_free_bytes 1.5e+09\n")
	default:
		w.WriteHeader(http.StatusNotFound)
	}
	return w.Result(), nil
}

// TestAskWithholdsKey checks that members that cannot relay requests leave the others with their
// public health, which is only a notice.
func TestAskWithholdsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &oldCluster{}
		o := Options{Timeout: time.Second, CanSendKey: func(url string) bool { return url == "http://localhost:1" },
			Client: client.Options{Key: "scribe_" + strings.Repeat("a", 52), KeyInClear: true, HTTPClient: &http.Client{Transport: c}}}
		f := Facts{Nodes: Ask(t.Context(), []string{"http://localhost:1"}, o)}
		report := Diagnose(f)
		last := report.Findings[len(report.Findings)-1]
		if report.Answered != 2 || last.Urgency != Notice || len(last.Evidence) != 1 || !strings.Contains(last.Evidence[0], "far.invalid:2") {
			t.Errorf("%+v", report)
		}
		if contents, err := Pack(t.Context(), io.Discard, f, o); err != nil || !strings.Contains(contents.Missing[1], withheldText) {
			t.Errorf("%+v, %v", contents, err)
		}
		c.keyed.Range(func(id, _ any) bool {
			if id != "1" {
				t.Errorf("the key went to node %s", id)
			}
			return true
		})
	})
}

func TestAskAndPack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := &oldCluster{}, time.Now()
		o := Options{Timeout: 5 * time.Second, Client: client.Options{Key: "scribe_" + strings.Repeat("a", 52), HTTPClient: &http.Client{Transport: c}}}
		o.CanSendKey = func(string) bool { return true }
		f := Facts{Nodes: Ask(t.Context(), []string{"http://127.0.0.1:3", "http://localhost:1"}, o)}
		if took := time.Since(began); took != o.Timeout || f.Nodes[1].FreeBytes != 1.5e9 {
			t.Errorf("after %s: %+v", took, f.Nodes)
		}
		contents, err := Pack(t.Context(), io.Discard, f, o)
		if err != nil || contents.Nodes != 2 || len(contents.Missing) != 3 {
			t.Fatalf("%+v, %v", contents, err)
		}
		for i, want := range []string{"no such route", "was not sent", "no response within 5s"} {
			if !strings.Contains(contents.Missing[i], want) {
				t.Errorf("%q lacks %q", contents.Missing[i], want)
			}
		}
		if _, sent := c.keyed.Load("2"); sent {
			t.Error("the key went to another machine without TLS")
		}
	})
}
