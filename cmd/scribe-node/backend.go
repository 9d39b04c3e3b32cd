package main

import (
	"sync/atomic"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/discovery"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
)

// A servingNode is an open node whose status and access keys include what only the process knows.
type servingNode struct {
	*node.Node
	required  *keyRequirement   // nil if the ledger may be unprotected
	witnesses *cosigning        // nil without witnesses
	finder    *discovery.Finder // nil without discovery
}

// A backendSlot holds the current HTTP backend for the lifetime of the process: a node, or a
// placeholder while the node joins, opens or is rebuilt. A request loads the backend once and uses
// it throughout.
type backendSlot struct {
	id      uint64
	current atomic.Pointer[slotContent]
}

type slotContent struct {
	backend *httpapi.Backend
	node    *node.Node // nil unless backend is that of an open node
}

func newSlot(id uint64) *backendSlot {
	s := &backendSlot{id: id}
	s.setPlaceholder(startingPlaceholder("this node is starting"))
	return s
}

// awaitKeys marks the ledger as protected before the node is open. Until then, only the given keys
// can monitor the node. They may be nil.
func (s *backendSlot) awaitKeys(keys *access.Table) {
	a := &placeholder{id: s.id, reason: "this node is starting", code: condition.Starting, protected: true, keys: keys}
	s.setBackend(a.backend())
}

// backend returns the backend for a new request.
func (s *backendSlot) backend() *httpapi.Backend { return s.current.Load().backend }

// node returns the node that is serving, or nil.
func (s *backendSlot) node() *node.Node { return s.current.Load().node }

// hasKey reports whether key was ever written.
func (s *backendSlot) hasKey(key []byte) (bool, error) {
	b := s.backend()
	if b.Closed != nil {
		return false, b.Closed
	}
	return b.Reads.Exists(key)
}

// setBackend installs a backend without a node.
func (s *backendSlot) setBackend(b *httpapi.Backend) { s.current.Store(&slotContent{backend: b}) }

// setNode installs the backend of n. A node that replaces another in the same process must be ready
// first, so that clients never see an older state than they saw before.
func (s *backendSlot) setNode(n servingNode, rejoiner httpapi.Rejoiner) {
	b := wiring.NewBackend(n.Node)
	b.Status, b.Keys, b.Member.Rejoiner = n, n, rejoiner
	s.current.Store(&slotContent{backend: b, node: n.Node})
}

// setPlaceholder replaces the backend with the placeholder a. The key table carries over, so that a
// protected ledger never becomes unprotected while its node is closed.
func (s *backendSlot) setPlaceholder(a *placeholder) {
	a.id = s.id
	if before := s.current.Load(); before != nil {
		a.protected, a.keys = before.backend.IsProtected(), before.backend.Keys.LastAccess()
	}
	s.setBackend(a.backend())
}

// serveNode makes the open node serve the HTTP API.
func (p *process) serveNode() { p.slot.setNode(p.servingNode(), p.node.rejoin) }

// servingNode returns the open node with the services of the process.
func (p *process) servingNode() servingNode {
	return servingNode{p.node.Node, p.required, p.witnesses, p.finder}
}
