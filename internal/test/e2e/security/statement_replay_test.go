package security

import (
	"errors"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestEvidenceForAnEarlierEnd sends requests through a proxy that asks the node for an earlier end
// of the period, and returns that genuine evidence.
func TestEvidenceForAnEarlierEnd(t *testing.T) {
	t.Parallel()
	testEarlierEnd(t, client.EvidenceOptions{Prefix: "c/"})
	testEarlierEnd(t, client.EvidenceOptions{Prefix: "c/", Neighbors: true})
}

func testEarlierEnd(t *testing.T, options client.EvidenceOptions) {
	s := e2e.Start(t, e2e.Options{})
	s.Put("c/a", "one")
	node, err := url.Parse(s.URL(""))
	if err != nil {
		t.Fatal(err)
	}
	var end atomic.Pointer[time.Time]
	proxy := httptest.NewServer(&httputil.ReverseProxy{Transport: testkit.ProxyTransport{}, Rewrite: func(r *httputil.ProxyRequest) {
		if r.SetURL(node); r.In.URL.Path == "/v1/proof/evidence" && end.Load() != nil {
			r.Out.URL.RawQuery += "&as_of_time=" + end.Load().Format(time.RFC3339Nano)
		}
	}})
	defer proxy.Close()
	c, err := client.New([]string{proxy.URL}, client.Options{Verifiers: s.VerifierKeys(), UnprovenWrites: true})
	if err != nil {
		t.Fatal(err)
	}
	first, err := c.MakeEvidence(t.Context(), options)
	if err != nil {
		t.Fatal(err)
	}
	end.Store(&first.Claim.AsOfTime)
	if _, err := c.MakeEvidence(t.Context(), options); err != nil {
		t.Fatalf("a recent end that omits no write: %v", err)
	}
	wantStale := func(name string) {
		t.Helper()
		f, err := c.MakeEvidence(t.Context(), options)
		if _, isStale := errors.AsType[*client.StaleError](err); !isStale || !strings.Contains(err.Error(), "ends earlier than requested") {
			t.Errorf("%s: got %+v, %v", name, f, err)
		}
	}
	if options.Neighbors { // an extract has no bound
		end.Store(new(first.Claim.AsOfTime.Add(-time.Microsecond)))
		wantStale("an end before its bound")
	}

	end.Store(&first.Claim.AsOfTime)
	if _, err := c.Put(t.Context(), "c/b", []byte("two"), client.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	wantStale("an end before the client's write")
}
