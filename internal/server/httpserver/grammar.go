package httpserver

import (
	"bytes"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"
)

// The fast path accepts this subset of RFC 9112:
//
//	request = method SP target SP "HTTP/1.1" CRLF *32( name ":" *SP value *SP CRLF ) CRLF body
//	method  = "GET" / "HEAD" / "PUT" / "POST" / "DELETE"
//	target  = "/" *%x21-7E              ; path is validly percent-encoded and in Options.Common
//	name    = 1*( ALPHA / DIGIT / "-" ) ; unique; not Expect, Pragma, Trailer, Transfer-Encoding, Upgrade
//	value   = *%x20-7E
//
//	Host           = 1*( ALPHA / DIGIT / "-" / "." / "_" / ":" / "[" / "]" ) ; required
//	Connection     = "keep-alive" / "close"
//	Content-Length = 1*DIGIT                                                 ; 0 except for PUT and POST
const (
	maxHead   = 4 << 10
	maxBody   = 16 << 10
	maxFields = 32
)

// parseResult classifies the bytes at the start of a request.
type parseResult int

const (
	supported  parseResult = iota
	incomplete             // more input is needed
	unsupported
)

// request is an http.Request together with storage for everything it points to. It is reused for
// each request on a connection.
type request struct {
	*http.Request
	url    url.URL
	values [maxFields]string
	body   body
}

// body is a fully buffered request body.
type body struct{ bytes.Reader }

func (*body) Close() error { return nil }

// parseHead parses the request line and headers at the start of b into r and returns their length.
func (r *request) parseHead(b []byte, limit int, common func(path string) bool) (int, parseResult) {
	end := bytes.Index(b[:min(len(b), limit)], []byte("\r\n\r\n"))
	if end < 0 {
		if len(b) >= limit || (len(b) > 0 && !isUpper(b[0])) || bytes.Count(b, []byte("\n")) > bytes.Count(b, []byte("\r\n")) {
			return 0, unsupported
		}
		return 0, incomplete
	}
	// all strings in the request share this allocation
	line, fields, _ := strings.Cut(string(b[:end]), "\r\n")
	if !r.parseLine(line, common) || !r.parseFields(fields) {
		return 0, unsupported
	}
	return end + 4, supported
}

func (r *request) parseLine(line string, common func(path string) bool) bool {
	line, ok := strings.CutSuffix(line, " HTTP/1.1")
	r.Method, r.RequestURI, _ = strings.Cut(line, " ")
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodPut, http.MethodPost, http.MethodDelete:
	default:
		return false
	}
	path, query, asks := strings.Cut(r.RequestURI, "?")
	if !ok || !strings.HasPrefix(path, "/") || !allBytes(r.RequestURI, isVisible) || !common(path) {
		return false
	}
	if allBytes(path, isPlainPath) {
		r.url = url.URL{Path: path, RawQuery: query, ForceQuery: asks && query == ""}
		r.URL = &r.url
		return true
	}
	var err error
	r.URL, err = url.ParseRequestURI(r.RequestURI)
	return err == nil
}

func (r *request) parseFields(fields string) bool {
	clear(r.Header)
	r.Host, r.ContentLength, r.Close = "", 0, false
	for i := 0; fields != ""; i++ {
		var line string
		line, fields, _ = strings.Cut(fields, "\r\n")
		name, value, ok := strings.Cut(line, ":")
		if !ok || i == maxFields || name == "" || !allBytes(name, isName) || !allBytes(value, isValue) {
			return false
		}
		name, value = textproto.CanonicalMIMEHeaderKey(name), textproto.TrimString(value)
		if r.Header[name] != nil || !r.applyField(name, value) {
			return false
		}
		if name != "Host" {
			r.values[i] = value
			r.Header[name] = r.values[i : i+1 : i+1]
		}
	}
	return r.Host != ""
}

// applyField processes the headers that affect the server and reports whether the fast path
// supports the field.
func (r *request) applyField(name, value string) bool {
	switch name {
	case "Host":
		first := r.Host == ""
		r.Host = value
		return first && value != "" && allBytes(value, isHost)
	case "Content-Length":
		n, err := strconv.ParseUint(value, 10, 31)
		r.ContentLength = int64(n)
		mayHaveBody := r.Method == http.MethodPut || r.Method == http.MethodPost
		return err == nil && (n == 0 || (mayHaveBody && n <= maxBody))
	case "Connection":
		r.Close = strings.EqualFold(value, "close")
		return r.Close || strings.EqualFold(value, "keep-alive")
	case "Expect", "Pragma", "Trailer", "Transfer-Encoding", "Upgrade":
		return false
	}
	return true
}

func (r *request) setBody(b []byte) {
	r.body.Reset(b)
	r.Body = &r.body
	if len(b) == 0 {
		r.Body = http.NoBody
	}
}

func allBytes(s string, is func(byte) bool) bool {
	for i := range len(s) {
		if !is(s[i]) {
			return false
		}
	}
	return true
}

func isUpper(c byte) bool   { return 'A' <= c && c <= 'Z' }
func isVisible(c byte) bool { return '!' <= c && c <= '~' }
func isValue(c byte) bool   { return ' ' <= c && c <= '~' }
func isName(c byte) bool {
	return ('a' <= c && c <= 'z') || isUpper(c) || ('0' <= c && c <= '9') || c == '-'
}
func isHost(c byte) bool {
	return isName(c) || c == '.' || c == ':' || c == '_' || c == '[' || c == ']'
}
func isPlainPath(c byte) bool { return isName(c) || c == '/' || c == '.' || c == ':' || c == '_' }
