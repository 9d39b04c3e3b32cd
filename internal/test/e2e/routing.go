package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A remoteClient has its own simulated link to each node of a multi-region cluster.
type remoteClient struct {
	*client.Client
	w         *MultiRegion
	location  *Peer // the client's end of the links; not a real node
	Endpoints []string
	transport http.Transport
	served    atomic.Value // the region that served the last key
}

func (w *MultiRegion) NewRemoteClient(o client.Options) *remoteClient {
	v := &remoteClient{w: w, location: &Peer{ID: 1000}}
	for _, p := range w.Nodes {
		v.Endpoints = append(v.Endpoints, "http://"+w.Links.ProxyHTTP(v.location, p))
	}
	o.HTTPClient = &http.Client{Transport: v}
	var err error
	if v.Client, err = client.New(v.Endpoints, o); err != nil {
		w.T.Fatal(err)
	}
	w.T.Cleanup(v.transport.CloseIdleConnections)
	return v
}

func (v *remoteClient) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := v.transport.RoundTrip(r)
	if err == nil && resp.StatusCode/100 == 2 && strings.HasPrefix(r.URL.Path, "/v1/kv/") {
		v.served.Store(resp.Header.Get("X-Scribe-Region"))
	}
	return resp, err
}

func (v *remoteClient) SetLink(region string, line Condition) {
	v.w.Links.SetBetween([]*Peer{v.location}, v.w.Regions[region], line)
}

func (v *remoteClient) Write() error {
	_, err := v.Put(v.w.T.Context(), "visit", []byte("v"), client.PutOptions{})
	return err
}

// StaleRead returns a function that performs a stale read with the given bound.
func (v *remoteClient) StaleRead(bound time.Duration) func() error {
	return func() error {
		_, err := v.Get(v.w.T.Context(), "visit", client.GetOptions{Consistency: client.Consistency{Stale: true, MaxStaleness: bound}})
		return err
	}
}

// AwaitServedBy repeats a request until region serves it, and returns the elapsed time.
func (v *remoteClient) AwaitServedBy(region string, request func() error) time.Duration {
	v.w.T.Helper()
	began := time.Now()
	Eventually(v.w.T, func() string {
		if err := request(); err != nil || v.served.Load() != region {
			return fmt.Sprintf("served in %v, want %s: %v", v.served.Load(), region, err)
		}
		return ""
	})
	return time.Since(began)
}
