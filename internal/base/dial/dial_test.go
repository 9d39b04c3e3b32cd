package dial

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A fakeResolver answers every lookup with ips, after delay.
type fakeResolver struct {
	delay   time.Duration
	ips     []string
	lookups atomic.Int32
}

func (r *fakeResolver) resolve(ctx context.Context, _ string) (found []net.IPAddr, _ error) {
	r.lookups.Add(1)
	select {
	case <-time.After(r.delay):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	for _, ip := range r.ips {
		found = append(found, net.IPAddr{IP: net.ParseIP(ip)})
	}
	return found, nil
}

// serve returns the address of a server on 127.0.0.1, under a name.
func serve(t *testing.T) string {
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	return "node.test:" + port
}

func TestSlowLookupUsesUpNoTimeout(t *testing.T) {
	t.Parallel()
	r := &fakeResolver{delay: 1500 * time.Millisecond, ips: []string{"127.0.0.1"}}
	names := &nameTable{resolve: r.resolve}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		return Dialer{Timeout: time.Second}.dialWith(ctx, names, network, addr)
	}}
	ctx, cancel := WithTimeout(t.Context(), time.Second)
	defer cancel()
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+serve(t), nil)
	resp, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
}

func TestPreviousAddressesStandInForSlowLookup(t *testing.T) {
	t.Parallel()
	addr, r := serve(t), &fakeResolver{ips: []string{"::1"}}
	names := &nameTable{resolve: r.resolve}
	dial := func(limit time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		conn, err := Dialer{}.dialWith(ctx, names, "tcp4", addr)
		if err == nil {
			conn.Close()
		}
		return err
	}
	if dial(time.Minute) == nil {
		t.Fatal("connected to an unusable address")
	}
	r.delay, r.ips = 2*slowLookup, []string{"::1", "127.0.0.1"}
	if err := dial(time.Minute); err != nil {
		t.Fatalf("after the name has moved: %v", err)
	}
	r.delay, r.ips = 0, nil
	if op, ok := errors.AsType[*net.OpError](dial(time.Minute)); !ok || op.Op != "dial" || names.names["node.test"].ips != nil {
		t.Fatalf("after the name was withdrawn: %v", op)
	}
	r.ips = []string{"127.0.0.1"}
	if err := dial(time.Minute); err != nil {
		t.Fatal(err)
	}
	r.delay = 10 * time.Second
	if err := dial(5 * time.Second); err != nil {
		t.Fatalf("with a dead name server: %v", err)
	}
}

func TestLookupOutlastsItsCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &fakeResolver{delay: 10 * time.Second, ips: []string{"127.0.0.1"}}
		names := &nameTable{resolve: r.resolve}
		for range 3 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, err := names.startLookup(ctx, "a").wait(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v", err)
			}
			cancel()
		}
		if _, err := names.startLookup(t.Context(), "a").wait(t.Context()); err != nil || r.lookups.Load() != 1 {
			t.Errorf("%d lookups: %v", r.lookups.Load(), err)
		}
		time.Sleep(maxAddressAge + time.Second)
		r.delay = time.Hour
		began, l := time.Now(), names.startLookup(t.Context(), "a")
		if _, err := l.wait(t.Context()); err == nil || l.previous != nil || time.Since(began) != LookupTimeout {
			t.Errorf("after %v, with the previous addresses %v: %v", time.Since(began), l.previous, err)
		}
	})
}

func TestTimeoutExcludesOnlyLookups(t *testing.T) {
	for lookup, want := range map[time.Duration]time.Duration{0: time.Second, 5 * time.Second: 6 * time.Second, time.Hour: time.Second + 2*LookupTimeout} {
		synctest.Test(t, func(t *testing.T) {
			began, cause := time.Now(), errors.New("too slow")
			outer, cancel := WithTimeoutCause(t.Context(), time.Second, cause)
			defer cancel()
			inner, cancel := WithTimeout(outer, time.Minute)
			defer cancel()
			derived, cancel := context.WithCancel(inner)
			defer cancel()
			defer time.AfterFunc(lookup, PauseTimeouts(derived)).Stop()
			<-derived.Done()
			if time.Since(began) != want || derived.Err() != context.DeadlineExceeded || context.Cause(derived) != cause {
				t.Errorf("lookup of %v: ended after %v with %v (%v)", lookup, time.Since(began), derived.Err(), context.Cause(derived))
			}
		})
	}
}

func TestCancelledTimeout(t *testing.T) {
	parent, cancelParent := context.WithCancel(t.Context())
	ctx, cancel := WithTimeout(parent, time.Hour)
	defer cancel()
	cancelParent()
	if ctx.Err() != context.Canceled {
		t.Errorf("got %v", ctx.Err())
	}
	<-ctx.Done()
}
