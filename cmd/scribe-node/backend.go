package main

import (
	"context"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// opened joins the writes and barriers of a node with the reads of its ledger.
type opened struct {
	httpapi.Reader
	*node.Node
	awaitsKey bool              // access.admin_key_file is set
	witnesses *cosigning        // nil for none
	finder    *discovery.Finder // nil without discovery
	rejoin    *recovery.RejoinService
}

// OpenSnapshot implements httpapi.Snapshots.
func (o opened) OpenSnapshot(ctx context.Context) (httpapi.Snapshot, error) {
	return backup.Open(ctx, o.Node)
}

// slot holds what the HTTP API serves, for the life of the process: a node or, while it joins, is opened or is rebuilt, an
// absent one. A request takes out what is in it when it comes, and goes on with that.
type slot struct {
	id  uint64
	now atomic.Pointer[httpapi.Backend]
}

func newSlot(id uint64) *slot {
	s := &slot{id: id}
	s.empty(starting("this node is starting"))
	return s
}

// awaitKeys says, before there is a node, that its ledger is protected: until then nobody can show a key.
func (s *slot) awaitKeys() {
	s.fill(&absent{id: s.id, why: "this node is starting", code: condition.Starting,
		keysErr: &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "the ledger is protected, and this node is starting and does not have its keys yet"}})
}

// backend is what a request that comes now is served by.
func (s *slot) backend() httpapi.Backend { return *s.now.Load() }

// fill puts a node in. One that takes the place of another in the same process must be ready: whoever was answered by the
// one before must not be shown a state that is older.
func (s *slot) fill(b httpapi.Backend) { s.now.Store(&b) }

// empty takes the node out. Its keys stay: a protected ledger is never open because its node is not there.
func (s *slot) empty(a *absent) {
	a.id = s.id
	if before := s.now.Load(); before != nil {
		a.keys, a.keysErr = (*before).Access()
	}
	s.fill(a)
}
