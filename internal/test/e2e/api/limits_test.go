package api

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestLargestValue checks that a 32 MiB value round-trips, with a length or chunked, and that one
// more byte is rejected.
func TestLargestValue(t *testing.T) {
	// a seal would add entries of its own
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_STORAGE_SEAL_BYTES=1GiB"}})
	const most = 32 << 20
	value := e2e.Noise(most+1, "largest")
	for _, chunked := range []bool{false, true} {
		send := func(body []byte) *e2e.Response {
			t.Helper()
			var r io.Reader = bytes.NewReader(body)
			if chunked {
				r = struct{ io.Reader }{r} // of unknown length
			}
			req, err := http.NewRequest("PUT", s.URL("/v1/kv/large"), r)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			got, err := io.ReadAll(resp.Body)
			if err != nil {
				t.Fatal(err)
			}
			return &e2e.Response{T: t, What: "PUT /v1/kv/large", Status: resp.StatusCode, Header: resp.Header, Body: got}
		}
		before := s.Status().TreeSize
		var r e2e.Receipt
		send(value[:most]).WantStatus(201).Decode(&r)
		if r.Size != most {
			t.Fatalf("chunked %v: receipt %+v", chunked, r)
		}
		if !bytes.Equal(s.Get("/v1/kv/large").WantStatus(200).Body, value[:most]) {
			t.Fatalf("chunked %v: read back a different value", chunked)
		}
		if chunked {
			// The node may close the connection without reading the rest of the body, so
			// sendOversizedChunked tests this case.
			continue
		}
		send(value).WantProblem(413, "value_too_large")
		if now := s.Status().TreeSize; now != before+1 {
			t.Fatalf("%d entries, %d before", now, before)
		}
	}
	size := s.Status().TreeSize
	sendOversizedChunked(t, s, value)
	if now := s.Status().TreeSize; now != size {
		t.Fatalf("%d entries, %d before a value that is too large", now, size)
	}
	s.Seal()
	if !bytes.Equal(s.Get("/v1/kv/large").WantStatus(200).Body, value[:most]) {
		t.Fatal("the value in the segment differs")
	}
	s.Get("/v1/kv/large", "Range", "bytes=33554430-").WantStatus(206).WantBody(string(value[most-2 : most]))
	s.Replay()
}

// sendOversizedChunked sends a chunked body that is one byte too large and reads the response
// concurrently.
func sendOversizedChunked(t *testing.T, s *e2e.Process, value []byte) {
	t.Helper()
	conn := s.Dial()
	defer conn.Close()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		// These writes fail if the node closes the connection early. Only the response matters.
		fmt.Fprintf(conn, "PUT /v1/kv/large HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n", len(value))
		_, _ = conn.Write(value)
		_, _ = io.WriteString(conn, "\r\n0\r\n\r\n")
	}()
	a := readResponse(s, bufio.NewReader(conn), "PUT", "a chunked PUT that is too large")
	a.WantProblem(413, "value_too_large")
	conn.Close()
	<-sent
}

// TestConfiguredLimits checks that limits can be lowered and that 100-continue avoids sending an
// oversized body.
func TestConfiguredLimits(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_LIMITS_MAX_VALUE_BYTES=1KiB", "SCRIBE_LIMITS_MAX_KEY_BYTES=10",
		"SCRIBE_LIMITS_MAX_BATCH_OPS=3", "SCRIBE_LIMITS_MAX_BATCH_BYTES=4KiB"}})
	s.Put("k", strings.Repeat("x", 1024))
	s.Do("PUT", "/v1/kv/k", make([]byte, 1025)).WantProblem(413, "value_too_large")
	s.Put("0123456789", "x")
	s.Do("PUT", "/v1/kv/0123456789a", nil).WantProblem(400, "key_too_long")
	rejected := sendRaw(s, "PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 4096\r\n\r\n")
	rejected.WantProblem(413, "value_too_large")
	typed := []string{"Content-Type", "application/x-scribe-batch"}
	three := appendOp(appendOp(appendOp(nil, 1, "a", ""), 1, "b", ""), 1, "c", "")
	s.Do("POST", "/v1/batch", three, typed...).WantStatus(201)
	s.Do("POST", "/v1/batch", appendOp(three, 1, "d", ""), typed...).WantProblem(413, "batch_too_large")
	s.Do("POST", "/v1/batch", appendOp(nil, 1, "a", strings.Repeat("x", 5000)), typed...).WantProblem(413, "batch_too_large")
	s.Do("POST", "/v1/batch", appendOp(nil, 1, "a", strings.Repeat("x", 1025)), typed...).WantProblem(413, "value_too_large")
	s.Do("POST", "/v1/batch", appendOp(nil, 1, "0123456789a", "x"), typed...).WantProblem(400, "key_too_long")
}

// TestMethods checks that an unsupported method gets 405 with the allowed methods.
func TestMethods(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	for path, allowed := range map[string]string{
		"/v1/kv/k": "GET HEAD PUT DELETE", "/k": "GET HEAD PUT DELETE", "/v1/history/k": "GET HEAD", "/v1/range": "GET HEAD",
		"/v1/entries": "GET HEAD", "/v1/batch": "POST", "/verify/k": "GET HEAD", "/v1/proof/consistency": "GET HEAD",
		"/v1/proof/latest/k": "GET HEAD", "/v1/proof/range": "GET HEAD", "/v1/proof/evidence": "GET HEAD",
		"/v1/manifest": "GET HEAD", "/v1/segments": "GET HEAD", "/v1/admin/seal": "POST", "/cluster/status": "GET HEAD",
		"/cluster/members": "GET HEAD", "/cluster/leader": "GET HEAD", "/health": "GET HEAD", "/livez": "GET HEAD",
		"/readyz": "GET HEAD", "/metrics": "GET HEAD", "/metrics/prometheus": "GET HEAD", "/": "GET HEAD",
	} {
		for _, method := range []string{"GET", "PUT", "POST", "DELETE", "PATCH", "BREW"} {
			if strings.Contains(allowed, method) {
				continue
			}
			a := s.Do(method, path, nil)
			a.WantProblem(405, "method_not_allowed")
			for _, name := range strings.Fields(allowed) {
				if !strings.Contains(a.Header.Get("Allow"), name) {
					t.Errorf("%s %s: Allow is %q, without %s", method, path, a.Header.Get("Allow"), name)
				}
			}
		}
	}
	s.Get("/v1/nothing").WantProblem(404, "no_route")
	s.Do("POST", "/v1/nothing", nil).WantProblem(404, "no_route")
}

func TestHeaders(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	s.Put("k", "v")
	s.Get("/v1/kv/k", "X-Request-ID", "my-request.1").WantStatus(200).WantHeader("X-Request-Id", "my-request.1")
	s.Get("/v1/kv/absent", "X-Request-ID", "my-request.2").WantHeader("X-Request-Id", "my-request.2").WantProblem(404, "key_not_found")
	first, second := s.Get("/v1/kv/k").Header.Get("X-Request-Id"), s.Get("/v1/kv/k").Header.Get("X-Request-Id")
	if first == "" || first == second {
		t.Errorf("request ids %q and %q", first, second)
	}
	if id := s.Get("/v1/kv/k", "X-Request-ID", strings.Repeat("x", 5000)).WantStatus(200).Header.Get("X-Request-Id"); len(id) > 200 {
		t.Errorf("a request id of %d bytes is repeated", len(id))
	}
	// Exceed the header limit with one header, and with many.
	a := sendRaw(s, "GET /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nX-Long: "+strings.Repeat("x", 1<<20)+"\r\n\r\n")
	a.WantStatus(431)
	many := strings.Repeat("X-Many: "+strings.Repeat("y", 100)+"\r\n", 10_000)
	sendRaw(s, "GET /v1/kv/k HTTP/1.1\r\nHost: localhost\r\n"+many+"\r\n").WantStatus(431)
	sendTarget(s, "PUT", "/v1/kv/k", "x", "Content-Encoding", "gzip").WantProblem(415, "unsupported_media_type")
	sendTarget(s, "PUT", "/v1/kv/k", "x", "Content-Encoding", "identity").WantStatus(201)
	sendTarget(s, "PUT", "/v1/kv/k", "x", "Content-Range", "bytes 0-0/5").WantProblem(400, "bad_request")
	// The HTTP parser rejects malformed and request-smuggling framing.
	for _, request := range []string{
		"PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\nab",
		"PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: -1\r\n\r\n",
		"PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\nzz\r\n",
		"PUT /v1/kv/k HTTP/1.1\r\n\r\n",
	} {
		if a := sendRaw(s, request); a.Status != 400 {
			t.Errorf("%q: status %d", request, a.Status)
		}
	}
	// A truncated body is not stored.
	size := s.Status().TreeSize
	conn := s.Dial()
	fmt.Fprintf(conn, "PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\nshort")
	conn.Close()
	s.Put("after", "x")
	if now := s.Status().TreeSize; now != size+1 {
		t.Errorf("%d entries, %d before a body that was cut short and one put", now, size)
	}
}

// TestSlowBody checks that a stalled body gets 408 and is not stored.
func TestSlowBody(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_HTTP_BODY_TIMEOUT=50ms"}})
	a := sendRaw(s, "PUT /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100\r\n\r\nshort")
	a.WantProblem(408, "request_timeout")
	if s.Status().TreeSize != 0 {
		t.Error("half a body was written")
	}
}

func TestDigest(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	value := e2e.Noise(3<<20, "digest")
	s.Do("PUT", "/v1/kv/k", value).WantStatus(201)
	sum := sha256.Sum256(value)
	digest := "sha-256=:" + base64.StdEncoding.EncodeToString(sum[:]) + ":"
	s.Get("/v1/kv/k").WantStatus(200).WantHeader("Repr-Digest", digest)
	// A partial response carries the digest of the whole value (RFC 9530 §3).
	s.Get("/v1/kv/k", "Range", "bytes=0-9").WantStatus(206).WantHeader("Repr-Digest", digest)
}
