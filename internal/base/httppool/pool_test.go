package httppool

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/scribe-ledger/scribe/internal/base/socket"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const okResponse = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok"

// A rig is a pool and a server whose responses the test writes itself.
type rig struct {
	*Pool
	t        *testing.T
	url      string
	dials    atomic.Int32
	accepted chan *peer
	// beforeDial, if set, runs at the start of each dial.
	beforeDial func(context.Context)
}

// A peer is the server's end of a connection.
type peer struct {
	net.Conn
	reader *bufio.Reader
}

func newRig(t *testing.T) *rig {
	if !socket.CanPoll {
		t.Skip("this system has no pool")
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &rig{t: t, url: "http://" + listener.Addr().String(), accepted: make(chan *peer, 8)}
	r.Pool = New(&http.Transport{DialContext: r.dial, MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Hour, TLSHandshakeTimeout: time.Hour})
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			r.accepted <- &peer{conn, bufio.NewReader(conn)}
		}
	}()
	t.Cleanup(func() { _ = listener.Close() })
	t.Cleanup(r.CloseIdleConnections)
	return r
}

func (r *rig) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	r.dials.Add(1)
	if r.beforeDial != nil {
		r.beforeDial(ctx)
	}
	return new(net.Dialer).DialContext(ctx, network, addr)
}

func (r *rig) accept() *peer {
	p := <-r.accepted
	r.t.Cleanup(func() { _ = p.Close() })
	return p
}

type result struct {
	body string
	err  error
}

// start sends a request, and delivers the body of its response.
func (r *rig) start(ctx context.Context, method string) <-chan result {
	done := make(chan result, 1)
	go func() {
		body, err := r.fetch(ctx, method)
		done <- result{string(body), err}
	}()
	return done
}

func (r *rig) fetch(ctx context.Context, method string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, r.url, nil)
	if err != nil {
		return nil, err
	}
	resp, err := r.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(resp.Body)
}

// respond reads a request, and then writes text.
func (r *rig) respond(p *peer, text string) {
	r.t.Helper()
	if _, err := http.ReadRequest(p.reader); err != nil {
		r.t.Fatal(err)
	}
	if _, err := io.WriteString(p, text); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) wantOK(done <-chan result) {
	r.t.Helper()
	if got := <-done; got.body != "ok" || got.err != nil {
		r.t.Fatalf("got %q, %v", got.body, got.err)
	}
}

// open makes one request on a new connection, which is then idle.
func (r *rig) open() *peer {
	r.t.Helper()
	done := r.start(r.t.Context(), http.MethodPut)
	p := r.accept()
	r.respond(p, okResponse)
	r.wantOK(done)
	return p
}

// awaitClose waits until the pool has closed its end of a connection.
func (p *peer) awaitClose() { _, _ = io.Copy(io.Discard, p.reader) }

// awaitInput waits until what the server has sent on the idle connection has arrived.
func (r *rig) awaitInput() {
	u, _ := url.Parse(r.url) // The rig built it.
	for !socket.HasInput(r.hostOf(u).idle[0].tcp.raw) {
		time.Sleep(time.Millisecond)
	}
}

func TestReuse(t *testing.T) {
	for name, tc := range map[string]struct {
		response string
		isReused bool
	}{
		"a length":            {okResponse, true},
		"chunks":              {"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\nA: b\r\n\r\n", true},
		"an interim response": {"HTTP/1.1 103 Early Hints\r\n\r\n" + okResponse, true},
		"a request to close":  {"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\nok", false},
		"HTTP/1.0":            {"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nok", false},
		"a second response":   {okResponse + okResponse, false},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			done := r.start(t.Context(), http.MethodPut)
			p := r.accept()
			r.respond(p, tc.response)
			r.wantOK(done)
			if !tc.isReused {
				p.awaitClose()
				r.open()
				return
			}
			done = r.start(t.Context(), http.MethodPut)
			r.respond(p, okResponse)
			r.wantOK(done)
		})
	}
}

func TestWriteAvoidsConnectionThatServerHasLeft(t *testing.T) {
	for name, leave := range map[string]func(*peer){
		"closed":    func(p *peer) { _ = p.Close() },
		"reset":     func(p *peer) { _ = errors.Join(p.Conn.(*net.TCPConn).SetLinger(0), p.Close()) },
		"timed out": func(p *peer) { _, _ = io.WriteString(p, "HTTP/1.1 408 Request Timeout\r\n\r\n") },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			leave(r.open())
			r.awaitInput()
			r.open()
		})
	}
}

func TestWaitingRequestAvoidsConnectionThatServerHasLeft(t *testing.T) {
	r := newRig(t)
	p := r.open()
	_ = p.Close()
	r.awaitInput()
	u, _ := url.Parse(r.url) // The rig built it.
	left, _ := r.hostOf(u).takeIdleOrDial(t.Context())
	r.beforeDial = func(ctx context.Context) {
		if r.dials.Load() == 2 {
			r.hostOf(u).release(left)
			<-ctx.Done()
		}
	}
	done := r.start(t.Context(), http.MethodPut)
	select {
	case got := <-done:
		t.Fatal(got.err)
	case p = <-r.accepted:
		defer p.Close()
	}
	r.respond(p, okResponse)
	r.wantOK(done)
}

func TestOnlyUnansweredReadOnReusedConnectionIsRepeated(t *testing.T) {
	for _, tc := range []struct {
		method, response     string
		isReused, isRepeated bool
	}{
		{http.MethodGet, "", true, true},
		{http.MethodGet, "", false, false},
		{http.MethodGet, "HTTP/1.1 2", true, false},
		{http.MethodPut, "", true, false},
		{http.MethodPost, "", true, false},
	} {
		r := newRig(t)
		var p *peer
		if tc.isReused {
			p = r.open()
		}
		done := r.start(t.Context(), tc.method)
		if !tc.isReused {
			p = r.accept()
		}
		r.respond(p, tc.response)
		_ = p.Close()
		if tc.isRepeated {
			r.respond(r.accept(), okResponse)
			r.wantOK(done)
		} else if err := (<-done).err; err == nil || errors.As(err, new(*IncompleteError)) || r.dials.Load() != 1 {
			t.Errorf("%+v: %v, after %d dials", tc, err, r.dials.Load())
		}
	}
}

// A brokenWriter reports that a write has failed halfway.
type brokenWriter struct{ net.Conn }

func (w brokenWriter) Write(b []byte) (int, error) {
	n, _ := w.Conn.Write(b) // The server needs a request to respond to.
	return n / 2, syscall.EPIPE
}

func TestPartlyWrittenRequest(t *testing.T) {
	for _, response := range []string{okResponse, ""} {
		r := newRig(t)
		p := r.open()
		u, _ := url.Parse(r.url) // The rig built it.
		idle := r.hostOf(u).idle[0]
		idle.stream = brokenWriter{idle.stream}
		done := r.start(t.Context(), http.MethodPut)
		r.respond(p, response)
		_ = p.Close()
		if response != "" {
			r.wantOK(done)
			continue
		}
		err := (<-done).err
		if incomplete, ok := errors.AsType[*IncompleteError](err); !ok || !incomplete.IsPartial || r.dials.Load() != 1 {
			t.Errorf("%v, after %d dials", err, r.dials.Load())
		}
	}
}

func TestCancellationClosesTheConnection(t *testing.T) {
	cause := errors.New("the caller has left")
	for _, response := range []string{"", "HTTP/1.1 200 OK\r\n", strings.TrimSuffix(okResponse, "k")} {
		r := newRig(t)
		ctx, cancel := context.WithCancelCause(t.Context())
		done := r.start(ctx, http.MethodGet)
		p := r.accept()
		r.respond(p, response)
		cancel(cause)
		if err := (<-done).err; !errors.Is(err, cause) {
			t.Errorf("after %q: %v", response, err)
		}
		p.awaitClose()
	}
}

func TestDialOutlivesItsRequest(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(t.Context())
	proceed := make(chan struct{})
	r.beforeDial = func(dialCtx context.Context) {
		if r.dials.Load() == 1 {
			cancel()
			<-proceed
		} else { // Only the first dial can serve the second request.
			close(proceed)
			<-dialCtx.Done()
		}
	}
	if _, err := r.fetch(ctx, http.MethodPut); !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}
	r.open()
}

func TestIdleConnectionsAreBounded(t *testing.T) {
	r := newRig(t)
	first := r.start(t.Context(), http.MethodGet)
	kept := r.accept()
	r.respond(kept, "")
	second := r.start(t.Context(), http.MethodGet)
	excess := r.accept()
	r.respond(excess, "")
	_, _ = io.WriteString(kept, okResponse)
	r.wantOK(first)
	_, _ = io.WriteString(excess, okResponse)
	r.wantOK(second)
	excess.awaitClose()
	r.CloseIdleConnections()
	kept.awaitClose()

	r.settings.IdleConnTimeout = 10 * time.Millisecond
	r.open().awaitClose()
}

// A suspension stops the timer that closes idle connections.
func TestConnectionThatOutlivedItsTimerIsNotReused(t *testing.T) {
	r := newRig(t)
	p := r.open()
	idleFor := func(d time.Duration) {
		h := r.hostOf(&url.URL{Scheme: "http", Host: p.LocalAddr().String()})
		h.mu.Lock()
		defer h.mu.Unlock()
		h.idle[0].idleSince = time.Now().Round(0).Add(-d)
	}

	idleFor(r.settings.IdleConnTimeout / 2)
	done := r.start(t.Context(), http.MethodPut)
	r.respond(p, okResponse)
	r.wantOK(done)

	idleFor(2 * r.settings.IdleConnTimeout)
	done = r.start(t.Context(), http.MethodPut)
	if _, err := p.reader.ReadByte(); err != io.EOF {
		t.Fatalf("the old connection was not closed: %v", err)
	}
	r.respond(r.accept(), okResponse)
	r.wantOK(done)
}

func TestHeadersAreBounded(t *testing.T) {
	r := newRig(t)
	done := r.start(t.Context(), http.MethodGet)
	p := r.accept()
	r.respond(p, "HTTP/1.1 200 OK\r\nA: "+strings.Repeat("a", maxHeaderBytes-100)+"\r\nContent-Length: 200\r\n\r\n"+strings.Repeat("b", 200))
	if got := <-done; len(got.body) != 200 || got.err != nil {
		t.Fatalf("got %d bytes, %v", len(got.body), got.err)
	}
	done = r.start(t.Context(), http.MethodGet)
	r.respond(p, "")
	for interim := "HTTP/1.1 103 Early Hints\r\nA: " + strings.Repeat("a", 1<<16) + "\r\n\r\n"; ; {
		if _, err := io.WriteString(p, interim); err != nil {
			break
		}
	}
	if err := (<-done).err; !errors.Is(err, errLongHeader) {
		t.Error(err)
	}
}

func TestHandshakeTimeout(t *testing.T) {
	r := newRig(t)
	r.settings.TLSHandshakeTimeout = 10 * time.Millisecond
	r.url = strings.Replace(r.url, "http:", "https:", 1)
	_, err := r.fetch(t.Context(), http.MethodPut)
	incomplete, ok := errors.AsType[*IncompleteError](err)
	if !ok || incomplete.IsPartial || !err.(*url.Error).Timeout() || errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
	r.accept().awaitClose()
}

// A TLS 1.3 server sends its tickets after the handshake, so they wait on a connection that is unused.
func TestSessionTicketsKeepTheConnection(t *testing.T) {
	r := newRig(t)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }))
	s.TLS = &tls.Config{ClientAuth: tls.RequestClientCert} // Otherwise, the tickets arrive with the handshake.
	s.StartTLS()
	defer s.Close()
	r.url = s.URL
	r.settings.TLSClientConfig = s.Client().Transport.(*http.Transport).TLSClientConfig
	r.settings.TLSClientConfig.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	u, _ := url.Parse(s.URL) // It is valid.
	unused, err := r.hostOf(u).takeConn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	r.hostOf(u).release(unused)
	r.awaitInput()
	r.wantOK(r.start(t.Context(), http.MethodPut))
	if n := r.dials.Load(); n != 1 {
		t.Errorf("%d dials", n)
	}
}

func TestCanSend(t *testing.T) {
	if !socket.CanPoll {
		t.Skip("this system has no pool")
	}
	viaProxy := http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy"})
	for name, tc := range map[string]struct {
		settings *http.Transport
		url      string
		body     io.Reader
		want     bool
	}{
		"the largest body":   {&http.Transport{}, "http://a", strings.NewReader(strings.Repeat("a", MaxBodyBytes)), true},
		"a larger body":      {&http.Transport{}, "http://a", strings.NewReader(strings.Repeat("a", MaxBodyBytes+1)), false},
		"an unknown length":  {&http.Transport{}, "http://a", bufio.NewReader(strings.NewReader("a")), false},
		"a web proxy":        {&http.Transport{Proxy: viaProxy}, "http://a", nil, false},
		"HTTP/2":             {&http.Transport{ForceAttemptHTTP2: true}, "https://a", nil, false},
		"only HTTP/1.1":      {&http.Transport{TLSClientConfig: &tls.Config{NextProtos: []string{"http/1.1"}}}, "https://a", nil, true},
		"another protocol":   {&http.Transport{TLSClientConfig: &tls.Config{NextProtos: []string{"b"}}}, "https://a", nil, false},
		"the longest target": {&http.Transport{}, "http://a/?" + strings.Repeat("a", maxHeadBytes-1), nil, true},
		"a longer target":    {&http.Transport{}, "http://a/?" + strings.Repeat("a", maxHeadBytes), nil, false},
		"a Unicode name":     {&http.Transport{}, "http://ä.example", nil, false},
	} {
		req, err := http.NewRequest(http.MethodPut, tc.url, tc.body)
		if err != nil {
			t.Fatal(err)
		}
		if got := New(tc.settings).CanSend(req); got != tc.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
