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

// visitor is a client with a line of its own to each node of a world.
type visitor struct {
	*client.Client
	w         *world
	place     *peer // the end of its lines; no node
	endpoints []string
	transport http.Transport
	served    atomic.Value // the region that has last served a key
}

func (w *world) visitor(o client.Options) *visitor {
	v := &visitor{w: w, place: &peer{id: 1000}}
	for _, p := range w.nodes {
		v.endpoints = append(v.endpoints, "http://"+w.links.beside(v.place, p))
	}
	o.HTTPClient = &http.Client{Transport: v}
	var err error
	if v.Client, err = client.New(v.endpoints, o); err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(v.transport.CloseIdleConnections)
	return v
}

func (v *visitor) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := v.transport.RoundTrip(r)
	if err == nil && resp.StatusCode/100 == 2 && strings.HasPrefix(r.URL.Path, "/v1/kv/") {
		v.served.Store(resp.Header.Get("X-Scribe-Region"))
	}
	return resp, err
}

func (v *visitor) line(region string, line condition) {
	v.w.links.between([]*peer{v.place}, v.w.regions[region], line)
}

func (v *visitor) write() error {
	_, err := v.Put(v.w.t.Context(), "visit", []byte("v"), client.PutOptions{})
	return err
}

// reads returns a stale read with that bound.
func (v *visitor) reads(bound time.Duration) func() error {
	return func() error {
		_, err := v.Get(v.w.t.Context(), "visit", client.GetOptions{Consistency: client.Consistency{Stale: true, MaxStaleness: bound}})
		return err
	}
}

// reaches repeats a request until a region serves it, and returns how long that took.
func (v *visitor) reaches(region string, request func() error) time.Duration {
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
	w := formWorld(t, nil, site{"eu", 1}, site{"us", 1})
	eu, us := w.regions["eu"][0], w.regions["us"][0]
	protect(t, peersOf(w.nodes)...)
	w.awaitAgreement(w.nodes...)
	w.around("us", ocean(80*time.Millisecond))

	// Plain HTTP. The leader answers its own write before the replica can have it.
	us.put("visit", "through us")
	if got := string(eu.get("/v1/kv/visit").want(200).body); got != "through us" {
		t.Errorf("the leader has %q", got)
	}
	eu.put("visit", "through eu")
	if got := string(us.get("/v1/kv/visit").want(200).body); got != "through eu" {
		t.Errorf("a linearizable read at the replica gives %q", got)
	}

	v := w.visitor(client.Options{Key: *eu.key.Load()})
	v.line("eu", ocean(80*time.Millisecond))
	v.reaches("us", v.reads(0))
	v.reaches("eu", v.write)
	v.line("us", condition{stalled: true})
	v.reaches("eu", v.reads(0))
	v.line("us", condition{})
	v.reaches("us", v.reads(time.Minute))

	w.awaitAgreement(w.nodes...)
	w.around("us", condition{stalled: true})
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
	v.reaches("eu", v.reads(time.Second))
}
