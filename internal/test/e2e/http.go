package e2e

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"
)

// A Response is an HTTP response with its body fully read.
type Response struct {
	T      testing.TB
	What   string // the request, for messages
	Status int
	Header http.Header
	Body   []byte
}

// PlainClient returns a client that follows no redirects and uses no compression.
func PlainClient() *http.Client {
	return &http.Client{
		Transport:     &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Timeout:       WaitTimeout,
	}
}

// Do sends a request with path unchanged; headers are name-value pairs. Because a cluster's leader
// can change at any time, a request to a member is retried after a failed or indeterminate attempt,
// with one idempotency key for all attempts of a write.
func (s *Process) Do(method, path string, body []byte, headers ...string) *Response {
	s.T.Helper()
	if s.Member && method != http.MethodGet && !slices.Contains(headers, "Idempotency-Key") {
		headers = append(slices.Clip(headers), "Idempotency-Key", rand.Text())
	}
	var a *Response
	Eventually(s.T, func() string {
		var err error
		if a, err = s.Try(http.DefaultClient, method, path, body, headers...); err != nil {
			s.T.Fatal(err)
		}
		if !s.Member || a.verdict() == Definite || a.verdict() == Malformed {
			return ""
		}
		return fmt.Sprintf("%s: status %d: %.500s", a.What, a.Status, a.Body)
	})
	return a
}

// Try is like do, but sends the request once and returns transport errors.
func (s *Process) Try(c *http.Client, method, path string, body []byte, headers ...string) (*Response, error) {
	req, err := http.NewRequest(method, s.URL(path), bytes.NewReader(body))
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
	return &Response{T: s.T, What: method + " " + path, Status: resp.StatusCode, Header: resp.Header, Body: got}, nil
}

// setAccessKey adds the harness's access key for this node to req.
func (s *Process) setAccessKey(req *http.Request) {
	if key := s.Key.Load(); key != nil {
		req.Header.Set("Authorization", "Bearer "+*key)
	}
}

func (s *Process) Get(path string, headers ...string) *Response {
	s.T.Helper()
	return s.Do("GET", path, nil, headers...)
}

// Put writes a version of key, which must need no escaping, and returns its receipt.
func (s *Process) Put(key, value string, headers ...string) Receipt {
	s.T.Helper()
	a := s.Do("PUT", "/v1/kv/"+key, []byte(value), headers...).WantStatus(201)
	var r Receipt
	a.Decode(&r)
	return r
}

func (s *Process) Del(key string) Receipt {
	s.T.Helper()
	var r Receipt
	s.Do("DELETE", "/v1/kv/"+key, nil).WantStatus(200).Decode(&r)
	return r
}

// Seal writes all committed entries to segments.
func (s *Process) Seal() (out struct {
	Segments      []string `json:"segments"`
	SealedThrough *uint64  `json:"sealed_through"`
}) {
	s.T.Helper()
	s.Do("POST", "/v1/admin/seal", nil).WantStatus(200).Decode(&out)
	return out
}

// Compact runs compactions until none is due.
func (s *Process) Compact() {
	s.T.Helper()
	s.Do("POST", "/v1/admin/compact", nil).WantStatus(200)
}

// WantStatus checks the status.
func (a *Response) WantStatus(status int) *Response {
	a.T.Helper()
	if a.Status != status {
		a.T.Fatalf("%s: status %d, want %d: %.500s", a.What, a.Status, status, a.Body)
	}
	return a
}

// WantProblem checks the status, code and RFC 9457 body of an error response.
func (a *Response) WantProblem(status int, code string) Problem {
	a.T.Helper()
	a.WantStatus(status)
	if got := a.Header.Get("Content-Type"); got != "application/problem+json" {
		a.T.Fatalf("%s: content type %q of an error", a.What, got)
	}
	var p Problem
	a.Decode(&p)
	if p.Code != code || p.Status != status || p.Title == "" || p.Type == "" || p.Detail == "" {
		a.T.Fatalf("%s: problem %s, want code %s", a.What, a.Body, code)
	}
	if p.RequestID == "" || p.RequestID != a.Header.Get("X-Request-Id") {
		a.T.Fatalf("%s: request id %q in the body, %q in the header", a.What, p.RequestID, a.Header.Get("X-Request-Id"))
	}
	return p
}

// WantHeader checks one header.
func (a *Response) WantHeader(name, value string) *Response {
	a.T.Helper()
	if got := a.Header.Get(name); got != value {
		a.T.Fatalf("%s: %s is %q, want %q", a.What, name, got, value)
	}
	return a
}

// WantBody checks the whole body.
func (a *Response) WantBody(body string) *Response {
	a.T.Helper()
	if string(a.Body) != body {
		a.T.Fatalf("%s: body %.200q, want %.200q", a.What, a.Body, body)
	}
	return a
}

// Decode decodes a JSON body into v and fails the test on unknown fields.
func (a *Response) Decode(v any) {
	a.T.Helper()
	if err := a.Read(v); err != nil {
		a.T.Fatalf("%s: %v in %.500s", a.What, err, a.Body)
	}
}

// Read is like decode but returns the error, for use outside the test's goroutine.
func (a *Response) Read(v any) error {
	d := json.NewDecoder(bytes.NewReader(a.Body))
	d.DisallowUnknownFields()
	return d.Decode(v)
}

type Problem struct {
	Type      string `json:"type"`
	Title     string `json:"title"`
	Status    int    `json:"status"`
	Detail    string `json:"detail"`
	Code      string `json:"code"`
	RequestID string `json:"request_id"`
	Forgotten bool   `json:"forgotten"`
	OpIndex   *int   `json:"op_index"`
}

type Receipt struct {
	Seq      uint64 `json:"seq"`
	Time     string `json:"time"`
	LeafHash string `json:"leaf_hash"`
	Key      string `json:"key"`
	KeyB64   []byte `json:"key_b64"`
	Size     int    `json:"size"`
	By       string `json:"principal"`

	Encrypted bool `json:"encrypted"`
}

// Entry is an entry of a list.
type Entry struct {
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

type List struct {
	Entries []Entry `json:"entries"`
	Next    string  `json:"next"`
}

// DecodeTextOrBase64 returns the bytes of a field that is encoded as either text or base64.
func DecodeTextOrBase64(t testing.TB, text, b64 *string) []byte {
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

func (e *Entry) DecodedKey(t testing.TB) string {
	return string(DecodeTextOrBase64(t, e.Key, e.KeyB64))
}
func (e *Entry) DecodedValue(t testing.TB) string {
	return string(DecodeTextOrBase64(t, e.Value, e.ValueB64))
}

// List reads one page of a list.
func (s *Process) List(path string) List {
	s.T.Helper()
	a := s.Get(path).WantStatus(200).WantHeader("Content-Type", "application/json")
	var l List
	a.Decode(&l)
	if l.Entries == nil {
		s.T.Fatalf("GET %s: no list of entries in %s", path, a.Body)
	}
	return l
}

// GetNDJSON reads a list as NDJSON.
func (s *Process) GetNDJSON(path string) []Entry {
	s.T.Helper()
	a := s.Get(path, "Accept", "application/x-ndjson").WantStatus(200).WantHeader("Content-Type", "application/x-ndjson")
	var out []Entry
	d := json.NewDecoder(bytes.NewReader(a.Body))
	d.DisallowUnknownFields()
	for {
		var e Entry
		err := d.Decode(&e)
		if err == io.EOF {
			return out
		}
		if err != nil {
			s.T.Fatalf("GET %s: %v", path, err)
		}
		out = append(out, e)
	}
}

func (s *Process) Dial() net.Conn {
	s.T.Helper()
	conn, err := net.DialTimeout("tcp", s.Addr, WaitTimeout)
	if err != nil {
		s.T.Fatal(err)
	}
	if err := conn.SetDeadline(time.Now().Add(WaitTimeout)); err != nil {
		s.T.Fatal(err)
	}
	return conn
}
