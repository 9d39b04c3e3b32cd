package httpapi

import (
	"bytes"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
)

// barrier makes the reads that follow as fresh as the query asks.
func (c *call) barrier(q *query) error {
	want, err := q.consistency()
	if err != nil {
		return err
	}
	if !want.stale {
		return c.backend.Barrier(c.unhurried())
	}
	c.age, c.alone = c.staleness(), !want.bounded
	if want.bounded {
		if err := c.keep(want.maxStaleness); err != nil {
			return err
		}
	}
	c.ageHeader()
	return c.applied()
}

// applied tells how far the state is that a stale read is about to see. It is called before the read, so what is read is
// at least that far.
func (c *call) applied() error {
	next := c.backend.NextSeq()
	if next == 0 {
		return c.present()
	}
	c.seen, c.stale = next-1, true
	c.head.addUint("X-Scribe-Applied", c.seen)
	return nil
}

// present tells an empty ledger from none at all, of which any read is an error.
func (c *call) present() error {
	_, err := c.backend.Exists([]byte{0})
	return err
}

// Archive is a Backend that knows only what its ledger has published.
type Archive interface{ Archived() }

// mayLag says whether a read may miss writes that were acknowledged before it began.
func (c *call) mayLag() bool {
	_, archive := c.backend.(Archive)
	return c.alone || archive || c.age.AtMost > 0
}

// undecided says that what a read finds between two keys may lack what this node answered with before it was started again.
func (c *call) undecided(start, end []byte) error {
	if !c.alone {
		return nil
	}
	if !c.bounded() {
		return c.backend.Undecided(start, end)
	}
	for _, own := range c.who.Spans(access.Span{Start: start, End: end}) {
		if err := c.backend.Undecided(own.Start, own.End); err != nil {
			return err
		}
	}
	return nil
}

// missing is the answer of a read that has failed with err: that a key or a version is not there is said only as far as it is known.
func (c *call) missing(key []byte, sel ledger.Selector, err error) error {
	p := classify(err, false)
	if p.status != http.StatusNotFound {
		return err
	}
	settled := (sel.Kind == ledger.BySeq || sel.Kind == ledger.AsOfSeq) && sel.Seq < c.backend.NextSeq()
	if !settled {
		if unknown := c.undecided(key, append(bytes.Clone(key), 0)); unknown != nil {
			return unknown
		}
	}
	switch {
	case p.hasSeq: // that the key was deleted then stays true
	case !settled && c.mayLag():
		p.detail = "the entries that are known here hold no such version; the ledger may be further"
	case !settled && sel.Kind == ledger.BySeq:
		p.detail = "the ledger has no entry with that seq yet"
	case sel.Kind == ledger.AsOfSeq:
		p.detail = "the key has no version at or before that seq"
	case sel.Kind == ledger.AsOfTime:
		p.detail = "the key has no version at or before that time"
	}
	return p
}
