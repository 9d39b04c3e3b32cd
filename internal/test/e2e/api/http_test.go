package api

import (
	"bufio"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// sendRaw sends request verbatim and reads one response.
func sendRaw(s *e2e.Process, request string) *e2e.Response {
	s.T.Helper()
	conn := s.Dial()
	defer conn.Close()
	if _, err := io.WriteString(conn, request); err != nil {
		s.T.Fatal(err)
	}
	line, _, _ := strings.Cut(request, "\r\n")
	method, _, _ := strings.Cut(line, " ")
	return readResponse(s, bufio.NewReader(conn), method, line)
}

// sendTarget sends a request with target verbatim in the request line.
func sendTarget(s *e2e.Process, method, target, body string, headers ...string) *e2e.Response {
	s.T.Helper()
	var b strings.Builder
	b.WriteString(method + " " + target + " HTTP/1.1\r\nHost: " + s.Addr + "\r\nConnection: close\r\n")
	if body != "" || method == "PUT" {
		b.WriteString("Content-Length: " + strconv.Itoa(len(body)) + "\r\n")
	}
	for i := 0; i < len(headers); i += 2 {
		b.WriteString(headers[i] + ": " + headers[i+1] + "\r\n")
	}
	return sendRaw(s, b.String()+"\r\n"+body)
}

func readResponse(s *e2e.Process, r *bufio.Reader, method, what string) *e2e.Response {
	s.T.Helper()
	resp, err := http.ReadResponse(r, &http.Request{Method: method})
	if err != nil {
		s.T.Fatalf("%.100s: %v", what, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.T.Fatalf("%.100s: %v", what, err)
	}
	return &e2e.Response{T: s.T, What: what, Status: resp.StatusCode, Header: resp.Header, Body: body}
}
