package httpserver

import (
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
)

// echoRequest responds with a dump of the request. Query parameters control how it responds.
func echoRequest(w http.ResponseWriter, r *http.Request) {
	q, h := r.URL.Query(), w.Header()
	var body []byte
	if !q.Has("unread") {
		body, _ = io.ReadAll(r.Body)
	}
	text := fmt.Sprintf("%q %q %#v %q %q %d %v %v %q %q %q", r.Method, r.RequestURI, *r.URL, r.Proto, r.Host, r.ContentLength, r.Close,
		r.Body == http.NoBody, r.RemoteAddr, r.Header, body)
	if q.Has("long") {
		text += strings.Repeat("x", 3*gatherBytes)
	}
	h["Content-Type"], h["Said"] = []string{"text/plain"}, q["say"]
	if q.Has("short") {
		h.Set("Content-Length", strconv.Itoa(len(text)+1))
	} else if q.Has("length") || len(text) > 2048 {
		h.Set("Content-Length", strconv.Itoa(len(text)))
	}
	if q.Has("close") {
		h.Set("Connection", "close")
	}
	if q.Has("abort") {
		panic(http.ErrAbortHandler)
	}
	if status, _ := strconv.Atoi(q.Get("status")); status >= 200 && http.StatusText(status) != "" {
		w.WriteHeader(status)
	}
	if !q.Has("empty") {
		_, _ = io.WriteString(w, text[:9])
		_, _ = io.WriteString(w, text[9:])
	}
}

func newStdServer(h http.HandlerFunc) *http.Server {
	return &http.Server{Handler: h, ReadTimeout: 10 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10,
		ErrorLog: log.New(io.Discard, "", 0)}
}

func newServer(h http.HandlerFunc, opt Options) *Server {
	opt.Common = func(path string) bool { return !strings.HasPrefix(path, "/general") }
	opt.Full = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	return New(newStdServer(h), opt)
}

// compareWithNetHTTP checks that the server behaves like plain net/http, and reports whether the
// connection stayed on the fast path.
func compareWithNetHTTP(t *testing.T, sent []byte, piece int) (kept bool) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(echoRequest, Options{})
		got, want := servertest.Serve(t, s).Exchange(sent, piece), servertest.Serve(t, newStdServer(echoRequest)).Exchange(sent, piece)
		if got != want {
			t.Fatalf("%.600q in chunks of %d:\n got %.1500q\nwant %.1500q", sent, piece, got, want)
		}
		kept = testutil.ToFloat64(s.handedOver) == 0
	})
	return kept
}

func head(methodAndTarget string, fields ...string) string {
	return strings.Join(slices.Concat([]string{methodAndTarget + " HTTP/1.1", "Host: ledger:8001"}, fields), "\r\n") + "\r\n\r\n"
}

func supportedRequests() []string {
	return []string{
		head("GET /a", "User-Agent: curl/8.5.0", "Accept: */*"),
		head("GET /a%2Fb//../~%00?", "accept-encoding:gzip, deflate  ", "connection: Keep-Alive", "Empty:"),
		head("PUT /a", "Content-Length: 5", "Content-Type: text/plain") + "hello",
		head("PUT /a?unread", "content-length: 005") + "GET /",
		head("PUT /a", "Content-Length: 16384") + strings.Repeat("v", maxBody),
		head("POST /a"), head("POST /a?unread", "Content-Length: 5") + "GET /",
		head("POST /a?long", "Content-Length: 16384") + strings.Repeat("v", maxBody),
		head("PUT /a"), head("DELETE /a", "Content-Length: 0"), head("HEAD /a"), head("HEAD /a?empty"), head("HEAD /a?long"),
		head("GET /a?status=304&length"), head("GET /a?status=204"), head("GET /a?status=404&empty"), head("GET /a?long"),
		head("GET /a?say=+b%0D%0AInjected:+1%0A&say=c"), head("GET /a?short"), head("GET /a?abort"), head("GET /a?close"),
		head("GET /a", "Connection: close"), head("GET /a?close", "Connection: close"),
	}
}

func unsupportedRequests() []string {
	return []string{
		head("GET /general"), head("POST /general"), head("PATCH /a"), head("get /a"), head("GET  /a"), head("GET /a b"), head("GET /%zz"), head("GET /ä"),
		head("GET http://other/a"), head("GET *"), "\r\n" + head("GET /a"), preface + "\r\nSM\r\n\r\n",
		"GET /a HTTP/1.0\r\nHost: x\r\n\r\n", "GET /a HTTP/1.1\r\n\r\n", "GET /a HTTP/1.1\nHost: x\n\n", "GET /a HTTP/1.1\r\nHost: a/b\r\n\r\n",
		head("GET /a", "Host: second"), head("GET /a", "A: 1", "a: 2"), head("GET /a", "A: 1", " folded"), head("GET /a", "A : 1"),
		head("GET /a", "A: 1\rB: 2"), head("GET /a", "A: 1\nB: 2"), head("GET /a", ": 1"), head("GET /a", "Pragma: no-cache"),
		head("GET /a", "Connection: TE, close"), head("GET /a", "A: "+strings.Repeat("a", maxHead)),
		head("GET /a", "Content-Length: 1") + "x",
		head("PUT /a", "Content-Length: +1") + "x",
		head("PUT /a", "Content-Length: 1", "Content-Length: 2") + "xy",
		head("PUT /a", "Content-Length: 16385") + strings.Repeat("v", maxBody+1),
		head("POST /a", "Content-Length: 16385") + strings.Repeat("v", maxBody+1),
		head("PUT /a", "Content-Length: 900") + "never whole",
		head("PUT /a", "Content-Length: 1", "Expect: 100-continue") + "x",
		head("PUT /a", "Content-Length: 3", "Transfer-Encoding: chunked") + "1\r\nx\r\n0\r\n\r\n",
	}
}

// TestFastPathSubset checks that the fast path serves exactly the supported subset, between two
// other requests and for any chunking of the input.
func TestFastPathSubset(t *testing.T) {
	for want, requests := range map[bool][]string{true: supportedRequests(), false: unsupportedRequests()} {
		for _, r := range requests {
			for _, piece := range []int{1 + len(r)/500, 37, 1 << 20} {
				if kept := compareWithNetHTTP(t, []byte(head("GET /before", "Gone: then")+r+head("GET /behind")), piece); kept != want {
					t.Errorf("%.100q in chunks of %d: stayed on the fast path: %v", r, piece, kept)
				}
			}
		}
	}
}

func FuzzBothWays(f *testing.F) {
	requests := slices.DeleteFunc(append(supportedRequests(), unsupportedRequests()...), func(r string) bool { return len(r) > 500 })
	draw := rand.New(rand.NewPCG(1, 2))
	const telling = "\x00\t\n\r :%?#/0-\x7f\xff"
	for range 500 {
		sent := []byte(requests[draw.IntN(len(requests))] + requests[draw.IntN(len(requests))])
		sent[draw.IntN(len(sent))] = telling[draw.IntN(len(telling))]
		f.Add(sent, uint8(draw.Uint32()))
	}
	f.Fuzz(func(t *testing.T, sent []byte, piece uint8) {
		if !strings.HasPrefix(string(sent), preface) {
			compareWithNetHTTP(t, sent, 1+int(piece))
		}
	})
}
