package main

import (
	"bytes"
	"fmt"
	"strconv"
)

// http1 is one keep-alive connection to a scribe-node, with one request at a time.
type http1 struct {
	load
	bare     bool // the server stores nothing, so only status and length are checked
	key      int  // key of the last request
	addr     string
	inFlight bool // a request is in flight
}

func dialHTTP1(l load, addr string) protocol {
	if l.pipelined {
		return &writeStream{credentials: l.credentials, addr: addr}
	}
	return &http1{load: l, addr: addr}
}

func dialBare(l load, addr string) protocol { return &http1{load: l, addr: addr, bare: true} }

func (h *http1) open(out []byte) []byte { return out }

func (h *http1) ready() bool { return true }

func (h *http1) request(out []byte, _, key int, w *work) []byte {
	h.inFlight, h.key = true, key
	if h.kind == page {
		start, end := h.bounds(key)
		out = fmt.Appendf(out, "GET /v1/range?start=%s&end=%s&limit=%d", start, end, pageKeys)
		return append(h.appendHost(out, h.addr), headEnd...)
	}
	out = append(out, h.kind.String()...)
	out = append(out, " /v1/kv/"...)
	out = appendKey(out, key)
	if h.stale {
		out = append(out, "?consistency=stale"...)
	}
	out = h.appendHost(out, h.addr)
	if h.kind == get {
		return append(out, "\r\n\r\n"...)
	}
	out = append(out, "\r\nContent-Length: "...)
	out = strconv.AppendInt(out, int64(w.size), 10)
	out = append(out, "\r\n\r\n"...)
	return w.appendValue(out, key)
}

// maxResponse exceeds the size of every expected response.
const maxResponse = 1 << 20

var (
	headEnd       = []byte("\r\n\r\n")
	contentLength = []byte("\r\nContent-Length: ")
)

// consume parses the HTTP responses in the input buffer. Each must have a Content-Length.
func (h *http1) consume(in, out []byte, done func(int, string)) (int, []byte, error) {
	took := 0
	for {
		rest := in[took:]
		end := bytes.Index(rest, headEnd)
		if end < 0 {
			return took, out, nil
		}
		head := rest[:end+2]
		at := bytes.Index(head, contentLength)
		if at < 0 {
			return took, out, fmt.Errorf("an answer without Content-Length: %q", head)
		}
		digits := head[at+len(contentLength):]
		digits = digits[:bytes.IndexByte(digits, '\r')]
		length, err := strconv.Atoi(string(digits))
		if err != nil || length < 0 || length > maxResponse {
			return took, out, fmt.Errorf("a wrong Content-Length: %q", digits)
		}
		total := end + len(headEnd) + length
		if len(rest) < total {
			return took, out, nil
		}
		if len(head) < len("HTTP/1.1 200") || !h.inFlight {
			return took, out, fmt.Errorf("unexpected response: %q", head)
		}
		h.inFlight = false
		done(0, h.checkResponse(string(head[9:12]), rest[end+len(headEnd):total]))
		took += total
	}
}

// isReceipt reports whether text is a node's receipt for the key.
func isReceipt(text []byte, key int) bool {
	return bytes.HasPrefix(text, []byte(`{"seq":`)) && mentions(text, key) > 0
}

// checkResponse returns the reason why a response is wrong, or "".
func (h *http1) checkResponse(status string, body []byte) string {
	switch {
	case h.kind == page && status == "200":
		return h.checkJSONPage(body, h.key)
	case h.kind == put && status == "201" && (h.bare || isReceipt(body, h.key)),
		h.kind == get && status == "200" && ((h.bare && len(body) == h.valueSize()) || h.isValue(body, h.key)):
		return ""
	}
	return fmt.Sprintf("status %s, %d bytes: %.200q", status, len(body), body)
}
