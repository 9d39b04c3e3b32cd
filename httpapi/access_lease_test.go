package httpapi

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// endlessBackend is a model whose long operations end only with their context, and whose clock can
// be advanced.
type endlessBackend struct {
	*model
	ahead atomic.Int64
}

func (b *endlessBackend) Clock() clock.Report {
	return clock.Alone(time.Now().Add(time.Duration(b.ahead.Load())), time.Time{})
}

func awaitCancel(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func (b *endlessBackend) Scrub(ctx context.Context) (nodeapi.ScrubResult, error) {
	return nodeapi.ScrubResult{}, awaitCancel(ctx)
}

func (b *endlessBackend) Covering(ctx context.Context, _ uint64) (sign.Signed, error) {
	return sign.Signed{}, awaitCancel(ctx)
}

func (b *endlessBackend) Promote(ctx context.Context, _ uint64) error { return awaitCancel(ctx) }

func (b *endlessBackend) OpenSnapshot(context.Context) (Snapshot, error) {
	return endlessSnapshot{}, nil
}

type endlessSnapshot struct{}

func (endlessSnapshot) Close() {}

func (endlessSnapshot) SendFor(_ context.Context, w io.Writer, _ func() error, _ nodeapi.BackupRequest) error {
	_, err := io.Copy(w, rand.NewChaCha8([32]byte{}))
	return err
}

func (b *endlessBackend) mustChange(t *testing.T, change func(*access.Table) (access.Change, error)) {
	t.Helper()
	if err := b.ChangeKeys(t.Context(), "admin", change); err != nil {
		t.Fatal(err)
	}
}

// longRequests lists each kind of request that can run for long. No client reads its response or
// finishes its body until access is lost. CODE stands for the problem code of that loss.
var longRequests = []struct {
	request, header, body string
	length                int64  // if not 0, the declared length of a body that is never finished
	want                  string // text in the complete response; empty if the response must break off
}{
	{request: "GET /v1/entries", header: asLines},
	{request: "GET /v1/entries?limit=20"},
	{request: "GET /v1/range", header: asLines},
	{request: "GET /v1/history/versions?values=1", header: asLines},
	{request: "GET /v1/kv/large"},
	{request: "GET /v1/watch?from=0"},
	{request: "POST /v1/admin/backup"},
	{request: "GET /v1/watch?prefix=none", want: "event: end\ndata: {\"status\":STATUS,\"code\":\"CODE\""},
	{request: "GET /v1/watch?prefix=none", header: asLines, want: `"code":"CODE"`},
	{request: "GET /checkpoint?current=1", want: `"code":"CODE"`},
	{request: "POST /v1/admin/scrub", want: `"code":"CODE"`},
	{request: "POST /cluster/promote", body: `{"node_id":4}`, want: `"code":"outcome_unknown"`},
	{request: "PUT /v1/kv/waits?wait=checkpoint", body: "v", want: `"proof_missing_code":"CODE"`},
	{request: "PUT /v1/kv/unsent", body: "v", length: 100, want: `"code":"CODE"`},
	{request: "PUT /v1/kv/unsent", body: strings.Repeat("v", 100<<10), length: 1 << 20, want: `"code":"CODE"`},
	{request: "POST /v1/batch", header: jsonType, body: `{"ops":[`, length: -1, want: `"code":"CODE"`},
	{request: "POST /v1/stream", header: "Content-Type: " + mediaNDJSON, body: `{"op":`, length: -1, want: `"code":"CODE"`},
}

// accessLosses lists the ways in which the holder of the admin key "app" can lose access. That key
// expires in a day.
var accessLosses = map[string]struct {
	anonymous bool
	status    int
	code      string
	lose      func(*testing.T, *endlessBackend, keyring)
}{
	"revoked": {false, 401, codeUnauthenticated, func(t *testing.T, b *endlessBackend, ring keyring) { ring.revoke(t, b.model, "app") }},
	"expired": {false, 401, codeUnauthenticated, func(_ *testing.T, b *endlessBackend, _ keyring) { b.ahead.Store(int64(25 * time.Hour)) }},
	"overlap ended": {false, 401, codeUnauthenticated, func(t *testing.T, b *endlessBackend, _ keyring) {
		b.mustChange(t, func(keys *access.Table) (access.Change, error) {
			return keys.Rotate("app", access.Hash{1}, time.Now().Add(3*leaseScanInterval), time.Now())
		})
	}},
	"ledger protected": {true, 401, codeUnauthenticated, func(t *testing.T, b *endlessBackend, _ keyring) { protectModel(t, b.model) }},
	"keys unknown": {false, 503, codeNoLeader, func(_ *testing.T, b *endlessBackend, _ keyring) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.keysErr = &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "why"}
	}},
}

func newEndlessBackend(t *testing.T, protected bool) (*endlessBackend, keyring) {
	b, ring := &endlessBackend{model: newModel()}, keyring{}
	if protected {
		ring = protectModel(t, b.model)
		ring.addKey(t, b.model, rand.NewChaCha8([32]byte{8}), access.Key{Name: "app", Role: access.Admin, Expires: time.Now().Add(24 * time.Hour)})
	}
	return b, ring
}

// TestLostAccessEndsLongRequests withdraws access in each way during each kind of long request, on
// real connections. No timeout could end these requests.
func TestLostAccessEndsLongRequests(t *testing.T) {
	value := strings.Repeat("v", 256<<10)
	for name, loss := range accessLosses {
		for _, h2 := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/h2=%v", name, h2), func(t *testing.T) {
				b, ring := newEndlessBackend(t, !loss.anonymous)
				for i := range 12 {
					b.put(fmt.Sprint("key", i), value)
					b.put("versions", value)
				}
				b.put("large", strings.Repeat(value, 12))
				r := newTestServer(t, func(o *Options) {
					o.Backend, o.BodyTimeout, o.WriteTimeout, o.RequestTimeout = serving(b), time.Hour, time.Hour, time.Hour
				})
				transport := &http.Transport{Protocols: new(http.Protocols), HTTP2: &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10}}
				transport.Protocols.SetHTTP1(!h2)
				transport.Protocols.SetUnencryptedHTTP2(h2)
				defer transport.CloseIdleConnections()
				ended := make(chan struct{})
				var clients, started sync.WaitGroup
				defer clients.Wait()
				defer close(ended)
				for _, long := range longRequests {
					method, target, _ := strings.Cut(long.request, " ")
					req, _ := http.NewRequestWithContext(t.Context(), method, "http://"+r.addr+target, strings.NewReader(long.body))
					if long.length != 0 {
						rest, unsent := io.Pipe()
						defer unsent.Close()
						req.ContentLength, req.GetBody, req.Body = long.length, nil, struct {
							io.Reader
							io.Closer
						}{io.MultiReader(req.Body, rest), rest}
					}
					if name, value, ok := strings.Cut(long.header, ": "); ok {
						req.Header.Set(name, value)
					}
					if !loss.anonymous {
						req.Header.Set("Authorization", "Bearer "+ring["app"])
					}
					want := strings.NewReplacer("CODE", loss.code, "STATUS", fmt.Sprint(loss.status)).Replace(long.want)
					started.Add(boolInt(want == ""))
					clients.Go(func() {
						resp, err := transport.RoundTrip(req)
						started.Add(-boolInt(want == ""))
						if err != nil {
							t.Errorf("%s: %v", long.request, err)
							return
						}
						defer resp.Body.Close()
						<-ended
						got, err := io.ReadAll(resp.Body)
						if (err != nil) != (want == "") || !strings.Contains(string(got), want) {
							t.Errorf("%s: %d, %d bytes, %v: %.200s", long.request, resp.StatusCode, len(got), err, got)
						}
					})
				}
				started.Wait()
				r.eventually("all requests are watched", func() bool { return r.api.leases.countWatched() == len(longRequests) })
				loss.lose(t, b, ring)
				r.waitIdle()
				if exists, _ := b.Exists([]byte("unsent")); exists || b.opened != 0 {
					t.Errorf("an upload was applied, or %d values are still open", b.opened)
				}
			})
		}
	}
}

func (m *leaseMonitor) countWatched() (n int) {
	m.scanMu.Lock()
	defer m.scanMu.Unlock()
	for _, p := range m.leases {
		if l := p.Value(); l != nil && l.state.Load() == leaseWatched {
			n++
		}
	}
	return n
}

// TestLeaseEndsWithinASecond checks the delay, and that changes to other access keys end nothing.
func TestLeaseEndsWithinASecond(t *testing.T) {
	for name, lose := range map[string]func(*testing.T, *endlessBackend, keyring){
		"revoked": accessLosses["revoked"].lose,
		"expired": accessLosses["expired"].lose,
		"replaced with fewer rights": func(t *testing.T, b *endlessBackend, ring keyring) {
			ring.revoke(t, b.model, "app")
			ring.addKey(t, b.model, rand.NewChaCha8([32]byte{8}), access.Key{Name: "app", Role: access.Reader, Prefixes: []string{"own/"}})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			b, ring := newEndlessBackend(t, true)
			api, header := New(Options{Backend: serving(b)}), bearer(ring["app"])
			done := make(chan reply, 1)
			go func() { done <- doRequest(api, "GET /v1/watch?prefix=none", "", asLines, header) }()
			time.Sleep(time.Minute)
			ring.revoke(t, b.model, "reader")
			if time.Sleep(time.Minute + time.Second); len(done) > 0 {
				t.Fatalf("%s: the watch ended early: %s", name, (<-done).body)
			}
			lose(t, b, ring)
			lost := time.Now()
			if p := <-done; time.Since(lost) > time.Second/2 || !strings.Contains(p.body, `"resume"`) {
				t.Errorf("%s: after %v: %s", name, time.Since(lost), p.body)
			}
			if time.Sleep(time.Second); api.leases.armed.Load() {
				t.Error("the monitor runs without requests")
			}
		})
	}
}

// slowKeyChange is a node that confirms a change of the access keys long after applying it.
type slowKeyChange struct{ *model }

func (b slowKeyChange) ChangeKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error {
	time.Sleep(time.Second)
	if err := b.model.ChangeKeys(ctx, principal, change); err != nil {
		return err
	}
	time.Sleep(time.Second)
	return ctx.Err()
}

// TestFirstKeyOutlivesItsAnonymousRequest checks that the only copy of a secret is delivered,
// although creating it ends the caller's access.
func TestFirstKeyOutlivesItsAnonymousRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api := New(Options{Backend: serving(slowKeyChange{newModel()})})
		p := doRequest(api, "POST /v1/admin/keys", `{"name":"first","role":"admin"}`, jsonType).wantStatus(t, 201)
		if !strings.Contains(p.body, `"key":"scribe_`) {
			t.Error(p.body)
		}
	})
}

// TestSteadyReaderIsCutOff covers a client that never blocks the handler for long. Its response must
// not end like a complete one.
func TestSteadyReaderIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, ring := newEndlessBackend(t, true)
		b.put("large", strings.Repeat("v", 8<<20))
		r := httptest.NewRequest("GET", "/v1/kv/large", nil)
		r.Header.Set("Authorization", "Bearer "+ring["app"])
		time.AfterFunc(time.Second/2, func() { ring.revoke(t, b.model, "app") })
		began := time.Now()
		defer func() {
			if fault := recover(); fault != http.ErrAbortHandler || time.Since(began) > time.Second {
				t.Errorf("ended with %v after %v", fault, time.Since(began))
			}
		}()
		New(Options{Backend: serving(b)}).ServeHTTP(slowWriter{httptest.NewRecorder(), 20 * time.Millisecond}, r)
	})
}

// TestCutOffHTTP10IsAnError covers a protocol in which closing the connection ends the body.
func TestCutOffHTTP10IsAnError(t *testing.T) {
	b, ring := newEndlessBackend(t, true)
	r := newTestServer(t, func(o *Options) { o.Backend = serving(b) })
	conn := r.dial()
	defer conn.Close()
	fmt.Fprintf(conn, "POST /v1/admin/backup HTTP/1.0\r\nContent-Length: 0\r\n%s\r\n\r\n", bearer(ring["app"]))
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	ring.revoke(t, b.model, "app")
	r.waitIdle()
	if n, err := io.Copy(io.Discard, conn); err == nil {
		t.Errorf("the response ends normally after %d bytes", n)
	}
}
