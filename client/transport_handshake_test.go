package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// When the TLS handshake fails, the error names the cause, the write is known not to be applied,
// and no further rounds are tried.
func TestFailedHandshake(t *testing.T) {
	var asked atomic.Int32
	handler := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		asked.Add(1)
		w.WriteHeader(http.StatusCreated)
	})
	secure, strict := httptest.NewUnstartedServer(handler), httptest.NewUnstartedServer(handler)
	strict.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	for _, s := range []*httptest.Server{secure, strict} {
		s.EnableHTTP2 = true
		s.StartTLS()
		defer s.Close()
	}
	plain := httptest.NewServer(handler)
	defer plain.Close()
	roots := x509.NewCertPool()
	roots.AddCert(secure.Certificate())
	trusting := &tls.Config{RootCAs: roots}
	for name, tc := range map[string]struct {
		url     string
		tls     *tls.Config
		wantErr string
	}{
		"an unknown CA":        {secure.URL, nil, "unknown authority"},
		"another name":         {secure.URL, &tls.Config{RootCAs: roots, ServerName: "elsewhere"}, "elsewhere"},
		"no certificate":       {strict.URL, trusting, "certificate required"},
		"no TLS on the server": {strings.Replace(plain.URL, "http:", "https:", 1), trusting, "HTTP response to HTTPS client"},
	} {
		rounds := 1
		c, err := New([]string{tc.url}, Options{TLS: tc.tls, Sleep: func(context.Context, time.Duration) error {
			rounds++
			return nil
		}})
		if err != nil {
			t.Fatal(err)
		}
		// If the request was already written, the server's immediate close may discard its alert.
		// The outcome is then correctly unknown, or the client tries another round.
		for lost := 0; ; lost++ {
			rounds = 1
			_, err = c.Put(t.Context(), "a", []byte("b"), PutOptions{})
			if lost == 50 || tc.url != strict.URL || rounds == 1 && !errors.As(err, new(*OutcomeUnknownError)) {
				break
			}
		}
		if err == nil || errors.As(err, new(*OutcomeUnknownError)) || !strings.Contains(err.Error(), tc.wantErr) || rounds != 1 {
			t.Errorf("%s: %v, in round %d", name, err, rounds)
		}
		c.CloseIdleConnections()
	}
	if n := asked.Load(); n != 0 {
		t.Errorf("%d requests came through", n)
	}
	// An untrusted endpoint does not stop the client from trying the next.
	c, err := New([]string{strict.URL, secure.URL}, Options{TLS: trusting, Rounds: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdleConnections()
	_, err = c.Put(t.Context(), "a", []byte("b"), PutOptions{})
	if asked.Load() != 1 {
		t.Errorf("the second endpoint was not asked: %v", err)
	}
	if _, err := New(nil, Options{TLS: trusting, HTTPClient: http.DefaultClient}); err == nil {
		t.Error("TLS is taken beside an HTTPClient, where it has no effect")
	}
}

// If the server's alert closes an HTTP/2 connection before its first request, net/http drops the
// alert. The client must still name it.
func TestAlertBeforeFirstRequest(t *testing.T) {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.TLS, s.EnableHTTP2 = &tls.Config{ClientAuth: tls.RequireAnyClientCert}, true
	s.StartTLS()
	defer s.Close()
	roots := x509.NewCertPool()
	roots.AddCert(s.Certificate())
	c, err := New([]string{s.URL}, Options{TLS: &tls.Config{RootCAs: roots}, Rounds: 1})
	if err != nil {
		t.Fatal(err)
	}
	awaitClose := func(info httptrace.GotConnInfo) {
		for info.Conn.SetReadDeadline(time.Time{}) == nil {
			time.Sleep(time.Millisecond)
		}
	}
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GotConn: awaitClose})
	// A failed write of the connection preface can hide the alert in another way.
	for range 50 {
		if _, err = c.Put(ctx, "a", nil, PutOptions{}); isHandshakeAlert(err) {
			return
		}
		if err == nil || strings.Contains(err.Error(), "could not be established") {
			break
		}
	}
	t.Errorf("got %v, want the alert", err)
}

// A relay can send bytes that are not TLS at any time. After a request, they do not show that it was unsent.
func TestBrokenRecordAfterRequest(t *testing.T) {
	for _, garbage := range []string{"HTTP/1.1 504 Gateway Timeout\r\n\r\n", "\x17\x03\x07\x00\x10"} {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			conn, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close()
			_, _ = io.WriteString(conn.(*tls.Conn).NetConn(), garbage)
		}))
		c := newTestClient(t, []string{"https://" + s.Listener.Addr().String()}, Options{TLS: startServer(t, s, true), Rounds: 1})
		if _, err := c.Put(t.Context(), "a", []byte("b"), PutOptions{}); !errors.As(err, new(*OutcomeUnknownError)) {
			t.Errorf("after %q: %v", garbage, err)
		}
	}
}
