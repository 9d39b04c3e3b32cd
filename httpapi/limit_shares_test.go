package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/ledger"
)

// from returns r as a request of another caller. An unprotected ledger tells callers apart by address.
func from(address string, r *http.Request) *http.Request {
	r.RemoteAddr = address + ":1"
	return r
}

// stalledBackend has a busy store with the keys that start with "cold", and holds their reads and all
// writes until open is closed.
type stalledBackend struct {
	queueCountingBackend
	reads atomic.Int64
}

func newStalledBackend() *stalledBackend {
	return &stalledBackend{queueCountingBackend: queueCountingBackend{model: newModel(), open: make(chan struct{})}}
}

func (b *stalledBackend) IsStoreBusy() bool          { return true }
func (b *stalledBackend) NeedsStore(key []byte) bool { return strings.HasPrefix(string(key), "cold") }

// gatedStalledBackend is a stalledBackend whose reads of cold keys pass a gate. So do the reads of a large
// value, after its first chunk.
type gatedStalledBackend struct {
	*stalledBackend
	gate quota.Gate
}

// servingGated returns the Options.Backend of b, whose reads pass their client's gate.
func (b *stalledBackend) servingGated() func() *Backend {
	backend := backendOf(gatedStalledBackend{stalledBackend: b})
	backend.WithGate = func(gate quota.Gate) View { return viewOf(gatedStalledBackend{b, gate}) }
	return Always(backend)
}

func (b gatedStalledBackend) Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error) {
	if b.NeedsStore(key) {
		if err := quota.Pass(b.gate); err != nil {
			return nil, err
		}
		b.reads.Add(1)
		<-b.open
	}
	return b.model.Peek(key, sel)
}

func (b gatedStalledBackend) OpenValue(seq uint64) (ledger.Value, error) {
	value, err := b.model.OpenValue(seq)
	return gatedValue{value, b.gate}, err
}

type gatedValue struct {
	ledger.Value
	gate quota.Gate
}

func (v gatedValue) ReadAt(p []byte, off int64) (int, error) {
	if off > 0 {
		if err := quota.Pass(v.gate); err != nil {
			return 0, err
		}
	}
	return v.Value.ReadAt(p, off)
}

func (b *stalledBackend) Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	return ledger.Receipt{}, b.WriteAll(ctx, []*ledger.Command{cmd})[0].Err
}

func TestCallersShareABusyStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStalledBackend()
		b.put("hot", "v")
		api := New(Options{Backend: b.servingGated()})
		read := func(ctx context.Context, address, key string) int {
			defer func() { _ = recover() }() // http.ErrAbortHandler, if the client has gone
			response := httptest.NewRecorder()
			api.ServeHTTP(response, from(address, httptest.NewRequestWithContext(ctx, "GET", "/v1/kv/"+key, nil)))
			return response.Code
		}
		wantReads := func(when string, want int64) {
			t.Helper()
			synctest.Wait()
			if got := b.reads.Load(); got != want {
				t.Errorf("%s, the store has had %d reads, want %d", when, got, want)
			}
		}
		flood, disconnect := context.WithCancel(t.Context())
		for range 4 * coldReadsPerCaller {
			go read(flood, "192.0.2.1", "cold")
		}
		wantReads("during one caller's flood", coldReadsPerCaller)
		if status := read(t.Context(), "192.0.2.1", "hot"); status != http.StatusOK {
			t.Errorf("its local read has the status %d", status)
		}
		go read(t.Context(), "192.0.2.2", "cold")
		wantReads("after another caller's read", coldReadsPerCaller+1)
		disconnect()
		synctest.Wait()
		close(b.open)
		wantReads("after the first caller has gone", coldReadsPerCaller+1)
	})
}

func TestWaitForTheShareTimesOut(t *testing.T) {
	for request, needsStore := range map[string]bool{
		"GET /v1/kv/cold":    true,
		"DELETE /v1/kv/cold": true,
		"GET /v1/kv/hot":     false,
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newStalledBackend()
			defer close(b.open)
			b.put("hot", "v")
			api := New(Options{Backend: b.servingGated()})
			for range coldReadsPerCaller {
				go api.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/v1/kv/cold", nil))
			}
			synctest.Wait()
			method, target, _ := strings.Cut(request, " ")
			response := httptest.NewRecorder()
			api.ServeHTTP(response, httptest.NewRequest(method, target, nil))
			if hasWaited := strings.Contains(response.Body.String(), "waiting for the object store"); hasWaited != needsStore {
				t.Errorf("%s: %d %s", request, response.Code, response.Body)
			}
		})
	}
}

// A response that has started can no longer report a 503, so a timeout would cut it.
func TestStartedResponseOutlastsTheWaitForTheShare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newStalledBackend()
		defer close(b.open)
		value := strings.Repeat("v", 2*maxUnstreamedBytes)
		b.put("large", value)
		api := New(Options{Backend: b.servingGated()})
		for range coldReadsPerCaller {
			go api.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/v1/kv/cold", nil))
		}
		synctest.Wait()

		response := httptest.NewRecorder()
		began := time.Now()
		api.ServeHTTP(response, httptest.NewRequest("GET", "/v1/kv/large", nil))
		if waited := time.Since(began); waited != api.opt.RequestTimeout {
			t.Errorf("the response has waited for %v", waited)
		}
		if response.Body.String() != value {
			t.Errorf("%d of %d bytes have arrived", response.Body.Len(), len(value))
		}
	})
}

func TestListsAndLargeWritesLetOthersPass(t *testing.T) {
	list := func(n int) *http.Request {
		var body []byte
		for range n {
			body = listwire.AppendWrite(body, &listwire.Write{Kind: listwire.Put, Key: []byte("k")})
		}
		r := httptest.NewRequest("POST", "/v1/stream", strings.NewReader(string(body)))
		r.Header.Set("Content-Type", listwire.WritesMediaType)
		return r
	}
	put := func(size int) *http.Request {
		return httptest.NewRequest("PUT", "/v1/kv/k", strings.NewReader(strings.Repeat("v", size)))
	}
	stream := func(lines int) *http.Request {
		body := strings.Repeat(`{"op":"put","key":"k","value":"v"}`+"\n", lines)
		r := httptest.NewRequest("POST", "/v1/stream", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/x-ndjson")
		return r
	}
	const loneShare, allListed = maxListedWrites / 8 * 7, 48 * listwire.MaxWrites
	for name, c := range map[string]struct {
		request               func(int) *http.Request
		size, count           int
		wantPending, wantDone int64
		other                 func(int) *http.Request // another caller's earlier write, or nil
		otherWroteBefore      time.Duration
	}{
		"lists":                 {list, listwire.MaxWrites, 48, loneShare, allListed, nil, 0},
		"lists beside a put":    {list, listwire.MaxWrites, 48, contendedListedWrites, allListed, put, loneAfter - 1},
		"lists beside a stream": {list, listwire.MaxWrites, 48, contendedListedWrites, allListed, stream, loneAfter - 1},
		"lists after a put":     {list, listwire.MaxWrites, 48, loneShare, allListed, put, loneAfter},
		"large writes":          {put, largeWriteBytes, 40, maxLargeBytes / largeWriteBytes, 40, nil, 0},
		"small writes":          {put, largeWriteBytes - 1, 40, 40, 40, nil, 0},
		"many writes":           {put, 1, maxSingleWrites + 10, maxSingleWrites, maxSingleWrites, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newStalledBackend()
				api := New(Options{Backend: serving(b)})
				var earlier int64
				if c.other != nil {
					earlier = 1
					go api.ServeHTTP(httptest.NewRecorder(), from("192.0.2.3", c.other(1)))
					time.Sleep(c.otherWroteBefore)
				}
				for range c.count {
					go api.ServeHTTP(httptest.NewRecorder(), c.request(c.size))
				}
				synctest.Wait()
				go api.ServeHTTP(httptest.NewRecorder(), from("192.0.2.2", c.request(1)))
				synctest.Wait()
				pending := b.waiting.Load()
				close(b.open)
				synctest.Wait()
				if done := b.waiting.Load(); pending != c.wantPending+earlier+1 || done != c.wantDone+earlier+1 {
					t.Errorf("%d concurrent writes, %d in total", pending, done)
				}
			})
		})
	}
}
