package httpserver

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

func TestDisconnectCancelsPost(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		for _, stays := range []time.Duration{0, disconnectDelay / 2, 2 * disconnectDelay} {
			c := p.dialAndUse()
			_, _ = io.WriteString(c, head("POST "+p.path+"?5s"))
			time.Sleep(stays)
			c.Close()
			time.Sleep(disconnectDelay)
			synctest.Wait()
			if !p.slots.isEmpty() {
				p.Fatalf("the handler still runs for a client that left after %v", stays)
			}
		}
	})
}

// The watcher reads the first byte of a pipelined request, which must not be lost or cancel anything.
func TestRequestSentDuringSlowPost(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		c, began := p.pipes.Dial(), time.Now()
		_, _ = io.WriteString(c, head("POST "+p.path+"?5s"))
		go io.WriteString(c, head("GET "+p.path))
		if got := readStatus(c); got != "200" || time.Since(began) != 5*time.Second {
			p.Errorf("the slow request: %s after %v", got, time.Since(began))
		}
		if got := readStatus(c); got != "200" {
			p.Errorf("the next request: %s", got)
		}
		if p.path != "/general" && testutil.ToFloat64(p.handedOver) != 0 {
			p.Error("the connection has left the fast path")
		}
	})
}

func TestIdleTimeoutAppliesAfterSlowPost(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		c := p.dialAndUse()
		_, _ = io.WriteString(c, head("POST "+p.path+"?200ms"))
		if got := readStatus(c); got != "200" {
			p.Fatal(got)
		}
		time.Sleep(59 * time.Second)
		if p.slots.isEmpty() {
			p.Fatal("the connection was closed early")
		}
		time.Sleep(5 * time.Second)
		if !p.slots.isEmpty() {
			p.Error("the idle connection stays open")
		}
	})
}

// onWatchedPaths is like onBothPaths, with a handler that asks for a watch after a second.
func onWatchedPaths(t *testing.T, test func(p fixture)) {
	onBothPaths(t, func(p fixture) {
		sleep := p.handler
		p.handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // as the API does for net/http
			time.Sleep(time.Second)
			WatchClient(w, r)
			sleep.ServeHTTP(w, r)
		})
		test(p)
	})
}

func TestDisconnectCancelsWatchedGet(t *testing.T) {
	onWatchedPaths(t, func(p fixture) {
		for _, pipelined := range []int{0, 1, 200} {
			c := p.pipes.Dial()
			_, _ = io.WriteString(c, head("GET "+p.path+"?1h"))
			_, _ = io.WriteString(c, strings.Repeat(head("GET "+p.path), pipelined))
			time.Sleep(time.Minute) // longer than the deadline for receiving a request
			c.Close()
			synctest.Wait()
			if !p.slots.isEmpty() {
				p.Fatalf("the handler still runs for a client that left after %d more requests", pipelined)
			}
		}
	})
}

func TestWatchKeepsPipelinedRequestsWithinItsLimit(t *testing.T) {
	onWatchedPaths(t, func(p fixture) {
		c, next := p.pipes.Dial(), head("GET "+p.path, "Padding: "+strings.Repeat("x", 1000))
		count := 2 * maxReadAhead / len(next)
		_, _ = io.WriteString(c, head("GET "+p.path+"?5s"))
		var isSent atomic.Bool
		go func() {
			_, _ = io.WriteString(c, strings.Repeat(next, count))
			isSent.Store(true)
		}()

		time.Sleep(4 * time.Second)
		if isSent.Load() {
			p.Error("the watch has buffered more than its limit")
		}
		for i := range 1 + count {
			if got := readStatus(c); got != "200" {
				p.Fatalf("request %d: %s", i, got)
			}
		}
	})
}

// The watcher's pending read must leave a real TLS connection usable.
func TestWatchedTLSConnection(t *testing.T) {
	issuer := httptest.NewTLSServer(nil)
	defer issuer.Close()
	canceled := make(chan struct{})
	s := newServer(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			time.Sleep(2 * disconnectDelay)
			return
		}
		<-r.Context().Done()
		close(canceled)
	}, Options{TLS: &tls.Config{Certificates: issuer.TLS.Certificates}})
	defer s.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go s.Serve(l)

	c, err := tls.Dial("tcp", l.Addr().String(), issuer.Client().Transport.(*http.Transport).TLSClientConfig)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		_, _ = io.WriteString(c, head("POST /slow"))
		if got := readStatus(c); got != "200" {
			t.Fatal(got)
		}
	}
	_, _ = io.WriteString(c, head("POST /endless"))
	c.Close()
	<-canceled
	if testutil.ToFloat64(s.handedOver) != 0 {
		t.Error("the connection has left the fast path")
	}
}
