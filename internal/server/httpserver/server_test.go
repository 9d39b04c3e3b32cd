package httpserver

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

// sendGet sends a GET and returns the response status, followed by "close" for the connection's
// last response. It returns "closed" if there is no response.
func sendGet(c net.Conn, target string) string {
	_, _ = io.WriteString(c, head("GET "+target))
	return readStatus(c)
}

func readStatus(c net.Conn) string {
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	switch {
	case err != nil:
		return "closed"
	case r.Close:
		return fmt.Sprint(r.StatusCode, " close")
	}
	return fmt.Sprint(r.StatusCode)
}

// fixture is a server with eight slots whose handler sleeps for the duration in the query.
type fixture struct {
	*testing.T
	*Server
	pipes *servertest.Pipes
	path  string
}

// onBothPaths runs test in a synctest bubble, once on the fast path and once on net/http.
func onBothPaths(t *testing.T, test func(p fixture)) {
	for _, path := range []string{"/loop", "/general"} {
		t.Run(path[1:], func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(func(w http.ResponseWriter, r *http.Request) {
					takes, _ := time.ParseDuration(r.URL.RawQuery)
					_ = backoff.Sleep(r.Context(), takes)
					_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Second))
				}, Options{MaxConns: 8})
				test(fixture{t, s, servertest.Serve(t, s), path})
			})
		})
	}
}

func (p fixture) want(c net.Conn, response string) net.Conn {
	p.Helper()
	if got := sendGet(c, p.path); got != response {
		p.Fatalf("response is %q, want %q", got, response)
	}
	synctest.Wait()
	return c
}

func (p fixture) dialAndUse() net.Conn { p.Helper(); return p.want(p.pipes.Dial(), "200") }

// startSlowRequest starts a request that takes five seconds.
func (p fixture) startSlowRequest() <-chan string {
	response := make(chan string, 1)
	go func() { response <- sendGet(p.pipes.Dial(), p.path+"?5s") }()
	synctest.Wait()
	return response
}

func TestLongestIdleIsEvictedFirst(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		var pool []net.Conn
		for range 8 {
			pool = append(pool, p.dialAndUse())
		}
		p.want(pool[0], "200")
		p.dialAndUse()
		p.want(pool[1], "closed")
		for _, c := range append(pool[2:], pool[0]) {
			p.want(c, "200")
		}
	})
}

func TestFloodOfSilentConnectionsSparesClients(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		client := p.dialAndUse()
		for range 100 {
			p.pipes.Dial()
			synctest.Wait()
			if s := p.slots; s.countConns(&s.waiting, &s.silent, &s.idle, &s.busy) > 10 {
				p.Fatal("open connections exceed the slots plus the waiting queue")
			}
		}
		p.want(client, "200")
		p.dialAndUse()
	})
}

func TestRejectsWhileAllSlotsAreBusy(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		var responses []<-chan string
		for range 8 {
			responses = append(responses, p.startSlowRequest())
		}
		began, mute := time.Now(), p.pipes.Dial()
		if p.want(p.pipes.Dial(), "503 close"); time.Since(began) > time.Second {
			p.Errorf("rejected after %v", time.Since(began))
		}
		time.Sleep(2 * rejectionTimeout)
		p.want(mute, "closed")
		for _, a := range responses {
			if got := <-a; got != "200" {
				p.Errorf("in-flight request: %s", got)
			}
		}
		synctest.Wait()
		p.dialAndUse()
	})
}

func TestMaxConnsFor(t *testing.T) {
	for descriptors := 2; descriptors < 3000; descriptors++ {
		if seats := MaxConnsFor(descriptors); seats+seats/8+1 > descriptors || seats < descriptors*8/9-9 {
			t.Fatalf("%d slots for %d descriptors", seats, descriptors)
		}
	}
}

func TestDrainAndShutdown(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		asks, stays, slow := p.dialAndUse(), p.dialAndUse(), p.startSlowRequest()
		p.Drain()
		time.Sleep(time.Second)
		p.want(asks, "200 close")
		p.want(p.pipes.Dial(), "200 close")
		late, down := p.pipes.Dial(), make(chan error)
		go func() { down <- p.Shutdown(context.Background()) }()
		synctest.Wait()
		if p.pipes.Dial() != nil {
			p.Error("the port is open")
		}
		p.want(late, "200 close")
		p.want(stays, "closed")
		if err, got := <-down, <-slow; err != nil || got[:3] != "200" {
			p.Errorf("shutdown: %v; in-flight request: %s", err, got)
		}
	})
}

// TestDeadlinesHoldForEachRequest checks that an active connection outlives all timeouts, and that
// each timeout still applies afterwards.
func TestDeadlinesHoldForEachRequest(t *testing.T) {
	onBothPaths(t, func(p fixture) {
		for then, limit := range map[string]time.Duration{"": time.Minute, "GET /half": 10 * time.Second, head("GET " + p.path): time.Second} {
			c := p.dialAndUse()
			for range 3 {
				time.Sleep(59 * time.Second)
				p.want(c, "200")
			}
			if then != "" {
				_, _ = io.WriteString(c, then)
			}
			if limit > time.Second {
				go io.Copy(io.Discard, c)
			}
			if time.Sleep(limit - time.Millisecond); p.slots.isEmpty() {
				p.Errorf("after %q the connection is closed before %v", then, limit)
			}
			if time.Sleep(limit / 20); !p.slots.isEmpty() {
				p.Fatalf("after %q the connection is open beyond %v", then, limit)
			}
		}
	})
}

// TestProtocols checks HTTP/1.1 and HTTP/2 with and without TLS, and that the handler sees the TLS
// state before and after a handover.
func TestProtocols(t *testing.T) {
	issuer := httptest.NewTLSServer(nil)
	defer issuer.Close()
	for want, speak := range map[string]func(*http.Protocols, bool){
		"http: HTTP/1.1": (*http.Protocols).SetHTTP1, "https: HTTP/1.1": (*http.Protocols).SetHTTP1,
		"http: HTTP/2.0": (*http.Protocols).SetUnencryptedHTTP2, "https: HTTP/2.0": (*http.Protocols).SetHTTP2,
	} {
		scheme, opt := want[:len(want)-9], Options{}
		if scheme == "https:" {
			opt.TLS = &tls.Config{Certificates: issuer.TLS.Certificates, NextProtos: []string{"h2", "http/1.1"}}
		}
		s := newServer(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Via", map[bool]string{true: "http: ", false: "https: "}[r.TLS == nil]+r.Proto)
		}, opt)
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go s.Serve(l)
		trusting, _ := issuer.Client().Transport.(*http.Transport)
		client := &http.Transport{TLSClientConfig: trusting.TLSClientConfig.Clone(), Protocols: new(http.Protocols)}
		speak(client.Protocols, true)
		for _, path := range []string{"/loop", "/general", "/loop"} {
			r, err := (&http.Client{Transport: client}).Get(scheme + "//" + l.Addr().String() + path)
			if err != nil || r.Header.Get("Via") != want {
				t.Fatalf("%s %s: %v, %v", want, path, r, err)
			}
			r.Body.Close()
		}
		if err := s.Shutdown(t.Context()); err != nil || !s.slots.isEmpty() {
			t.Errorf("%s: the shutdown leaves a connection: %v", want, err)
		}
	}
}
