package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// pipeServer is an in-memory server for tests in a synctest bubble. Its connections are unbuffered.
type pipeServer struct {
	t        *testing.T
	api      *API
	listener pipeListener
}

func newPipeServer(t *testing.T, opt Options) *pipeServer {
	p := &pipeServer{t, New(opt), make(pipeListener)}
	server := p.api.Server()
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go server.Serve(p.listener)
	t.Cleanup(func() {
		server.Close()
		<-time.After(time.Hour)
		if held := p.api.budget.Held(); held != 0 {
			t.Errorf("%d bytes are still held", held)
		}
	})
	return p
}

// startRequest sends the headers of a request and the given number of body bytes, and reads
// nothing.
func (p *pipeServer) startRequest(request string, body int, headers ...string) net.Conn {
	conn, _ := p.listener.dial(p.t.Context(), "", "")
	go fmt.Fprintf(conn, "%s HTTP/1.1\r\n%s\r\n\r\n%s", request, strings.Join(append(headers, "Host: x"), "\r\n"), strings.Repeat("x", body))
	synctest.Wait()
	return conn
}

func (p *pipeServer) startUpload(size, sent int) net.Conn {
	return p.startRequest("PUT /v1/kv/up", sent, fmt.Sprint("Content-Length: ", size))
}

func (p *pipeServer) readReply(conn net.Conn) reply {
	return (&testServer{t: p.t}).readReply(conn, "GET")
}

func TestUploadsAreChargedAsTheyArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPipeServer(t, Options{Backend: serving(newModel())})
		for range 8 {
			p.startUpload(32<<20, 1)
		}
		p.readReply(p.startUpload(1<<20, 1<<20)).wantStatus(t, 201)
	})
}

// TestNewestUploadIsEvicted checks that the newest upload is evicted, even while it is idle, when
// an older one needs its memory.
func TestNewestUploadIsEvicted(t *testing.T) {
	const size, half = 768 << 10, 400 << 10
	for request, header := range map[string]string{"PUT /v1/kv/new": "Content-Type: a/b", "POST /v1/stream": "Content-Type: " + mediaNDJSON} {
		synctest.Test(t, func(t *testing.T) {
			p := newPipeServer(t, Options{Backend: serving(newModel()), MaxInflightBytes: 1 << 20})
			began, rejection := time.Now(), make(chan reply, 1)
			older, newer := p.startUpload(size, half), p.startRequest(request, half, header, fmt.Sprint("Content-Length: ", size))
			go func() { rejection <- p.readReply(newer) }()
			synctest.Wait()
			p.readReply(p.startUpload(1, 1)).wantStatus(t, 201)
			go older.Write(make([]byte, size-half))
			p.readReply(older).wantStatus(t, 201)
			if got := <-rejection; !strings.Contains(got.body, "limits.max_inflight_bytes") || time.Since(began) >= time.Second {
				t.Errorf("%s: after %v: %s", request, time.Since(began), got.body)
			}
		})
	}
}

func TestUnreadPagesDoNotExhaustBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		for i := range 100 {
			m.put(fmt.Sprint(i), strings.Repeat("x", 10_000))
		}
		p := newPipeServer(t, Options{Backend: serving(m), MaxInflightBytes: 4 << 20})
		for range 12 {
			p.startRequest("GET /v1/range", 0)
		}
		p.readReply(p.startUpload(1<<20, 1<<20)).wantStatus(t, 201)
		if page := p.readReply(p.startRequest("GET /v1/entries", 0)).decodeList(t); page.Next == nil || *page.Next != fmt.Sprint(len(page.Entries)) {
			t.Errorf("a page of %d entries continues at %v", len(page.Entries), page.Next)
		}
	})
}

func TestValuesAreChargedBeforeTheyAreLoaded(t *testing.T) {
	const size = 2 << 20
	synctest.Test(t, func(t *testing.T) {
		x := newLedgerFixture(t)
		defer x.l.Close()
		x.writeKey("big", tlog.OpPut, strings.Repeat("x", size))
		x.seal()
		x.runMaintenance(100)
		p := newPipeServer(t, Options{Backend: serving(x), MaxInflightBytes: size})
		defer claimBudget(t, p.api, size).Release()
		for _, target := range []string{"range?limit=1", "range?where=a:1", "entries?from=1", "entries?prefix=b", "history/big?values=1", "watch?from=0"} {
			var got reply
			if n := testkit.Allocated(func() { got = p.readReply(p.startRequest("GET /v1/"+target, 0)) }); n >= size || !strings.Contains(got.body, codeOverloaded) {
				t.Errorf("%s allocates %d bytes for %.200s", target, n, got.body)
			}
		}
	})
}

// TestListsOfLargeValuesShareTheBudget checks that values that do not fit in memory are sent in
// chunks, with identical bytes, while other clients are stalled. Dropping the stalled clients is
// not logged as an error.
func TestListsOfLargeValuesShareTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, text := newModel(), strings.Repeat("é€😀\nx", 150_000)
		for _, value := range []string{text, text + "\xe2\x82", "\xff" + text} {
			m.put("a", value)
		}
		var log bytes.Buffer
		roomy := newPipeServer(t, Options{Backend: serving(m)})
		tight := newPipeServer(t, Options{Backend: serving(m), MaxInflightBytes: 4 << 20, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		for range 3 {
			tight.startRequest("GET /v1/entries", 0, asLines)
		}
		for target, accept := range map[string]string{"GET /v1/entries": asLines, "GET /v1/entries?limit=1": "Accept: */*"} {
			if got := tight.readReply(tight.startRequest(target, 0, accept)); got.body != roomy.readReply(roomy.startRequest(target, 0, accept)).body {
				t.Errorf("%s: %.300s", target, got.body)
			}
		}
		<-time.After(time.Minute)
		if synctest.Wait(); log.Len() > 0 || m.opened != 0 {
			t.Errorf("%d values are open; the log has %s", m.opened, &log)
		}
	})
}

// TestSlowReadersDoNotPinMemtable checks that a memtable is freed after its flush, and that
// responses that started reading from it are unaffected.
func TestSlowReadersDoNotPinMemtable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newLedgerFixture(t)
		defer x.l.Close()
		x.writeKey("m", tlog.OpPut, strings.Repeat("m", 1<<20+1))
		for i := range 12 {
			x.writeKey("aabz"[i%4:][:1], tlog.OpPut, strings.Repeat(fmt.Sprint(i), 100_000))
		}
		e, _ := x.l.Get([]byte("m"), ledger.Selector{})
		inMemtable := weak.Make(&e.Value[0])
		p := newPipeServer(t, Options{Backend: serving(x)})
		slow := make(map[net.Conn]string)
		for _, target := range []string{"range", "range?reverse=1", "entries?from=2", "history/a?values=1", "kv/m"} {
			slow[p.startRequest("GET /v1/"+target, 0, asLines)] = p.readReply(p.startRequest("GET /v1/"+target, 0, asLines)).wantStatus(t, 200).body
		}
		p.startRequest("GET /v1/watch?from=2", 0).Read(make([]byte, 4096)) // the headers
		synctest.Wait()
		x.writeKey("b", tlog.OpDelete, "")
		x.writeKey("c", tlog.OpPut, "late")
		x.seal()
		x.runMaintenance(100)
		synctest.Wait()
		if runtime.GC(); inMemtable.Value() != nil {
			t.Error("the memtable was not freed")
		}
		for conn, want := range slow {
			if got := p.readReply(conn); got.body != want || got.readErr != nil {
				t.Errorf("%d bytes, not %d, of %.80s: %v", len(got.body), len(want), want, got.readErr)
			}
		}
	})
}

// queueCountingBackend counts the stream commands that are waiting for it.
type queueCountingBackend struct {
	*model
	waiting atomic.Int64
	open    chan struct{}
}

func (b *queueCountingBackend) WriteAll(_ context.Context, cmds []*ledger.Command) []ledger.Result {
	b.waiting.Add(int64(len(cmds)))
	<-b.open
	return slices.Repeat([]ledger.Result{{Err: ledger.ErrIdempotencyMismatch}}, len(cmds))
}

func TestStreamsDoNotFillProposalQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &queueCountingBackend{model: newModel(), open: make(chan struct{})}
		// The condition gives each put a command of its own.
		api, body := New(Options{Backend: serving(b)}), strings.Repeat(putLine("a", `,"idempotency_key":"k","if_match":0`), 512)
		for range 16 {
			go api.ServeHTTP(httptest.NewRecorder(), streamOf(strings.NewReader(body)))
		}
		synctest.Wait()
		ofOneCaller := b.waiting.Load()
		for range 2 {
			go api.ServeHTTP(httptest.NewRecorder(), from("192.0.2.2", streamOf(strings.NewReader(body))))
		}
		synctest.Wait()
		concurrent := b.waiting.Load()
		close(b.open)
		synctest.Wait()
		if ofOneCaller != 1536 || concurrent != 2048 || b.waiting.Load() != 18*512 {
			t.Errorf("%d concurrent commands of one caller, %d of two, and %d in total", ofOneCaller, concurrent, b.waiting.Load())
		}
	})
}

// slowScanBackend takes a minute for each step of an iteration in seq order.
type slowScanBackend struct{ *model }

type slowIter struct{ ledger.Iterator }

func (p slowIter) Next() bool { <-time.After(time.Minute); return p.Iterator.Next() }

func (b slowScanBackend) Entries(o ledger.EntriesOptions) (ledger.Iterator, error) {
	it, err := b.model.Entries(o)
	return slowIter{it}, err
}

// TestLongSearchDoesNotTimeOutClient covers HTTP/2, where a write deadline ends a response even
// while nothing is being written.
func TestLongSearchDoesNotTimeOutClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := slowScanBackend{newModel()}
		for _, key := range []string{"a", "b", "a"} {
			b.put(key, strings.Repeat("x", 100_000))
		}
		transport := &http.Transport{Protocols: new(http.Protocols), DialContext: newPipeServer(t, Options{Backend: serving(b)}).listener.dial}
		transport.Protocols.SetUnencryptedHTTP2(true)
		request, _ := http.NewRequest("GET", "http://127.0.0.1/v1/entries?prefix=a", nil)
		request.Header.Set("Accept", mediaNDJSON)
		resp, err := transport.RoundTrip(request)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if all, err := io.ReadAll(resp.Body); err != nil || bytes.Count(all, []byte("\n")) != 2 {
			t.Errorf("%d bytes: %v", len(all), err)
		}
	})
}
