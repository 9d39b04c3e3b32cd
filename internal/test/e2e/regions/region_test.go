package regions

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestResponsesNameTheirRegion(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
	w.SetLinksOf("us", e2e.WanLink(80*time.Millisecond))
	eu, us := w.Regions["eu"][0], w.Regions["us"][0]
	var health struct{ Region string }
	if err := us.GetJSON("/health", &health); err != nil || health.Region != "us" {
		t.Errorf("/health names the region %q: %v", health.Region, err)
	}
	far, before := w.Links.ProxyHTTP(eu, us), w.BytesSent("eu", "us")
	for _, path := range []string{"/livez", "/v1/kv/missing?consistency=stale", "/v1/no/such/route"} {
		began := time.Now()
		resp, err := e2e.QuickClient.Get("http://" + far + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Header.Get("X-Scribe-Region"); got != "us" {
			t.Errorf("%s: X-Scribe-Region is %q", path, got)
		}
		if got := resp.Header.Get("X-Scribe-Role"); got != "" {
			t.Errorf("%s: X-Scribe-Role is %q, although clients must route by region", path, got)
		}
		if took := time.Since(began); took < 80*time.Millisecond {
			t.Errorf("a link with an 80 ms round trip took %v", took)
		}
	}
	if w.BytesSent("eu", "us") == before {
		t.Error("the link carried no bytes")
	}
}
