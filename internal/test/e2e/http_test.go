package e2e

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// A response is an HTTP response with its body fully read.
type response struct {
	t      testing.TB
	what   string // the request, for messages
	status int
	header http.Header
	body   []byte
}

// plainClient returns a client that follows no redirects and uses no compression.
func plainClient() *http.Client {
	return &http.Client{
		Transport:     &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       waitTimeout,
	}
}

// do sends a request with path unchanged; headers are name-value pairs. Because a cluster's leader
// can change at any time, a request to a member is retried after a failed or indeterminate attempt,
// with one idempotency key for all attempts of a write.
func (s *process) do(method, path string, body []byte, headers ...string) *response {
	s.t.Helper()
	if s.member && method != http.MethodGet && !slices.Contains(headers, "Idempotency-Key") {
		headers = append(slices.Clip(headers), "Idempotency-Key", rand.Text())
	}
	var a *response
	eventually(s.t, func() string {
		var err error
		if a, err = s.try(http.DefaultClient, method, path, body, headers...); err != nil {
			s.t.Fatal(err)
		}
		if !s.member || a.verdict() == definite || a.verdict() == malformed {
			return ""
		}
		return fmt.Sprintf("%s: status %d: %.500s", a.what, a.status, a.body)
	})
	return a
}

// try is like do, but sends the request once and returns transport errors.
func (s *process) try(c *http.Client, method, path string, body []byte, headers ...string) (*response, error) {
	req, err := http.NewRequest(method, s.url(path), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	s.setAccessKey(req)
	for i := 0; i < len(headers); i += 2 {
		req.Header[http.CanonicalHeaderKey(headers[i])] = []string{headers[i+1]}
	}
	resp, err := c.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, err
	}
	return &response{t: s.t, what: method + " " + path, status: resp.StatusCode, header: resp.Header, body: got}, nil
}

// setAccessKey adds the harness's access key for this node to req.
func (s *process) setAccessKey(req *http.Request) {
	if key := s.key.Load(); key != nil {
		req.Header.Set("Authorization", "Bearer "+*key)
	}
}

func (s *process) get(path string, headers ...string) *response {
	s.t.Helper()
	return s.do("GET", path, nil, headers...)
}

// put writes a version of key, which must need no escaping, and returns its receipt.
func (s *process) put(key, value string, headers ...string) receipt {
	s.t.Helper()
	a := s.do("PUT", "/v1/kv/"+key, []byte(value), headers...).wantStatus(201)
	var r receipt
	a.decode(&r)
	return r
}

func (s *process) del(key string) receipt {
	s.t.Helper()
	var r receipt
	s.do("DELETE", "/v1/kv/"+key, nil).wantStatus(200).decode(&r)
	return r
}

// seal writes all committed entries to segments.
func (s *process) seal() (out struct {
	Segments      []string `json:"segments"`
	SealedThrough *uint64  `json:"sealed_through"`
}) {
	s.t.Helper()
	s.do("POST", "/v1/admin/seal", nil).wantStatus(200).decode(&out)
	return out
}

// compact runs compactions until none is due.
func (s *process) compact() {
	s.t.Helper()
	s.do("POST", "/v1/admin/compact", nil).wantStatus(200)
}

// wantStatus checks the status.
func (a *response) wantStatus(status int) *response {
	a.t.Helper()
	if a.status != status {
		a.t.Fatalf("%s: status %d, want %d: %.500s", a.what, a.status, status, a.body)
	}
	return a
}

// wantProblem checks the status, code and RFC 9457 body of an error response.
func (a *response) wantProblem(status int, code string) problem {
	a.t.Helper()
	a.wantStatus(status)
	if got := a.header.Get("Content-Type"); got != "application/problem+json" {
		a.t.Fatalf("%s: content type %q of an error", a.what, got)
	}
	var p problem
	a.decode(&p)
	if p.Code != code || p.Status != status || p.Title == "" || p.Type == "" || p.Detail == "" {
		a.t.Fatalf("%s: problem %s, want code %s", a.what, a.body, code)
	}
	if p.RequestID == "" || p.RequestID != a.header.Get("X-Request-Id") {
		a.t.Fatalf("%s: request id %q in the body, %q in the header", a.what, p.RequestID, a.header.Get("X-Request-Id"))
	}
	return p
}

// wantHeader checks one header.
func (a *response) wantHeader(name, value string) *response {
	a.t.Helper()
	if got := a.header.Get(name); got != value {
		a.t.Fatalf("%s: %s is %q, want %q", a.what, name, got, value)
	}
	return a
}

// wantBody checks the whole body.
func (a *response) wantBody(body string) *response {
	a.t.Helper()
	if string(a.body) != body {
		a.t.Fatalf("%s: body %.200q, want %.200q", a.what, a.body, body)
	}
	return a
}

// decode decodes a JSON body into v and fails the test on unknown fields.
func (a *response) decode(v any) {
	a.t.Helper()
	if err := a.read(v); err != nil {
		a.t.Fatalf("%s: %v in %.500s", a.what, err, a.body)
	}
}

// read is like decode but returns the error, for use outside the test's goroutine.
func (a *response) read(v any) error {
	d := json.NewDecoder(bytes.NewReader(a.body))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

type problem struct {
	Type      string `json:"type"`
	Title     string `json:"title"`
	Status    int    `json:"status"`
	Detail    string `json:"detail"`
	Code      string `json:"code"`
	RequestID string `json:"request_id"`
	OpIndex   *int   `json:"op_index"`
}

type receipt struct {
	Seq      uint64 `json:"seq"`
	Time     string `json:"time"`
	LeafHash string `json:"leaf_hash"`
	Key      string `json:"key"`
	KeyB64   []byte `json:"key_b64"`
	Size     int    `json:"size"`
	By       string `json:"principal"`
}

// entry is an entry of a list.
type entry struct {
	Seq         uint64  `json:"seq"`
	Time        string  `json:"time"`
	Op          string  `json:"op"`
	Key         *string `json:"key"`
	KeyB64      *string `json:"key_b64"`
	Value       *string `json:"value"`
	ValueB64    *string `json:"value_b64"`
	Size        int     `json:"size"`
	ContentType string  `json:"content_type"`
	Principal   string  `json:"principal"`
	LeafHash    string  `json:"leaf_hash"`
	Batch       struct {
		FirstSeq uint64 `json:"first_seq"`
		Count    uint64 `json:"count"`
	} `json:"batch,omitzero"`
}

type list struct {
	Entries []entry `json:"entries"`
	Next    string  `json:"next"`
}

// decodeTextOrBase64 returns the bytes of a field that is encoded as either text or base64.
func decodeTextOrBase64(t testing.TB, text, b64 *string) []byte {
	t.Helper()
	switch {
	case text != nil && b64 != nil:
		t.Fatalf("a field is present both as text %q and as base64 %q", *text, *b64)
	case text != nil:
		return []byte(*text)
	case b64 != nil:
		b, err := base64.StdEncoding.DecodeString(*b64)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	return nil
}

func (e *entry) key(t testing.TB) string   { return string(decodeTextOrBase64(t, e.Key, e.KeyB64)) }
func (e *entry) value(t testing.TB) string { return string(decodeTextOrBase64(t, e.Value, e.ValueB64)) }

// list reads one page of a list.
func (s *process) list(path string) list {
	s.t.Helper()
	a := s.get(path).wantStatus(200).wantHeader("Content-Type", "application/json")
	var l list
	a.decode(&l)
	if l.Entries == nil {
		s.t.Fatalf("GET %s: no list of entries in %s", path, a.body)
	}
	return l
}

// getNDJSON reads a list as NDJSON.
func (s *process) getNDJSON(path string) []entry {
	s.t.Helper()
	a := s.get(path, "Accept", "application/x-ndjson").wantStatus(200).wantHeader("Content-Type", "application/x-ndjson")
	var out []entry
	d := json.NewDecoder(bytes.NewReader(a.body))
	d.DisallowUnknownFields()
	for {
		var e entry
		err := d.Decode(&e)
		if err == io.EOF {
			return out
		}
		if err != nil {
			s.t.Fatalf("GET %s: %v", path, err)
		}
		out = append(out, e)
	}
}

// sendRaw sends request verbatim and reads one response.
func (s *process) sendRaw(request string) *response {
	s.t.Helper()
	conn := s.dial()
	defer conn.Close()
	if _, err := io.WriteString(conn, request); err != nil {
		s.t.Fatal(err)
	}
	line, _, _ := strings.Cut(request, "\r\n")
	method, _, _ := strings.Cut(line, " ")
	return s.readResponse(bufio.NewReader(conn), method, line)
}

// sendTarget sends a request with target verbatim in the request line.
func (s *process) sendTarget(method, target, body string, headers ...string) *response {
	s.t.Helper()
	var b strings.Builder
	b.WriteString(method + " " + target + " HTTP/1.1\r\nHost: " + s.addr + "\r\nConnection: close\r\n")
	if body != "" || method == "PUT" {
		b.WriteString("Content-Length: " + strconv.Itoa(len(body)) + "\r\n")
	}
	for i := 0; i < len(headers); i += 2 {
		b.WriteString(headers[i] + ": " + headers[i+1] + "\r\n")
	}
	return s.sendRaw(b.String() + "\r\n" + body)
}

func (s *process) dial() net.Conn {
	s.t.Helper()
	conn, err := net.DialTimeout("tcp", s.addr, waitTimeout)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := conn.SetDeadline(time.Now().Add(waitTimeout)); err != nil {
		s.t.Fatal(err)
	}
	return conn
}

func (s *process) readResponse(r *bufio.Reader, method, what string) *response {
	s.t.Helper()
	resp, err := http.ReadResponse(r, &http.Request{Method: method})
	if err != nil {
		s.t.Fatalf("%.100s: %v", what, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatalf("%.100s: %v", what, err)
	}
	return &response{t: s.t, what: what, status: resp.StatusCode, header: resp.Header, body: body}
}
