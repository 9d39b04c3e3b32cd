package httpapi

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// instantBackend responds immediately, so that only this package's work is measured.
type instantBackend struct {
	*model
	entry ledger.Entry
}

func newInstantBackend(size int) *instantBackend {
	value := []byte(strings.Repeat("x", size))
	return &instantBackend{model: newModel(), entry: ledger.Entry{Value: value, Record: tlog.Record{Op: tlog.OpPut, Seq: 4711,
		Time: 1_790_000_000_000_000, ValueSize: uint64(size), ValueHash: merkle.Hash{1}}}}
}

func (b *instantBackend) Get([]byte, ledger.Selector) (*ledger.Entry, error)  { return &b.entry, nil }
func (b *instantBackend) Peek([]byte, ledger.Selector) (*ledger.Entry, error) { return &b.entry, nil }
func (b *instantBackend) OpenValue(uint64) (ledger.Value, error) {
	return nil, ledger.ErrVersionNotFound
}
func (b *instantBackend) Barrier(context.Context) error { return nil }
func (b *instantBackend) Write(context.Context, *ledger.Command) (ledger.Receipt, error) {
	return ledger.Receipt{FirstSeq: 4711, Count: 1, Time: 1_790_000_000_000_000}, nil
}

// discardWriter is a ResponseWriter with minimal overhead.
type discardWriter struct{ h http.Header }

func (d *discardWriter) Header() http.Header         { return d.h }
func (d *discardWriter) WriteHeader(int)             {}
func (d *discardWriter) Write(b []byte) (int, error) { return len(b), nil }

func benchmarkHandler(b *testing.B, h http.Handler, method, target, body string) {
	b.ReportAllocs()
	reader := strings.NewReader(body)
	req := httptest.NewRequest(method, target, io.NopCloser(reader))
	req.ContentLength = int64(len(body))
	w := &discardWriter{h: make(http.Header)}
	for b.Loop() {
		reader.Reset(body)
		clear(w.h)
		h.ServeHTTP(w, req)
	}
}

func benchAPI(size int) *API {
	return New(Options{Backend: serving(newInstantBackend(size)),
		Logger: slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelInfo}))})
}

func BenchmarkGet256(b *testing.B) {
	benchmarkHandler(b, benchAPI(256), "GET", "/v1/kv/key-0123456789ab", "")
}

func BenchmarkPut256(b *testing.B) {
	benchmarkHandler(b, benchAPI(256), "PUT", "/v1/kv/key-0123456789ab", strings.Repeat("x", 256))
}

// BenchmarkGet256WithKey and the following benchmarks authenticate as their names indicate.
func BenchmarkGet256WithKey(b *testing.B) { benchmarkKey(b, "GET", "", bearer) }
func BenchmarkPut256WithKey(b *testing.B) { benchmarkKey(b, "PUT", strings.Repeat("x", 256), bearer) }
func BenchmarkGet256WithBasic(b *testing.B) {
	benchmarkKey(b, "GET", "", func(s string) string { return basicAuth("writer:" + s) })
}
func BenchmarkGet256WrongKey(b *testing.B) {
	benchmarkKey(b, "GET", "", func(string) string { return bearer("scribe_" + strings.Repeat("a", 52)) })
}

func benchmarkKey(b *testing.B, method, body string, show func(secret string) string) {
	backend := newInstantBackend(256)
	ring := protectModel(b, backend.model)
	_, value, _ := strings.Cut(show(ring["writer"]), ": ")
	api := New(Options{Backend: serving(backend)})
	benchmarkHandler(b, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header["Authorization"] == nil {
			r.Header.Set("Authorization", value)
		}
		api.ServeHTTP(w, r)
	}), method, "/v1/kv/key-0123456789ab", body)
}

func BenchmarkNotFound(b *testing.B) {
	benchmarkHandler(b, New(Options{Backend: serving(newModel())}), "GET", "/v1/kv/key-0123456789ab", "")
}

func BenchmarkScanPage100(b *testing.B) {
	m := newModel()
	for i := range 100 {
		m.put(strings.Repeat("k", i+1), strings.Repeat("v", 256))
	}
	benchmarkHandler(b, New(Options{Backend: serving(m)}), "GET", "/v1/range", "")
}

// These four benchmarks use net/http's server without a network. They compare the cost of a request
// with that of a bare httprouter handler that reads the body and returns a constant. Kernel and
// load generator costs would be the same for both.
func BenchmarkServedGet256(b *testing.B) { benchmarkServed(b, benchAPI(256), "GET") }
func BenchmarkServedPut256(b *testing.B) { benchmarkServed(b, benchAPI(256), "PUT") }
func BenchmarkBareGet256(b *testing.B)   { benchmarkServed(b, bareHandler(), "GET") }
func BenchmarkBarePut256(b *testing.B)   { benchmarkServed(b, bareHandler(), "PUT") }

func bareHandler() http.Handler {
	value := []byte(strings.Repeat("x", 256))
	router := httprouter.New()
	router.GET("/v1/kv/*key", func(w http.ResponseWriter, _ *http.Request, _ httprouter.Params) { _, _ = w.Write(value) })
	router.PUT("/v1/kv/*key", func(w http.ResponseWriter, r *http.Request, _ httprouter.Params) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusCreated)
	})
	return router
}

// benchmarkServed serves b.N consecutive requests on one connection.
func benchmarkServed(b *testing.B, h http.Handler, method string) {
	request := method + " /v1/kv/key-0123456789ab HTTP/1.1\r\nHost: localhost\r\n"
	if method == "PUT" {
		request += "Content-Length: 256\r\n"
	}
	request += "\r\n"
	if method == "PUT" {
		request += strings.Repeat("x", 256)
	}
	conn := &replayConn{request: []byte(request), left: b.N * len(request), closed: make(chan struct{})}
	server := &http.Server{Handler: h, ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute}
	b.ReportAllocs()
	b.ResetTimer()
	_ = server.Serve(&singleConnListener{conn: conn})
}

// replayConn is a connection that repeats one request and discards the responses.
type replayConn struct {
	request []byte
	left    int // bytes left to send; net/http reads from one goroutine at a time
	once    sync.Once
	closed  chan struct{}
}

func (c *replayConn) Read(b []byte) (int, error) {
	if c.left == 0 {
		return 0, io.EOF
	}
	from := len(c.request) - (c.left-1)%len(c.request) - 1
	n := copy(b, c.request[from:])
	c.left -= n
	return n, nil
}
func (c *replayConn) Write(b []byte) (int, error) { return len(b), nil }
func (c *replayConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return nil
}
func (c *replayConn) LocalAddr() net.Addr              { return &net.TCPAddr{} }
func (c *replayConn) RemoteAddr() net.Addr             { return &net.TCPAddr{} }
func (c *replayConn) SetDeadline(time.Time) error      { return nil }
func (c *replayConn) SetReadDeadline(time.Time) error  { return nil }
func (c *replayConn) SetWriteDeadline(time.Time) error { return nil }

// singleConnListener accepts one connection and closes when that connection does.
type singleConnListener struct {
	conn  *replayConn
	given bool
}

func (l *singleConnListener) Accept() (net.Conn, error) {
	if l.given {
		<-l.conn.closed
		return nil, net.ErrClosed
	}
	l.given = true
	return l.conn, nil
}
func (l *singleConnListener) Close() error   { return nil }
func (l *singleConnListener) Addr() net.Addr { return &net.TCPAddr{} }

func BenchmarkEncodeEntry(b *testing.B) {
	e := &ledger.Entry{Value: []byte(strings.Repeat("value", 50))}
	e.Record = tlog.Record{Op: tlog.OpPut, Seq: 1234567, Time: 1.7e15, Key: []byte("orders/0123456789abcdef"), ValueSize: 250}
	var buf []byte
	for b.Loop() {
		buf = appendEntryTail(jsonenc.AppendBytesField(appendEntryHead(buf[:0], e), "value", e.Value), e, e.ContentType)
	}
}
