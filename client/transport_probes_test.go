package client

import (
	"context"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// countingHosts counts the requests to slowHosts that are in flight, and those that were cancelled. Over
// HTTP/1.1, each of the latter loses its connection.
type countingHosts struct {
	region              string
	inFlight, cancelled atomic.Int32
}

func (h *countingHosts) RoundTrip(r *http.Request) (*http.Response, error) {
	h.inFlight.Add(1)
	defer h.inFlight.Add(-1)
	resp, err := slowHosts{}.RoundTrip(r)
	if err != nil {
		h.cancelled.Add(1)
		return nil, err
	}
	resp.Header.Set("X-Scribe-Region", h.region)
	return resp, nil
}

func TestSlowResponsesKeepTheirConnections(t *testing.T) {
	for _, region := range []string{"", "eu"} {
		synctest.Test(t, func(t *testing.T) {
			hosts := &countingHosts{region: region}
			c := newTestClient(t, []string{"http://busy", "http://busy1", "http://busy2"}, Options{HTTPClient: &http.Client{Transport: hosts}})
			for range 20 {
				ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
				_, err := c.Put(ctx, "a", nil, PutOptions{})
				cancel()
				if err != nil {
					t.Fatal(err)
				}
			}
			if n := hosts.cancelled.Load(); n != 0 {
				t.Errorf("region %q: %d requests were cancelled", region, n)
			}
		})
	}
}

func TestLostProbeEnds(t *testing.T) {
	for name, end := range map[string]func(*Client){
		"Close":       func(c *Client) { _ = c.Close() },
		"its timeout": func(*Client) { time.Sleep(probeTimeout) },
	} {
		synctest.Test(t, func(t *testing.T) {
			hosts := &countingHosts{}
			c := newTestClient(t, []string{"http://stopped", "http://well"}, Options{HTTPClient: &http.Client{Transport: hosts}})
			if err := c.Ping(t.Context()); err != nil || hosts.inFlight.Load() != 1 {
				t.Fatalf("%v, with %d requests in flight", err, hosts.inFlight.Load())
			}
			end(c)
			if n := hosts.inFlight.Load(); n != 0 {
				t.Errorf("%d requests are in flight after %s", n, name)
			}
		})
	}
}

// A call that waits for a probe must not take the end of that probe for a verdict.
func TestHangIsDetectedAfterProbesAreStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := among(t, "stopped well"), time.Now()
		time.AfterFunc(1500*time.Millisecond, c.CloseIdleConnections)
		if err := c.Ping(t.Context()); err != nil || time.Since(began) != 2*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestRunningProbesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := &countingHosts{}
		c := newTestClient(t, []string{"http://stopped"}, Options{HTTPClient: &http.Client{Transport: hosts}})
		for i := range int32(maxRunningProbes + 2) {
			err := c.probeLastResort(t.Context(), "http://stopped", time.Millisecond)
			if n := hosts.inFlight.Load(); err == nil || n != min(i+1, maxRunningProbes) {
				t.Errorf("probe %d: %v, with %d requests in flight", i, err, n)
			}
		}
	})
}

// A probe that was lost in an outage must not keep a later call from moving to the endpoint that is back.
func TestLostProbeIsNotShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hung atomic.Value
		c := stubTransport(func(r *http.Request) (int, string, error) {
			if r.URL.Host == hung.Load() {
				<-r.Context().Done()
				return 0, "", r.Context().Err()
			}
			return http.StatusOK, receiptJSON, nil
		}).client(t, "http://a", "http://b")
		for _, host := range []string{"a", "b"} {
			hung.Store(host)
			began := time.Now()
			if err := c.Ping(t.Context()); err != nil || time.Since(began) != 2*time.Second {
				t.Errorf("while %s hangs: %v after %v", host, err, time.Since(began))
			}
		}
	})
}
