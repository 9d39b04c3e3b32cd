package httpapi

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/server/feed"
)

// Each handler type serves one group of routes. It holds the state that the group shares, and the
// request's backend. The backend can change between requests, so every request
// runs on its own copy of the handler, which does not allocate.

// bind returns a function that turns a method of the handler type H into a route handler.
// withBackend returns the handler for a request's backend.
func bind[H any](withBackend func(*Backend) H) func(func(H, *call) error) func(*call) error {
	return func(method func(H, *call) error) func(*call) error {
		return func(c *call) error { return method(withBackend(c.backend), c) }
	}
}

// kvHandler serves reads and writes of single keys, and batches.
type kvHandler struct {
	backend    *Backend
	opt        *Options
	chunkPool  *sync.Pool // shared read buffers
	keyChanges *keyChangeCache
	writes     writeLimits
}

func (h kvHandler) withBackend(b *Backend) kvHandler {
	h.backend = b
	return h
}

// listHandler serves key histories, range scans, index queries and the list of entries.
type listHandler struct {
	reads EntryReader
}

func (h listHandler) withBackend(b *Backend) listHandler {
	h.reads = b.Reads
	return h
}

// proofHandler serves proofs, checkpoints and tiles.
type proofHandler struct {
	backend  *Backend
	opt      *Options
	evidence *evidenceLimits
}

func (h proofHandler) withBackend(b *Backend) proofHandler {
	h.backend = b
	return h
}

// streamHandler serves watches and write streams.
type streamHandler struct {
	backend *Backend
	opt     *Options
	budget  *quota.Budget
	closing context.Context // done once the server shuts down

	hub              *feed.Hub
	watches, streams *concurrencyLimit
	commands         *streamCommands
	writers          *recentWriters // shared with kvHandler, whose lists make way for another caller's stream
}

func newStreamHandler(closing context.Context, opt *Options, budget *quota.Budget, writers *recentWriters) streamHandler {
	return streamHandler{
		opt:      opt,
		budget:   budget,
		closing:  closing,
		hub:      feed.NewHub(func() feed.Ledger { return watchedLedger(opt.Backend()) }),
		watches:  newConcurrencyLimit("watches", opt.MaxWatches, opt.Registerer),
		streams:  newConcurrencyLimit("streams", opt.MaxStreams, opt.Registerer),
		commands: newStreamCommands(opt.Registerer),
		writers:  writers,
	}
}

func (h streamHandler) withBackend(b *Backend) streamHandler {
	h.backend = b
	return h
}

// clusterHandler serves cluster status, membership changes, upgrades and failover.
type clusterHandler struct {
	backend *Backend
	opt     *Options
}

func (h clusterHandler) withBackend(b *Backend) clusterHandler {
	h.backend = b
	return h
}

// adminHandler serves storage maintenance, backups, failback and debug data.
type adminHandler struct {
	backend *Backend
	opt     *Options
	closing context.Context // done once the server shuts down
	backups *concurrencyLimit
}

func (h adminHandler) withBackend(b *Backend) adminHandler {
	h.backend = b
	return h
}

// keysHandler manages access keys and the signing key.
type keysHandler struct {
	backend *Backend
}

func (h keysHandler) withBackend(b *Backend) keysHandler {
	h.backend = b
	return h
}

// accountsHandler lists, declares and drops books, and reports the units of their accounts.
type accountsHandler struct {
	opt     *Options
	backend *Backend
}

func (h accountsHandler) withBackend(b *Backend) accountsHandler {
	h.backend = b
	return h
}

// indexHandler lists, adds, rebuilds and drops indexes.
type indexHandler struct {
	backend *Backend
}

func (h indexHandler) withBackend(b *Backend) indexHandler {
	h.backend = b
	return h
}

// subjectHandler erases subjects, proves erasures and manages the key store.
type subjectHandler struct {
	backend *Backend
	closing context.Context // done once the server shuts down
}

func (h subjectHandler) withBackend(b *Backend) subjectHandler {
	h.backend = b
	return h
}

// healthHandler serves health probes, metrics and the home page.
type healthHandler struct {
	backend  *Backend
	opt      *Options
	metrics  *metrics
	budget   *quota.Budget
	inFlight *atomic.Int64
	draining *atomic.Bool

	homeLinks map[string]string // complete once all routes have been added
}

func (h healthHandler) withBackend(b *Backend) healthHandler {
	h.backend = b
	return h
}
