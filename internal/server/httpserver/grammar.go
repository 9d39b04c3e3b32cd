package httpserver

import (
	"bytes"
	"net/http"
	"net/textproto"
	"net/url"
	"strconv"
	"strings"
)

// The narrow form, a subset of RFC 9112:
//
//	request = method SP target SP "HTTP/1.1" CRLF *32( name ":" *SP value *SP CRLF ) CRLF body
//	method  = "GET" / "HEAD" / "PUT" / "DELETE"
//	target  = "/" *%x21-7E              ; with a path that is well percent-encoded, and that Options.Common names
//	name    = 1*( ALPHA / DIGIT / "-" ) ; none twice, and none of Expect, Pragma, Trailer, Transfer-Encoding, Upgrade
//	value   = *%x20-7E
//
//	Host           = 1*( ALPHA / DIGIT / "-" / "." / "_" / ":" / "[" / "]" ) ; required
//	Connection     = "keep-alive" / "close"
//	Content-Length = 1*DIGIT                                                 ; 0 but for PUT
const (
	maxHead   = 4 << 10
	maxBody   = 16 << 10
	maxFields = 32
)

// verdict is what the bytes at the beginning of a request come to.
type verdict int

const (
	narrow  verdict = iota
	partial         // more bytes will tell
	unusual
)

// request is an http.Request with room for all that it points to. It is filled anew for each request of a connection.
type request struct {
	*http.Request
	url    url.URL
	values [maxFields]string
	body   body
}

// body is one that has arrived whole.
type body struct{ bytes.Reader }

func (*body) Close() error { return nil }

// parseHead fills r, but for its body, from the head that b begins with, and returns the head's length.
func (r *request) parseHead(b []byte, most int, common func(path string) bool) (int, verdict) {
	end := bytes.Index(b[:min(len(b), most)], []byte("\r\n\r\n"))
	if end < 0 {
		if len(b) >= most || len(b) > 0 && !isUpper(b[0]) || bytes.Count(b, []byte("\n")) > bytes.Count(b, []byte("\r\n")) {
			return 0, unusual
		}
		return 0, partial
	}
	line, fields, _ := strings.Cut(string(b[:end]), "\r\n") // all strings of the request are parts of this one
	if !r.parseLine(line, common) || !r.parseFields(fields) {
		return 0, unusual
	}
	return end + 4, narrow
}

func (r *request) parseLine(line string, common func(path string) bool) bool {
	line, ok := strings.CutSuffix(line, " HTTP/1.1")
	r.Method, r.RequestURI, _ = strings.Cut(line, " ")
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodPut, http.MethodDelete:
	default:
		return false
	}
	path, query, asks := strings.Cut(r.RequestURI, "?")
	if !ok || !strings.HasPrefix(path, "/") || !all(r.RequestURI, isVisible) || !common(path) {
		return false
	}
	if all(path, isPlainPath) {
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
		if !ok || i == maxFields || name == "" || !all(name, isName) || !all(value, isValue) {
			return false
		}
		name, value = textproto.CanonicalMIMEHeaderKey(name), textproto.TrimString(value)
		if r.Header[name] != nil || !r.interpret(name, value) {
			return false
		}
		if name != "Host" {
			r.values[i] = value
			r.Header[name] = r.values[i : i+1 : i+1]
		}
	}
	return r.Host != ""
}

// interpret takes in the fields that mean something to a server, and says whether a field is within the narrow form.
func (r *request) interpret(name, value string) bool {
	switch name {
	case "Host":
		first := r.Host == ""
		r.Host = value
		return first && value != "" && all(value, isHost)
	case "Content-Length":
		n, err := strconv.ParseUint(value, 10, 31)
		r.ContentLength = int64(n)
		return err == nil && (n == 0 || n <= maxBody && r.Method == http.MethodPut)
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
	if r.Body = &r.body; len(b) == 0 {
		r.Body = http.NoBody
	}
}

func all(s string, is func(byte) bool) bool {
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
	return 'a' <= c && c <= 'z' || isUpper(c) || '0' <= c && c <= '9' || c == '-'
}
func isHost(c byte) bool {
	return isName(c) || c == '.' || c == ':' || c == '_' || c == '[' || c == ']'
}
func isPlainPath(c byte) bool { return isName(c) || c == '/' || c == '.' || c == ':' || c == '_' }
