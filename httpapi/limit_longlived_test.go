package httpapi

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

func streamOf(body io.Reader) *http.Request {
	r := httptest.NewRequest("POST", "/v1/stream", body)
	r.Header.Set("Content-Type", mediaNDJSON)
	return r
}

// TestStalledClientsDoNotStarvePuts checks that unread watches and streams cannot exhaust the
// budget that a put needs.
func TestStalledClientsDoNotStarvePuts(t *testing.T) {
	for name, request := range map[string]func() *http.Request{
		"watches": func() *http.Request { return httptest.NewRequest("GET", "/v1/watch?from=0", nil) },
		"streams": func() *http.Request { return streamOf(strings.NewReader(strings.Repeat("x\n", 2000))) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newModel()
				m.put("a", strings.Repeat("x", 256<<10))
				api := New(Options{Backend: serving(m), MaxInflightBytes: 2 << 20, BudgetWait: time.Second / 10})
				var clients sync.WaitGroup
				for range 12 {
					clients.Go(func() { api.ServeHTTP(slowWriter{httptest.NewRecorder(), 20 * time.Second}, request()) })
					<-time.After(time.Second / 2)
				}
				response := httptest.NewRecorder()
				api.ServeHTTP(response, httptest.NewRequest("PUT", "/v1/kv/b", strings.NewReader(strings.Repeat("x", 1<<20))))
				clients.Wait()
				if held := api.budget.Held(); response.Code != 201 || held != 0 {
					t.Errorf("%d bytes are still held; the put got %s", held, response.Body)
				}
			})
		})
	}
}

// TestSentResultsReleaseMemory covers a client that reads results while the committer is waiting
// for the budget.
func TestSentResultsReleaseMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := New(Options{Backend: serving(newModel())})
		all := claimBudget(t, api, api.opt.MaxInflightBytes)
		q := resultQueue{claim: new(api.budget.Unread())}
		added := make(chan error)
		go func() { added <- q.add(t.Context(), []streamResult{{failure: make([]byte, 2*smallBytes)}}) }()
		synctest.Wait()
		q.next()
		all.Release()
		if err := <-added; err != nil || api.budget.Held() != 0 || q.queue != nil {
			t.Errorf("%d bytes are held for %#v: %v", api.budget.Held(), q.queue, err)
		}
	})
}

// hookedBackend calls a function before each stream write.
type hookedBackend struct {
	*model
	before func()
}

func (b hookedBackend) WriteAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result {
	b.before()
	return b.model.WriteAll(ctx, cmds)
}

type panicsOnce struct{ once sync.Once }

func (p *panicsOnce) Read([]byte) (int, error) {
	p.once.Do(func() { panic("a bug") })
	return 0, io.EOF
}

// TestPanicEndsOnlyItsStream covers panics in the reader and the committer, which net/http does not
// recover.
func TestPanicEndsOnlyItsStream(t *testing.T) {
	api := New(Options{Backend: serving(hookedBackend{newModel(), func() { panic("a bug") }})})
	for _, body := range []io.Reader{strings.NewReader(putLine("a", "")), &panicsOnce{}} {
		response := httptest.NewRecorder()
		api.ServeHTTP(response, streamOf(body))
		if got := response.Body.String(); !strings.Contains(got, "outcome_unknown") || !strings.Contains(got, `"resume":0`) || api.budget.Held() != 0 {
			t.Errorf("%d bytes are still held after %s", api.budget.Held(), got)
		}
	}
}

// pipeListener is an in-memory listener.
type pipeListener chan net.Conn

func (p pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
func (p pipeListener) Close() error   { close(p); return nil }

func (p pipeListener) Accept() (net.Conn, error) {
	if conn, ok := <-p; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	p <- far
	return near, nil
}

// TestSlowCommitDoesNotTimeOutClient covers HTTP/2, where a read deadline ends a body even while
// the server is not reading it.
func TestSlowCommitDoesNotTimeOutClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := New(Options{Backend: serving(hookedBackend{newModel(), func() { <-time.After(20 * time.Second) }})}).Server()
		server.Protocols = new(http.Protocols)
		server.Protocols.SetUnencryptedHTTP2(true)
		listener := make(pipeListener)
		go server.Serve(listener)
		defer server.Close()
		client := http.Client{Transport: &http.Transport{Protocols: server.Protocols, DialContext: listener.dial}}
		const ops = 2 * maxStreamAhead / 50_000
		resp, err := client.Post("http://127.0.0.1/v1/stream", mediaNDJSON, strings.NewReader(strings.Repeat(putLine("a", strings.Repeat(" ", 50_000)), ops)))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		all, err := io.ReadAll(resp.Body)
		if receipts := strings.Count(string(all), `{"seq"`); receipts != ops || err != nil {
			t.Errorf("%d receipts of %d, and then %s: %v", receipts, ops, all[max(0, len(all)-120):], err)
		}
	})
}
