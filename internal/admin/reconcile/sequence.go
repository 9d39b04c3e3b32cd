package reconcile

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/recovery"
)

// A sequence is a tail's place among the tails of several failovers. Their concatenation, oldest
// first, gives every write a position.
type sequence struct {
	earlier, later []*Tail
	offset         uint64            // the position of seq 0
	repeats        map[uint64]uint64 // by first seq, the positions of writes that an earlier tail also has
	held           map[string]uint64 // planner.held of the last pass
}

// ForEach opens the tails, which must be ordered oldest first, and calls process for each in that
// order. The plan of each tail takes the others into account. reserved is the ledger's reserved
// prefix.
func ForEach(ctx context.Context, c *client.Client, found []recovery.FoundTail, reserved string, process func(*Tail) error) error {
	var tails []*Tail
	for _, f := range found {
		t, err := Open(ctx, c, f, reserved)
		if err != nil {
			return err
		}
		defer t.Close()
		tails = append(tails, t)
	}
	if err := link(tails); err != nil {
		return err
	}
	for _, t := range tails {
		if err := process(t); err != nil {
			return err
		}
	}
	return nil
}

// link connects open tails, oldest first, and finds the writes that several of them have.
func link(tails []*Tail) error {
	if len(tails) < 2 {
		return nil
	}
	positions, offset := map[[sha256.Size]byte]uint64{}, uint64(0)
	for i, t := range tails {
		t.sequence = sequence{earlier: tails[:i], later: tails[i+1:], offset: offset, repeats: map[uint64]uint64{}}
		offset += t.Size
		for _, other := range tails {
			if !slices.Contains(t.keyspaces, other.names) {
				t.keyspaces = append(t.keyspaces, other.names)
			}
		}
		if err := t.forEachWindow(func(window []*write) error {
			for _, w := range window {
				id := t.identify(w)
				if at, ok := positions[id]; !ok {
					positions[id] = w.position
				} else if at < t.offset {
					t.repeats[w.seq()] = at
				}
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// identify returns a hash that is the same for a write and its repetitions in other tails.
func (t *Tail) identify(w *write) [sha256.Size]byte {
	var id []byte
	switch {
	case w.request != nil:
		id = fmt.Appendf(id, "request %q %s", w.request.Key, w.request.Request)
	case t.hasNoKey(w):
		id = fmt.Appendf(id, "entry %s", w.rows[0].LeafHash)
	default:
		for _, r := range w.rows {
			id = fmt.Appendf(id, "%s %q %q %q %s;", r.Op, r.Key(), r.Principal, r.ContentType, r.ValueHash)
		}
	}
	return sha256.Sum256(id)
}

// hasNoKey reports whether w is known to have had no idempotency key.
func (t *Tail) hasNoKey(w *write) bool {
	return w.request == nil && t.Keyed != nil && w.seq() >= t.Keyed.From
}

// precedingKeyspaces returns the keyspaces, newest first, whose appended versions precede the
// tail's remaining writes instead of conflicting with them. It omits a tail that diverges later
// than t, because that tail's companions do not record all conflicts since t.Common.
func (t *Tail) precedingKeyspaces() []keyspace {
	names := []keyspace{t.names}
	for _, e := range slices.Backward(t.earlier) {
		if e.Common <= t.Common {
			names = append(names, e.names)
		}
	}
	return names
}
