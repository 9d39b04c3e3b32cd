package httpapi

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// TestRejectedByTLS checks, for any method and body size, that a plain HTTP client gets an
// explanation, a client without a certificate gets the TLS alert, and a client with one is served.
func TestRejectedByTLS(t *testing.T) {
	s := httptest.NewUnstartedServer(nil) // used only for its certificate
	s.StartTLS()
	defer s.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := New(Options{Backend: serving(newModel())}).Port(httpserver.Options{
		TLS: &tls.Config{Certificates: s.TLS.Certificates, ClientAuth: tls.RequireAnyClientCert}})
	served := make(chan error, 1)
	go func() { served <- server.Serve(l) }()
	defer func() {
		server.Close()
		<-served
	}()
	s.URL = "https://" + l.Addr().String()
	plain := strings.Replace(s.URL, "https:", "http:", 1)
	for _, method := range []string{"GET", "DELETE", "PUT"} {
		var body io.Reader
		if method == "PUT" {
			body = strings.NewReader(strings.Repeat("x", 512<<10))
		}
		req, err := http.NewRequestWithContext(t.Context(), method, plain+"/a", body)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatalf("%s: %v", method, err)
		}
		var problem struct{ Code, Detail string }
		err = json.NewDecoder(resp.Body).Decode(&problem)
		resp.Body.Close()
		if err != nil || resp.StatusCode != 400 || problem.Code != codeBadRequest || !strings.Contains(problem.Detail, "https://") {
			t.Errorf("%s: %d, %+v, %v", method, resp.StatusCode, problem, err)
		}
	}
	transport, _ := s.Client().Transport.(*http.Transport)
	for range 20 {
		// net/http may report its own closing of the connection instead of the alert.
		conn, err := tls.Dial("tcp", l.Addr().String(), transport.TLSClientConfig)
		if err != nil {
			t.Fatal(err)
		}
		if _, err = io.WriteString(conn, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\n\r\nx"); err == nil {
			_, err = conn.Read(make([]byte, 1))
		}
		conn.Close()
		if err == nil || !strings.Contains(err.Error(), "certificate required") {
			t.Fatalf("without a certificate: %v", err)
		}
	}
	transport.TLSClientConfig.Certificates = s.TLS.Certificates
	resp, err := s.Client().Get(s.URL + "/livez")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if b, err := io.ReadAll(resp.Body); err != nil || strings.TrimSpace(string(b)) != `{"status":"ok"}` {
		t.Errorf("over TLS: %q, %v", b, err)
	}
}

// deadlineCounter counts how often a write deadline is set.
type deadlineCounter struct {
	http.ResponseWriter
	set int
}

func (d *deadlineCounter) SetWriteDeadline(time.Time) error { d.set++; return nil }

// TestDeadlinesOfHTTP2 checks that every response gets a deadline, in both HTTP/1.1 and HTTP/2.
func TestDeadlinesOfHTTP2(t *testing.T) {
	a := New(Options{Backend: serving(newModel())})
	for major, want := range map[int]int{1: 3, 2: 3} {
		w := &deadlineCounter{ResponseWriter: httptest.NewRecorder()}
		ctx := t.Context()
		for range 3 {
			r := httptest.NewRequestWithContext(ctx, "GET", "/livez", nil)
			r.ProtoMajor = major
			a.ServeHTTP(w, r)
		}
		if w.set != want {
			t.Errorf("HTTP/%d: %d deadlines for 3 requests, want %d", major, w.set, want)
		}
	}
}
