package main

import (
	"sync/atomic"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/capability"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
)

// nodeBackend is the HTTP backend of an open node. It adds the services of the process.
type nodeBackend struct {
	wiring.Backend
	required  *keyRequirement   // nil if the ledger may be unprotected
	witnesses *cosigning        // nil without witnesses
	finder    *discovery.Finder // nil without discovery
	rejoin    *recovery.RejoinService
}

// WithGate implements capability.Gateable.
func (b nodeBackend) WithGate(gate quota.Gate) any {
	b.Backend = b.Gated(gate)
	return b
}

// Package httpapi finds these interfaces by type assertion. See package capability.
var (
	_ interface {
		capability.Member
		capability.RejoinerHolder[httpapi.Rejoiner]
	} = nodeBackend{}
	_ interface {
		capability.KeyTableHolder
		capability.SubjectKeyHolder
		httpapi.IndexRebuilder
	} = (*placeholder)(nil)
	_ interface {
		capability.Gateable
		capability.KeyTableHolder
		capability.SubjectKeyHolder
		feed.BatchSource
		httpapi.Archive
		httpapi.IndexRebuilder
		httpapi.Replica
		httpapi.StateProver
	} = (*readonly.Archive)(nil)
)

// A backendSlot holds the current HTTP backend for the lifetime of the process: a node, or a
// placeholder while the node joins, opens or is rebuilt. A request loads the backend once and uses
// it throughout.
type backendSlot struct {
	id      uint64
	current atomic.Pointer[httpapi.Backend]
}

func newSlot(id uint64) *backendSlot {
	s := &backendSlot{id: id}
	s.setPlaceholder(startingPlaceholder("this node is starting"))
	return s
}

// awaitKeys marks the ledger as protected before the node is open. Until then, only the given keys
// can monitor the node. They may be nil.
func (s *backendSlot) awaitKeys(keys *access.Table) {
	s.setBackend(&placeholder{id: s.id, reason: "this node is starting", code: condition.Starting, protected: true, keys: keys})
}

// backend returns the backend for a new request.
func (s *backendSlot) backend() httpapi.Backend { return *s.current.Load() }

// setBackend installs b. A node that replaces another in the same process must be ready first, so
// that clients never see an older state than they saw before.
func (s *backendSlot) setBackend(b httpapi.Backend) { s.current.Store(&b) }

// setPlaceholder replaces the backend with the placeholder a. The key table carries over, so that a
// protected ledger never becomes unprotected while its node is closed.
func (s *backendSlot) setPlaceholder(a *placeholder) {
	a.id = s.id
	if before := s.current.Load(); before != nil {
		a.protected, a.keys = httpapi.Protected(*before), httpapi.LastAccess(*before)
	}
	s.setBackend(a)
}

// Rejoiner returns the node's failback service for httpapi.
func (o nodeBackend) Rejoiner() httpapi.Rejoiner { return o.rejoin }
