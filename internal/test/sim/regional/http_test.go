package regional

import (
	"context"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing/iotest"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/transferplan"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Watchers and the operator's commands use the production client and HTTP API, so they need
// goroutines. Runs are reproducible nevertheless: each caller has its own instant between two
// steps of the world, its slot, and touches a node only then. Within the slot, each request has its
// own delay, because goroutines that wake at the same instant run in random order.

// A caller is an http.RoundTripper that serves requests in process.
type caller struct {
	w     *world
	slot  time.Duration              // offset within a step
	route func(host string) *process // may return nil
	// served, if set, is called when a machine has ended its response to a watch.
	served func(*process)

	mu   sync.Mutex // guards the fields below; one command makes concurrent requests
	rand *rand.Rand
}

const (
	slotLength = 2 * time.Millisecond
	// A caller's requests may begin during slotWindow, and are delayed by less than maxRequestDelay.
	slotWindow      = slotLength / 4
	maxRequestDelay = 5 * time.Microsecond
)

// turnKey is the context key of a request's function that waits for its next turn.
type turnKey struct{}

func newCaller(w *world, number int) *caller {
	return &caller{w: w, slot: time.Duration(number)*slotLength + slotLength/2, route: w.machineAt, rand: rand.New(rand.NewPCG(w.rand.Uint64(), 0))}
}

// newClient returns a client for a host whose randomness comes from the seed.
func (c *caller) newClient(host string) (*client.Client, error) {
	return client.New([]string{"http://" + host}, client.Options{HTTPClient: &http.Client{Transport: c},
		MinBackoff: 500 * time.Millisecond, MaxBackoff: time.Second, Rand: func() float64 { return 0.5 },
		NewKey: func() string {
			c.mu.Lock()
			defer c.mu.Unlock()
			return fmt.Sprintf("%016x", c.rand.Uint64())
		}})
}

// awaitSlot blocks until it is the caller's turn.
func (c *caller) awaitSlot(delay time.Duration) {
	step := c.w.step
	sinceSlot := (time.Duration(time.Now().UnixNano()) - c.slot) % step
	if sinceSlot >= slotWindow {
		delay += step - sinceSlot
	}
	time.Sleep(delay)
	c.w.supervisor.handover.Add(1)
}

func (c *caller) RoundTrip(r *http.Request) (*http.Response, error) {
	delay := time.Duration(crc32.ChecksumIEEE([]byte(r.URL.String()))) % maxRequestDelay
	awaitTurn := func() { c.awaitSlot(delay) }
	awaitTurn()
	c.mu.Lock()
	p := c.route(r.URL.Host)
	if p == nil || p.Node == nil || r.Context().Err() != nil {
		c.mu.Unlock()
		return nil, syscall.ECONNREFUSED
	}
	api := p.api()
	p.woken = true
	c.mu.Unlock()
	ctx, cancel := context.WithCancel(context.WithValue(r.Context(), turnKey{}, awaitTurn))
	defer cancel()
	in := httptest.NewRequestWithContext(ctx, r.Method, r.URL.RequestURI(), r.Body)
	in.Header, in.ContentLength = r.Header, r.ContentLength
	out, running := &response{ResponseRecorder: httptest.NewRecorder()}, p.Node
	if r.URL.Path == "/v1/watch" {
		out.disconnect = cancel
	}
	isAborted := serveAborting(api, out, in)
	c.w.supervisor.handover.Add(1) // the world may have taken steps meanwhile
	if isAborted && !out.Flushed || p.Node != running {
		return nil, syscall.ECONNRESET
	}
	if isAborted {
		partial := out.Result()
		partial.Body = io.NopCloser(io.MultiReader(partial.Body, iotest.ErrReader(syscall.ECONNRESET)))
		return partial, nil
	}
	if out.disconnect != nil && c.served != nil {
		c.served(p)
	}
	return out.Result(), nil
}

// serveAborting serves a request, and reports whether the handler aborted the connection.
func serveAborting(h http.Handler, w http.ResponseWriter, r *http.Request) (isAborted bool) {
	defer func() {
		if fault := recover(); fault != nil {
			if isAborted = fault == http.ErrAbortHandler; !isAborted {
				panic(fault)
			}
		}
	}()
	h.ServeHTTP(w, r)
	return false
}

// A response ends a watch once it has sent the existing entries, as a proxy with a short timeout
// would. A watcher therefore resumes constantly.
type response struct {
	*httptest.ResponseRecorder
	disconnect func() // nil unless it is a watch
}

func (r *response) WriteHeader(status int) {
	if r.ResponseRecorder.WriteHeader(status); r.disconnect != nil {
		time.AfterFunc(time.Millisecond, r.disconnect)
	}
}

// A server is a machine's HTTP API, which outlives the incarnations of its node.
type server struct {
	api     *httpapi.API
	node    *node.Node
	backend *httpapi.Backend
}

// api returns the machine's API, serving its current node.
func (p *process) api() *httpapi.API {
	if p.server == nil {
		s := new(server)
		s.api = httpapi.New(httpapi.Options{Backend: func() *httpapi.Backend { return s.backend }, Region: p.region, RequestTimeout: 3 * time.Second})
		p.server = s
	}
	if p.server.node != p.Node {
		n, b := &backend{p.Node}, wiring.NewBackend(p.Node)
		b.Keys, b.Replica, b.Member.Writes, b.Member.Cluster, b.Member.Rejoiner = n, n, n, n, p.rejoin
		b.Member.Books = n
		p.server.node, p.server.backend = p.Node, b
	}
	return p.server.api
}

// A backend is a node as the API sees it. A call that a node's step unblocks returns only in the
// caller's next slot.
type backend struct{ *node.Node }

func resume(ctx context.Context) { ctx.Value(turnKey{}).(func())() }

func (b *backend) Barrier(ctx context.Context) error {
	defer resume(ctx)
	return b.Node.Barrier(ctx)
}

func (b *backend) Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	defer resume(ctx)
	return b.Node.Write(ctx, cmd)
}

// DecideTransfers resumes after each of its waits, which all precede a new context.
func (b *backend) DecideTransfers(newContext func() context.Context, plan *transferplan.Plan) error {
	defer resume(newContext())
	return b.Node.DecideTransfers(func() context.Context {
		resume(newContext())
		return newContext()
	}, plan)
}

func (b *backend) AwaitLeader(ctx context.Context) {
	defer resume(ctx)
	b.Node.AwaitLeader(ctx)
}

func (b *backend) Join(ctx context.Context, r nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	defer resume(ctx)
	return b.Node.Join(ctx, r)
}

func (b *backend) Leave(ctx context.Context, id uint64) error {
	defer resume(ctx)
	return b.Node.Leave(ctx, id)
}

func (b *backend) Promote(ctx context.Context, id uint64) error {
	defer resume(ctx)
	return b.Node.Promote(ctx, id)
}

func (b *backend) Demote(ctx context.Context, id uint64) error {
	defer resume(ctx)
	return b.Node.Demote(ctx, id)
}

func (b *backend) Transfer(ctx context.Context, id uint64) error {
	defer resume(ctx)
	return b.Node.Transfer(ctx, id)
}
