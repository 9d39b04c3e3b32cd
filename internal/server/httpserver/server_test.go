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

	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

// ask sends a GET, and returns the status of the answer, with "close" behind it if it is the last one, or else "closed".
func ask(c net.Conn, target string) string {
	_, _ = io.WriteString(c, head("GET "+target))
	return answerOn(c)
}

func answerOn(c net.Conn) string {
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	switch {
	case err != nil:
		return "closed"
	case r.Close:
		return fmt.Sprint(r.StatusCode, " close")
	}
	return fmt.Sprint(r.StatusCode)
}

// port is a server with eight seats, whose handler takes as long as the query says.
type port struct {
	*testing.T
	*Server
	pipes *servertest.Pipes
	path  string
}

// eachWay runs a test in a bubble, with requests that the loop serves and with those that net/http does.
func eachWay(t *testing.T, test func(p port)) {
	for _, path := range []string{"/loop", "/general"} {
		t.Run(path[1:], func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(func(w http.ResponseWriter, r *http.Request) {
					takes, _ := time.ParseDuration(r.URL.RawQuery)
					pause(r.Context(), takes)
					_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Second))
				}, Options{MaxConns: 8})
				test(port{t, s, servertest.Serve(t, s), path})
			})
		})
	}
}

func (p port) want(c net.Conn, answer string) net.Conn {
	p.Helper()
	if got := ask(c, p.path); got != answer {
		p.Fatalf("the answer is %q, want %q", got, answer)
	}
	synctest.Wait()
	return c
}

func (p port) used() net.Conn { p.Helper(); return p.want(p.pipes.Dial(), "200") }

// busy begins a request of five seconds.
func (p port) busy() <-chan string {
	answer := make(chan string, 1)
	go func() { answer <- ask(p.pipes.Dial(), p.path+"?5s") }()
	synctest.Wait()
	return answer
}

func TestLongestIdleGoesFirst(t *testing.T) {
	eachWay(t, func(p port) {
		var pool []net.Conn
		for range 8 {
			pool = append(pool, p.used())
		}
		p.want(pool[0], "200")
		p.used()
		p.want(pool[1], "closed")
		for _, c := range append(pool[2:], pool[0]) {
			p.want(c, "200")
		}
	})
}

func TestFloodOfSilentConnectionsSparesClients(t *testing.T) {
	eachWay(t, func(p port) {
		client := p.used()
		for range 100 {
			p.pipes.Dial()
			synctest.Wait()
			if s := p.seats; s.count(&s.lobby, &s.silent, &s.idle, &s.busy) > 10 {
				p.Fatal("more connections are open than seats and lobby have room for")
			}
		}
		p.want(client, "200")
		p.used()
	})
}

func TestRefusedWhileAllAreBusy(t *testing.T) {
	eachWay(t, func(p port) {
		var answers []<-chan string
		for range 8 {
			answers = append(answers, p.busy())
		}
		began, mute := time.Now(), p.pipes.Dial()
		if p.want(p.pipes.Dial(), "503 close"); time.Since(began) > time.Second {
			p.Errorf("refused after %v", time.Since(began))
		}
		time.Sleep(2 * refusalTime)
		p.want(mute, "closed")
		for _, a := range answers {
			if got := <-a; got != "200" {
				p.Errorf("a request that was under way: %s", got)
			}
		}
		synctest.Wait()
		p.used()
	})
}

func TestSeatsFor(t *testing.T) {
	for descriptors := 2; descriptors < 3000; descriptors++ {
		if seats := SeatsFor(descriptors); seats+seats/8+1 > descriptors || seats < descriptors*8/9-9 {
			t.Fatalf("%d seats for %d descriptors", seats, descriptors)
		}
	}
}

func TestDrainAndShutdown(t *testing.T) {
	eachWay(t, func(p port) {
		asks, stays, slow := p.used(), p.used(), p.busy()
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
			p.Errorf("the shutdown: %v; the request under way: %s", err, got)
		}
	})
}

// TestDeadlinesHoldForEachRequest: a connection in use outlives all timeouts, and then each of them still ends it.
func TestDeadlinesHoldForEachRequest(t *testing.T) {
	eachWay(t, func(p port) {
		for then, limit := range map[string]time.Duration{"": time.Minute, "GET /half": 10 * time.Second, head("GET " + p.path): time.Second} {
			c := p.used()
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
			if time.Sleep(limit - time.Millisecond); p.seats.empty() {
				p.Errorf("after %q the connection is closed before %v", then, limit)
			}
			if time.Sleep(limit / 20); !p.seats.empty() {
				p.Fatalf("after %q the connection is open beyond %v", then, limit)
			}
		}
	})
}

// TestProtocols: both versions with and without TLS, which the handler knows of before and after a handover.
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
		if err := s.Shutdown(t.Context()); err != nil || !s.seats.empty() {
			t.Errorf("%s: the shutdown leaves a connection: %v", want, err)
		}
	}
}
