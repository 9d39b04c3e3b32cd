package ledger

import (
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/segfile"
)

// A client's gate reaches the object store without a parameter in each read. The ledger of WithGate
// acquires gated views, which return gated copies of their evicted tables, whose sources pass the gate
// before each request. A copy shares all mutable state with its original.
//
// view.tables has the originals. Code that reads from one of them for a client must call view.gated.
// Anything that outlives the read, such as cachedTrees, must keep the original.

// WithGate returns the same ledger for the reads of one client. A read passes gate before each request
// to the object store, and fails with the gate's error. Reads of local and cached data never use the
// gate, and neither does the work that the ledger does for all clients. The result is only for reading.
func (l *Ledger) WithGate(gate quota.Gate) *Ledger {
	gated := &Ledger{core: l.core, gate: gate}
	gated.handle = ReadHandle{gated, gated}
	return gated
}

// acquire is like views.acquire, but the view has the ledger's gate.
func (l *Ledger) acquire() (*view, error) {
	v, err := l.views.acquire()
	if err != nil || l.gate == nil || !v.hasCold {
		return v, err
	}
	return &view{viewState: v.viewState, gate: l.gate}, nil
}

// gated returns the table through which v reads t, which may be nil.
func (v *view) gated(t *table) *table {
	if t == nil || v.gate == nil || !t.isCold() {
		return t
	}
	return t.withGate(v.gate)
}

// withGate returns a copy of t whose reads of the store pass gate.
func (t *table) withGate(gate quota.Gate) *table {
	gated := *t
	gated.Table, gated.gate, gated.ungated = t.Table.WithGate(gate), gate, t.shared()
	return &gated
}

// shared returns the original of t, which is t unless it came from withGate.
func (t *table) shared() *table {
	if t.ungated != nil {
		return t.ungated
	}
	return t
}

// A gateRelay forwards to the gate of the current borrower of a table.
type gateRelay struct{ quota.Gate }

// borrow is like gated, but reuses copies, so that a lookup in a cached block allocates none. The
// caller must call giveBack on the result, and must not use it afterward.
func (v *view) borrow(t *table) *table {
	if v.gate == nil || !t.isCold() {
		return t
	}
	borrowed, ok := t.spares.Get().(*table)
	if !ok {
		borrowed = t.withGate(new(gateRelay))
	}
	borrowed.gate.(*gateRelay).Gate = v.gate
	return borrowed
}

// giveBack ends the use of a result of view.borrow.
func (t *table) giveBack() {
	if relay, isBorrowed := t.gate.(*gateRelay); isBorrowed {
		relay.Gate = nil
		t.spares.Put(t)
	}
}

// withGate returns a forwardingSource for the gated form of s's source. It is not named WithGate, which
// the types that embed s would inherit, and with which they would lose their own methods.
func (s forwardingSource) withGate(gate quota.Gate) forwardingSource {
	return forwardingSource{segfile.WithGate(s.Source, gate)}
}

// WithGate implements segfile.Gateable.
func (s coldSource) WithGate(gate quota.Gate) segfile.Source {
	return coldSource{s.withGate(gate), s.t}
}

// WithGate implements segfile.Gateable.
func (s *thinSource) WithGate(gate quota.Gate) segfile.Source {
	gated := *s
	gated.forwardingSource = s.withGate(gate)
	return &gated
}

// WithGate implements segfile.Gateable. The table is open by then, so the buffer is no longer needed.
func (h *bufferedTail) WithGate(gate quota.Gate) segfile.Source { return h.withGate(gate) }

// WithGate implements segfile.Gateable.
func (s proofBlockSource) WithGate(gate quota.Gate) segfile.Source {
	return proofBlockSource{s.withGate(gate), s.blocks}
}
