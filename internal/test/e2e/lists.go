package e2e

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"testing"
	"time"
)

type BatchReceipt struct {
	FirstSeq uint64 `json:"first_seq"`
	LastSeq  uint64 `json:"last_seq"`
	Count    uint64 `json:"count"`
	Time     string `json:"time"`
}

func (s *Process) Batch(body string, headers ...string) *Response {
	s.T.Helper()
	return s.Do("POST", "/v1/batch", []byte(body), append([]string{"Content-Type", "application/json"}, headers...)...)
}

// ListAll follows the cursors of a list to its end.
func (s *Process) ListAll(query string) (all []Entry) {
	s.T.Helper()
	path := query
	for {
		l := s.List(path)
		all = append(all, l.Entries...)
		if l.Next == "" {
			return all
		}
		if len(l.Entries) == 0 {
			s.T.Fatalf("GET %s: an empty page with a cursor", path)
		}
		path = query + "&cursor=" + url.QueryEscape(l.Next)
	}
}

type Segment struct {
	ID         string `json:"id"`
	FirstSeq   uint64 `json:"first_seq"`
	LastSeq    uint64 `json:"last_seq"`
	Entries    uint64 `json:"entries"`
	Bytes      uint64 `json:"bytes"`
	MerkleRoot string `json:"merkle_root"`
	MinKey     string `json:"min_key"`
	MinKeyB64  []byte `json:"min_key_b64"`
	MaxKey     string `json:"max_key"`
	MaxKeyB64  []byte `json:"max_key_b64"`
	Tier       string `json:"tier"`
	Object     string `json:"object"`
}

func (s *Process) Segments() []Segment {
	s.T.Helper()
	var out struct {
		Segments []Segment `json:"segments"`
	}
	s.Get("/v1/segments").WantStatus(200).Decode(&out)
	return out.Segments
}

// StreamAll writes over one connection, and counts the receipts.
func (s *Process) StreamAll(media string, n int, add func([]byte, uint64) []byte) {
	body, w := io.Pipe()
	go func() {
		out := bufio.NewWriterSize(w, 64<<10)
		for i := range uint64(n) {
			out.Write(add(out.AvailableBuffer(), i))
		}
		w.CloseWithError(out.Flush())
	}()
	resp, err := http.Post(s.URL("/v1/stream"), media, body)
	if err != nil {
		s.T.Fatal(err)
	}
	defer resp.Body.Close()
	CountEntries(s.T, resp.Body, n)
}

// CountEntries reads n lines that begin with a seq.
func CountEntries(t testing.TB, r io.Reader, n int) {
	lines := bufio.NewScanner(r)
	lines.Buffer(make([]byte, 64<<10), 1<<20)
	for n > 0 {
		if !lines.Scan() || (len(lines.Bytes()) > 0 && !bytes.HasPrefix(lines.Bytes(), []byte(`{"seq":`))) {
			t.Fatalf("%d lines are missing: %s %v", n, lines.Bytes(), lines.Err())
		}
		n -= min(1, len(lines.Bytes()))
	}
}

// OpenWatch starts an NDJSON watch.
func (s *Process) OpenWatch(query string) (io.Reader, net.Conn) {
	conn := s.Dial()
	conn.SetDeadline(time.Time{})
	fmt.Fprintf(conn, "GET /v1/watch?%s HTTP/1.1\r\nHost: localhost\r\nAccept: application/x-ndjson\r\n\r\n", query)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || resp.StatusCode != 200 {
		s.T.Fatalf("%+v, %v", resp, err)
	}
	return resp.Body, conn
}
