package prove

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// clientSpan returns the bounds of the clients' keys in s. A nil end is unbounded.
func (b *stateProver) clientSpan(s stateproof.Span) (start, end []byte) {
	if len(s.End) == 0 {
		s.End = nil
	}
	return b.prover.withoutIndexes(s.Start, s.End)
}

// A spanWalk visits the keys of a range in the tail and in all links, in either direction.
type spanWalk struct {
	start, end []byte
	isReverse  bool
	tail       []*ledger.Entry // the versions that remain, in the order of the walk, and newest first
	cursors    []keyCursor
}

// showRange shows a range until it reaches a limit, and adds the span that it has covered.
func (b *stateProver) showRange(r stateproof.Range) error {
	w, err := b.beginWalk(r)
	if err != nil {
		return err
	}
	var last []byte
	for key, live := w.nextKey(), uint64(0); key != nil; last, key = key, w.nextKey() {
		if last != nil && (live == r.Limit || b.isFull() || w.coldGaps() >= maxColdGaps) {
			if r.Reverse {
				r.Start = last
			} else {
				r.End = key
			}
			break
		}
		newest, err := w.showKey(key, b.proof.Size, &b.meter)
		if err != nil {
			return err
		}
		if newest.Op == tlog.OpPut && !system.IsRecord(&newest.Record) {
			b.addListed(&newest)
			live++
		}
	}
	b.proof.Spans = append(b.proof.Spans, r.Span)
	return nil
}

// beginWalk positions a walk before the first key of r.
func (b *stateProver) beginWalk(r stateproof.Range) (*spanWalk, error) {
	w := &spanWalk{isReverse: r.Reverse, cursors: make([]keyCursor, len(b.chain))}
	w.start, w.end = b.clientSpan(r.Span)
	for _, e := range b.tail {
		if w.contains(e.Key) {
			w.tail = append(w.tail, e)
		}
	}
	slices.SortStableFunc(w.tail, func(x, y *ledger.Entry) int { return w.compare(x.Key, y.Key) })
	for i := range w.cursors {
		w.cursors[i] = keyCursor{statePart: b.part(i), isReverse: r.Reverse}
	}
	return w, b.ledger.ForEach(len(b.chain), b.chain.hasCold(), func(i int) error {
		c := &w.cursors[i]
		return cmp.Or(c.begin(w.start, w.end), b.meter.step(c.statePart))
	})
}

func (w *spanWalk) contains(key []byte) bool {
	return bytes.Compare(key, w.start) >= 0 && (w.end == nil || bytes.Compare(key, w.end) < 0)
}

// compare orders keys in the direction of the walk.
func (w *spanWalk) compare(x, y []byte) int {
	if w.isReverse {
		return bytes.Compare(y, x)
	}
	return bytes.Compare(x, y)
}

// nextKey returns the next key of the range, or nil.
func (w *spanWalk) nextKey() (key []byte) {
	if len(w.tail) > 0 {
		key = w.tail[0].Key
	}
	for i := range w.cursors {
		if next := w.cursors[i].head.Key; next != nil && (key == nil || w.compare(next, key) < 0) {
			key = next
		}
	}
	if key == nil || !w.contains(key) {
		return nil
	}
	return key
}

// showKey moves past the next key. It returns the key's newest version among the first size entries,
// or the zero Entry.
func (w *spanWalk) showKey(key []byte, size uint64, meter *stateMeter) (newest ledger.Entry, _ error) {
	for ; len(w.tail) > 0 && bytes.Equal(w.tail[0].Key, key); w.tail = w.tail[1:] {
		if newest.Key == nil {
			newest = *w.tail[0]
		}
	}
	for i := range w.cursors {
		if c := &w.cursors[i]; bytes.Equal(c.head.Key, key) {
			e, err := c.passKey(size)
			if err = cmp.Or(err, meter.step(c.statePart)); err != nil {
				return e, err
			}
			if newest.Key == nil {
				newest = e
			}
		}
	}
	return newest, nil
}

func (w *spanWalk) coldGaps() (n int) {
	for i := range w.cursors {
		n += w.cursors[i].coldGaps
	}
	return n
}

// A keyCursor walks the keys of one link. Its head is always shown, so that the walk can end at any key.
type keyCursor struct {
	*statePart
	isReverse bool
	at        uint64       // the ordinal of head
	head      ledger.Entry // the nearest version of the next key; zero if there is none
	coldGaps  int
}

// begin moves to the first key from the bound at which the walk starts, and shows the leaf before it.
func (c *keyCursor) begin(start, end []byte) (err error) {
	ordinal := c.Entries
	if !c.isReverse {
		ordinal, err = c.search(start, math.MaxUint64)
	} else if end != nil {
		ordinal, err = c.search(end, math.MaxUint64)
	}
	if err != nil {
		return err
	}
	if _, err := c.showAround(ordinal); err != nil {
		return err
	}
	if c.isReverse {
		ordinal--
	}
	return c.moveTo(ordinal)
}

// moveTo sets the head. The ordinal can be beyond either end of the link, where it wraps around.
func (c *keyCursor) moveTo(ordinal uint64) error {
	c.at, c.head = ordinal, (ledger.Entry{})
	if ordinal >= c.Entries {
		return nil
	}
	e, err := c.show(ordinal)
	if err == nil && e.Op != tlog.OpSegment {
		c.head = *e
	}
	return err
}

func (c *keyCursor) advance() error {
	if c.isReverse {
		return c.moveTo(c.at - 1)
	}
	return c.moveTo(c.at + 1)
}

// passKey moves past the versions of the head's key. It returns the newest one among the first size
// entries, or the zero Entry. It searches for the end of many versions, and leaves gaps between them.
func (c *keyCursor) passKey(size uint64) (newest ledger.Entry, err error) {
	key := c.head.Key
	for n := 0; err == nil && bytes.Equal(c.head.Key, key); n++ {
		if c.head.Seq < size && (newest.Key == nil || c.isReverse) {
			newest = c.head
		}
		if n == minGap {
			return c.skipKey(size)
		}
		err = c.advance()
	}
	return newest, err
}

// skipKey is like passKey, but shows only the last version, and the newest one with its predecessor.
func (c *keyCursor) skipKey(size uint64) (newest ledger.Entry, _ error) {
	key := c.head.Key
	if c.IsCold() {
		c.coldGaps++
	}
	ordinal, err := c.search(key, size-1)
	if err != nil {
		return newest, err
	}
	e, err := c.showAround(ordinal)
	if err != nil {
		return newest, err
	}
	if e != nil && bytes.Equal(e.Key, key) {
		newest = *e
	}
	if c.isReverse {
		ordinal, err = c.search(key, math.MaxUint64)
	} else {
		ordinal, err = c.search(keyAfter(key), math.MaxUint64)
		ordinal--
	}
	if err != nil {
		return newest, err
	}
	// Moving back would make the cursor pass the same keys again.
	if (c.isReverse && ordinal > c.at) || (!c.isReverse && ordinal < c.at) {
		return newest, c.CorruptError(fmt.Sprintf("the index is inconsistent with entry %d", c.head.Seq))
	}
	if err := c.moveTo(ordinal); err != nil {
		return newest, err
	}
	return newest, c.advance()
}
