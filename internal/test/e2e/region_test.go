package e2e

import (
	"testing"
	"time"
)

func TestResponsesNameTheirRegion(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, nil, site{"eu", 1}, site{"us", 1})
	w.setLinksOf("us", wanLink(80*time.Millisecond))
	eu, us := w.regions["eu"][0], w.regions["us"][0]
	var health struct{ Region string }
	if err := us.getJSON("/health", &health); err != nil || health.Region != "us" {
		t.Errorf("/health names the region %q: %v", health.Region, err)
	}
	far, before := w.links.proxyHTTP(eu, us), w.bytesSent("eu", "us")
	for _, path := range []string{"/livez", "/v1/kv/missing?consistency=stale", "/v1/no/such/route"} {
		began := time.Now()
		resp, err := quickClient.Get("http://" + far + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if got := resp.Header.Get("X-Scribe-Region"); got != "us" {
			t.Errorf("%s: X-Scribe-Region is %q", path, got)
		}
		if took := time.Since(began); took < 80*time.Millisecond {
			t.Errorf("a link with an 80 ms round trip took %v", took)
		}
	}
	if w.bytesSent("eu", "us") == before {
		t.Error("the link carried no bytes")
	}
}
