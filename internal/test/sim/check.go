package sim

import (
	"bytes"
	"cmp"
	"math"
	"strconv"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// A version is an entry of a key in the final ledger.
type version struct {
	seq     uint64
	deleted bool
}

func (v version) compare(seq uint64) int { return cmp.Compare(v.seq, seq) }

// checkFinalState checks the ledger of the converged cluster against the client history.
func (w *World) checkFinalState() {
	var first *replica
	for _, r := range w.nodes {
		if r.node == nil {
			continue
		}
		if first == nil || first.hasBitRot {
			first = r // prefer a node whose whole ledger is readable
		}
		size, root := r.node.Ledger().Root()
		if s, x := first.node.Ledger().Root(); s != size || x != root {
			w.failf("nodes %d and %d have %d and %d entries, roots %v and %v", first.id, r.id, s, size, x, root)
		}
	}
	versions := w.checkEntries(first)
	for _, r := range w.nodes {
		if r.node != nil && w.failed == nil {
			if err := w.keys.checkTable(r.node.Ledger(), r.node.Ledger().NextSeq()); err != nil {
				w.failf("node %d: %w", r.id, err)
			}
		}
	}
	if w.failed == nil {
		w.checkAttempts(math.MaxUint64)
		w.payer.checkOutcomes()
	}
	if err := w.signatures.checkLedger(first.node.Ledger()); err != nil && w.failed == nil {
		w.failf("node %d: %w", first.id, err)
	}
	for i := range w.history.keys {
		if w.failed == nil {
			w.checkKey(int32(i), versions[i])
		}
	}
	if w.bucket != nil && w.failed == nil {
		w.bucket.checkFinalState(first, versions)
	}
	w.stats.Segments += uint64(len(first.node.Ledger().Manifest().Segments))
}

// checkEntries reads the whole ledger and checks that seqs are dense, that a client requested every
// entry, and that each attempt was applied atomically. It returns the versions of each key.
func (w *World) checkEntries(r *replica) [][]version {
	h := &w.history
	versions := make([][]version, len(h.keys))
	keys := make(map[string]int32, len(h.keys))
	for i := range h.keys {
		keys[string(h.keys[i].name)] = int32(i)
	}
	it, err := r.node.Ledger().Entries(ledger.EntriesOptions{})
	if err != nil {
		w.failf("node %d cannot read its ledger: %w", r.id, err)
		return versions
	}
	defer it.Close()
	seq, recorded := uint64(0), recordedRanges{}
	for ; it.Next(); seq++ {
		e := it.Entry()
		if e.Op == tlog.OpSegment {
			w.checkSegment(e, &recorded)
		}
		if e.Seq != seq {
			w.failf("found entry %d, want %d", e.Seq, seq)
			return versions
		}
		if e.Op != tlog.OpSegment {
			w.keys.observeEntry(e)
			w.payer.observeEntry(e)
		}
		if k, ok := keys[string(e.Key)]; ok && e.Op != tlog.OpSegment {
			w.checkEntry(e, k)
			versions[k] = append(versions[k], version{seq: e.Seq, deleted: e.Op == tlog.OpDelete})
		}
	}
	if it.Err() != nil {
		w.failf("node %d cannot read entry %d: %w", r.id, seq, it.Err())
	}
	if size, _ := r.node.Ledger().Root(); size != seq {
		w.failf("node %d has %d entries but returns %d", r.id, size, seq)
	}
	return versions
}

// checkSegment checks a segment record. A flushed memtable must directly follow the previous one,
// apart from the trees that it absorbs. A compaction must lie within the range that is already
// recorded.
func (w *World) checkSegment(e *ledger.Entry, recorded *recordedRanges) {
	d, err := tlog.ParseDescriptor(e.Value)
	switch end := recorded.end; {
	case err != nil || string(e.Key) != d.ID():
		w.failf("entry %d records segment %q as %x", e.Seq, e.Key, e.Value)
	case d.LastSeq < end:
		w.stats.Compactions++
	case (d.FirstSeq < end && !w.cfg.Trees) || !recorded.extend(d):
		w.failf("entry %d records segment %s after seq %d", e.Seq, e.Key, end)
	case d.FirstSeq < end:
		w.stats.Absorbed++
	}
}

// checkEntry checks a client entry against the attempt named by its principal.
func (w *World) checkEntry(e *ledger.Entry, key int32) {
	h := &w.history
	n, err := strconv.Atoi(e.Principal)
	if err != nil || n < 0 || n >= len(h.attempts) {
		w.failf("entry %d names unknown attempt %q", e.Seq, e.Principal)
		return
	}
	a := h.attempts[n]
	o := &h.ops[a.op]
	if a.applied == 0 {
		a.seq = e.Seq
	}
	i := a.applied
	a.applied++
	if i >= int(o.keyCount) || e.Seq != a.seq+uint64(i) || o.keys[i] != key {
		w.failf("entry %d, %s, is write %d of attempt %d, which began at seq %d and has %d writes", e.Seq, e.Key, i, n, a.seq,
			o.keyCount)
		return
	}
	if (e.Op == tlog.OpDelete) != (o.kind == opDelete) || (e.Op == tlog.OpPut && !h.matchesValue(e, a.op, i)) {
		w.failf("entry %d, %s, differs from the request of attempt %d", e.Seq, e.Key, n)
	}
}

// matchesValue reports whether e has the value that the operation wrote.
func (h *history) matchesValue(e *ledger.Entry, op int32, key int) bool {
	h.scratch = h.value(h.scratch, op, key)
	return bytes.Equal(e.Value, h.scratch)
}

// checkRead checks a value that was read against the operation that wrote it.
func (h *history) checkRead(w *World, o *operation, e *ledger.Entry) {
	n, err := strconv.Atoi(e.Principal)
	if err != nil || n < 0 || n >= len(h.attempts) {
		w.failf("a read of %s returned entry %d of unknown attempt %q", e.Key, e.Seq, e.Principal)
		return
	}
	from := h.attempts[n].op
	for i := range h.ops[from].keyCount {
		if h.ops[from].keys[i] == o.keys[0] {
			if !h.matchesValue(e, from, int(i)) {
				w.failf("a read of %s returned entry %d with a value that attempt %d did not write", e.Key, e.Seq, n)
			}
			return
		}
	}
	w.failf("a read of %s returned entry %d of attempt %d, which did not write that key", e.Key, e.Seq, n)
}

// checkAttempts checks, for the first size entries, that no acknowledged write is lost or moved,
// that no rejected write was applied, and that no operation took effect twice.
func (w *World) checkAttempts(size uint64) {
	h := &w.history
	effects := make([]int, len(h.ops))
	for _, a := range h.attempts {
		o := &h.ops[a.op]
		if a.applied == 0 {
			continue
		}
		if a.applied != int(o.keyCount) {
			w.failf("attempt %d is a batch of %d, but %d entries were applied", a.number, o.keyCount, a.applied)
		}
		if a.state == attemptRejected {
			w.failf("attempt %d was rejected as not applied, but is entry %d", a.number, a.seq)
		}
		effects[a.op]++
		if effects[a.op] > 1 {
			w.failf("operation %d (idempotent: %t) has taken effect twice; the second time was attempt %d in entry %d", a.op, o.idempotent,
				a.number, a.seq)
		}
		switch {
		case o.state == opDone && o.seq != a.seq:
			w.failf("operation %d was acknowledged as entry %d, but attempt %d is entry %d", a.op, o.seq, a.number, a.seq)
		case o.state == opDone, o.state == opUncertain:
		case o.uncertain:
			o.state = opUncertain // an earlier attempt arrived late
		default:
			w.failf("operation %d was abandoned as not applied, but attempt %d is entry %d", a.op, a.number, a.seq)
		}
		if o.state == opUncertain {
			o.seq = a.seq
		}
	}
	for i := range h.ops {
		o := &h.ops[i]
		if o.state == opDone && o.kind <= opDelete && o.seq < size && effects[i] == 0 {
			w.failf("operation %d was acknowledged as entry %d, which is lost", i, o.seq)
		}
		o.effect = effects[i] > 0
	}
}

// checkKey checks that each read of a key returned the newest version on its node, that all nodes
// now return the final version, and that the key's history is linearizable.
func (w *World) checkKey(k int32, versions []version) {
	key := &w.history.keys[k]
	for _, op := range key.ops {
		o := &w.history.ops[op]
		if o.kind < opGet || o.state != opDone {
			continue
		}
		i := len(versions)
		for i > 0 && versions[i-1].seq >= o.view {
			i--
		}
		switch {
		case i == 0 && !o.found && !o.deleted:
		case i > 0 && versions[i-1].seq == o.seq && versions[i-1].deleted == o.deleted && o.found != o.deleted:
		default:
			w.failf("a %s of %s at size %d returned entry %d, found %t, deleted %t, which does not match the ledger", o.kind,
				key.name, o.view, o.seq, o.found, o.deleted)
			return
		}
	}
	for _, r := range w.nodes {
		if r.node == nil {
			continue
		}
		e, err := r.node.Ledger().Get(key.name, ledger.Selector{})
		if !matchesVersions(versions, e, err) && !(r.hasBitRot && err != nil) {
			w.failf("node %d returns %+v, %v for %s at the end", r.id, e, err, key.name)
		}
	}
	w.checkLinear(k, versions)
}
