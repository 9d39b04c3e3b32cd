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

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// piped is a server in memory, for a test in a synctest bubble. Its connections have no buffers.
type piped struct {
	t        *testing.T
	api      *API
	listener pipes
}

func newPiped(t *testing.T, opt Options) *piped {
	p := &piped{t, New(opt), make(pipes)}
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

// begin sends the head of a request and so many bytes of its body, and reads nothing.
func (p *piped) begin(request string, body int, headers ...string) net.Conn {
	conn, _ := p.listener.dial(p.t.Context(), "", "")
	go fmt.Fprintf(conn, "%s HTTP/1.1\r\n%s\r\n\r\n%s", request, strings.Join(append(headers, "Host: x"), "\r\n"), strings.Repeat("x", body))
	synctest.Wait()
	return conn
}

func (p *piped) upload(size, sent int) net.Conn {
	return p.begin("PUT /v1/kv/up", sent, fmt.Sprint("Content-Length: ", size))
}

func (p *piped) answer(conn net.Conn) reply { return (&rig{t: p.t}).read(conn, "GET") }

func TestUploadsAreChargedAsTheyArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPiped(t, Options{Backend: Always(newModel())})
		for range 8 {
			p.upload(32<<20, 1)
		}
		p.answer(p.upload(1<<20, 1<<20)).wants(t, 201)
	})
}

// TestNewestUploadGivesWay: the newest upload is silent when an older one needs its memory.
func TestNewestUploadGivesWay(t *testing.T) {
	const size, half = 768 << 10, 400 << 10
	for request, header := range map[string]string{"PUT /v1/kv/new": "Content-Type: a/b", "POST /v1/stream": "Content-Type: " + mediaNDJSON} {
		synctest.Test(t, func(t *testing.T) {
			p := newPiped(t, Options{Backend: Always(newModel()), MaxInflightBytes: 1 << 20})
			began, refusal := time.Now(), make(chan reply, 1)
			older, newer := p.upload(size, half), p.begin(request, half, header, fmt.Sprint("Content-Length: ", size))
			go func() { refusal <- p.answer(newer) }()
			synctest.Wait()
			p.answer(p.upload(1, 1)).wants(t, 201)
			go older.Write(make([]byte, size-half))
			p.answer(older).wants(t, 201)
			if got := <-refusal; !strings.Contains(got.body, "limits.max_inflight_bytes") || time.Since(began) >= time.Second {
				t.Errorf("%s: after %v: %s", request, time.Since(began), got.body)
			}
		})
	}
}

func TestUnreadPagesLeaveRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel()
		for i := range 100 {
			m.put(fmt.Sprint(i), strings.Repeat("x", 10_000))
		}
		p := newPiped(t, Options{Backend: Always(m), MaxInflightBytes: 4 << 20})
		for range 12 {
			p.begin("GET /v1/range", 0)
		}
		p.answer(p.upload(1<<20, 1<<20)).wants(t, 201)
		if page := p.answer(p.begin("GET /v1/entries", 0)).list(t); page.Next == nil || *page.Next != fmt.Sprint(len(page.Entries)) {
			t.Errorf("a page of %d entries goes on at %v", len(page.Entries), page.Next)
		}
	})
}

func TestValuesAreChargedBeforeTheyAreLoaded(t *testing.T) {
	const size = 2 << 20
	synctest.Test(t, func(t *testing.T) {
		x := newLife(t)
		defer x.l.Close()
		x.write("big", tlog.OpPut, strings.Repeat("x", size))
		x.seal()
		x.work(100)
		p := newPiped(t, Options{Backend: Always(x), MaxInflightBytes: size})
		defer claim(t, p.api, size).Release()
		for _, target := range []string{"range?limit=1", "range?where=a:1", "entries?from=1", "entries?prefix=b", "history/big?values=1", "watch?from=0"} {
			var got reply
			if n := allocated(func() { got = p.answer(p.begin("GET /v1/"+target, 0)) }); n >= size || !strings.Contains(got.body, codeOverloaded) {
				t.Errorf("%s allocates %d bytes for %.200s", target, n, got.body)
			}
		}
	})
}

// TestListsOfLargeValuesShareTheBudget: values that have no room are sent piece by piece, as the same bytes, beside clients that read
// nothing. That these are given up is no error of the node.
func TestListsOfLargeValuesShareTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, text := newModel(), strings.Repeat("é€😀\nx", 150_000)
		for _, value := range []string{text, text + "\xe2\x82", "\xff" + text} {
			m.put("a", value)
		}
		var log bytes.Buffer
		roomy := newPiped(t, Options{Backend: Always(m)})
		tight := newPiped(t, Options{Backend: Always(m), MaxInflightBytes: 4 << 20, Logger: slog.New(slog.NewTextHandler(&log, nil))})
		for range 3 {
			tight.begin("GET /v1/entries", 0, asLines)
		}
		for target, accept := range map[string]string{"GET /v1/entries": asLines, "GET /v1/entries?limit=1": "Accept: */*"} {
			if got := tight.answer(tight.begin(target, 0, accept)); got.body != roomy.answer(roomy.begin(target, 0, accept)).body {
				t.Errorf("%s: %.300s", target, got.body)
			}
		}
		<-time.After(time.Minute)
		if synctest.Wait(); log.Len() > 0 || m.opened != 0 {
			t.Errorf("%d values are open; the log has %s", m.opened, &log)
		}
	})
}

// TestSlowReadersKeepNoMemtable: a memtable goes with its flush, and the answers that began in it are as they would have been.
func TestSlowReadersKeepNoMemtable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x := newLife(t)
		defer x.l.Close()
		x.write("m", tlog.OpPut, strings.Repeat("m", 1<<20+1))
		for i := range 12 {
			x.write("aabz"[i%4:][:1], tlog.OpPut, strings.Repeat(fmt.Sprint(i), 100_000))
		}
		e, _ := x.l.Get([]byte("m"), ledger.Selector{})
		inMemtable := weak.Make(&e.Value[0])
		p := newPiped(t, Options{Backend: Always(x)})
		slow := make(map[net.Conn]string)
		for _, target := range []string{"range", "range?reverse=1", "entries?from=2", "history/a?values=1", "kv/m"} {
			slow[p.begin("GET /v1/"+target, 0, asLines)] = p.answer(p.begin("GET /v1/"+target, 0, asLines)).wants(t, 200).body
		}
		p.begin("GET /v1/watch?from=2", 0).Read(make([]byte, 4096)) // the headers
		synctest.Wait()
		x.write("b", tlog.OpDelete, "")
		x.write("c", tlog.OpPut, "late")
		x.seal()
		x.work(100)
		synctest.Wait()
		if runtime.GC(); inMemtable.Value() != nil {
			t.Error("the memtable is kept")
		}
		for conn, want := range slow {
			if got := p.answer(conn); got.body != want || got.broken != nil {
				t.Errorf("%d bytes, not %d, of %.80s: %v", len(got.body), len(want), want, got.broken)
			}
		}
	})
}

// crowded is a node that counts the commands of streams that wait for it.
type crowded struct {
	*model
	waiting atomic.Int64
	open    chan struct{}
}

func (b *crowded) WriteAll(_ context.Context, cmds []*ledger.Command) []ledger.Result {
	b.waiting.Add(int64(len(cmds)))
	<-b.open
	return slices.Repeat([]ledger.Result{{Err: ledger.ErrIdempotencyMismatch}}, len(cmds))
}

func TestStreamsLeaveRoomInTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &crowded{model: newModel(), open: make(chan struct{})}
		api, body := New(Options{Backend: Always(b)}), strings.Repeat(putLine("a", `,"idempotency_key":"k"`), 512)
		for range 16 {
			go api.ServeHTTP(httptest.NewRecorder(), streamOf(strings.NewReader(body)))
		}
		synctest.Wait()
		atOnce := b.waiting.Load()
		close(b.open)
		synctest.Wait()
		if atOnce != 2048 || b.waiting.Load() != 16*512 {
			t.Errorf("%d commands at once, %d in all", atOnce, b.waiting.Load())
		}
	})
}

// plodding is a node that takes a minute for each step of a walk by seq.
type plodding struct{ *model }

type plod struct{ ledger.Iterator }

func (p plod) Next() bool { <-time.After(time.Minute); return p.Iterator.Next() }

func (b plodding) Entries(from uint64, keysOnly bool) (ledger.Iterator, error) {
	it, err := b.model.Entries(from, keysOnly)
	return plod{it}, err
}

// TestLongSearchIsNotTheClientsPause: in HTTP/2 a deadline ends an answer also while nothing is written.
func TestLongSearchIsNotTheClientsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := plodding{newModel()}
		for _, key := range []string{"a", "b", "a"} {
			b.put(key, strings.Repeat("x", 100_000))
		}
		transport := &http.Transport{Protocols: new(http.Protocols), DialContext: newPiped(t, Options{Backend: Always(b)}).listener.dial}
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
