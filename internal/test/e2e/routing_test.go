package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A remoteClient has its own simulated link to each node of a multi-region cluster.
type remoteClient struct {
	*client.Client
	w         *multiRegion
	location  *peer // the client's end of the links; not a real node
	endpoints []string
	transport http.Transport
	served    atomic.Value // the region that served the last key
}

func (w *multiRegion) newRemoteClient(o client.Options) *remoteClient {
	v := &remoteClient{w: w, location: &peer{id: 1000}}
	for _, p := range w.nodes {
		v.endpoints = append(v.endpoints, "http://"+w.links.proxyHTTP(v.location, p))
	}
	o.HTTPClient = &http.Client{Transport: v}
	var err error
	if v.Client, err = client.New(v.endpoints, o); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(v.transport.CloseIdleConnections)
	return v
}

func (v *remoteClient) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := v.transport.RoundTrip(r)
	if err == nil && resp.StatusCode/100 == 2 && strings.HasPrefix(r.URL.Path, "/v1/kv/") {
		v.served.Store(resp.Header.Get("X-Scribe-Region"))
	}
	return resp, err
}

func (v *remoteClient) setLink(region string, line condition) {
	v.w.links.setBetween([]*peer{v.location}, v.w.regions[region], line)
}

func (v *remoteClient) write() error {
	_, err := v.Put(v.w.t.Context(), "visit", []byte("v"), client.PutOptions{})
	return err
}

// staleRead returns a function that performs a stale read with the given bound.
func (v *remoteClient) staleRead(bound time.Duration) func() error {
	return func() error {
		_, err := v.Get(v.w.t.Context(), "visit", client.GetOptions{Consistency: client.Consistency{Stale: true, MaxStaleness: bound}})
		return err
	}
}

// awaitServedBy repeats a request until region serves it, and returns the elapsed time.
func (v *remoteClient) awaitServedBy(region string, request func() error) time.Duration {
	v.w.t.Helper()
	began := time.Now()
	eventually(v.w.t, func() string {
		if err := request(); err != nil || v.served.Load() != region {
			return fmt.Sprintf("served in %v, want %s: %v", v.served.Load(), region, err)
		}
		return ""
	})
	return time.Since(began)
}

func TestRouting(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, nil, site{"eu", 1}, site{"us", 1})
	eu, us := w.regions["eu"][0], w.regions["us"][0]
	protect(t, processesOf(w.nodes)...)
	w.awaitAgreement(w.nodes...)
	w.setLinksOf("us", wanLink(80*time.Millisecond))

	// Use plain HTTP. The leader acknowledges its own write before the replica can have it.
	us.put("visit", "through us")
	if got := string(eu.get("/v1/kv/visit").wantStatus(200).body); got != "through us" {
		t.Errorf("the leader has %q", got)
	}
	eu.put("visit", "through eu")
	if got := string(us.get("/v1/kv/visit").wantStatus(200).body); got != "through eu" {
		t.Errorf("a linearizable read at the replica gives %q", got)
	}

	v := w.newRemoteClient(client.Options{Key: *eu.key.Load()})
	v.setLink("eu", wanLink(80*time.Millisecond))
	v.awaitServedBy("us", v.staleRead(0))
	v.awaitServedBy("eu", v.write)
	v.setLink("us", condition{stalled: true})
	v.awaitServedBy("eu", v.staleRead(0))
	v.setLink("us", condition{})
	v.awaitServedBy("us", v.staleRead(time.Minute))

	w.awaitAgreement(w.nodes...)
	w.setLinksOf("us", condition{stalled: true})
	eu.put("visit", "only in eu")
	env := []string{"SCRIBE_ENDPOINT=" + strings.Join(v.endpoints, ","), "SCRIBE_KEY=" + *eu.key.Load()}
	for _, c := range []struct{ variable, flag, want string }{{"", "", "v"}, {"ap,eu", "", "only in eu"}, {"eu", "us", "v"}} {
		eventually(t, func() string {
			_, out, errs := run(t, append(env, "SCRIBE_PREFER_REGIONS="+c.variable), "scribe", "get", "visit", "--stale", "--prefer-regions="+c.flag)
			if strings.TrimSpace(out) != c.want {
				return fmt.Sprintf("%+v: %s%s", c, out, errs)
			}
			return ""
		})
	}
	v.awaitServedBy("eu", v.staleRead(time.Second))
}
