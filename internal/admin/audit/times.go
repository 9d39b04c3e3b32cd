package audit

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
)

// timeCheck verifies that entry times never decrease with seq. Reads as of a time and limits on the
// age of a response rely on that.
type timeCheck struct {
	next, end uint64 // the seqs that remain to be checked
	last      *int64 // time of entry next-1; nil if it is unknown
	found     []Finding
}

// startTimeCheck returns a check of the entries from the first unaudited one up to end.
func (a *Auditor) startTimeCheck(end uint64) timeCheck {
	c := timeCheck{next: a.state.Audited(), end: end}
	if t := a.state.LastTime; t != nil && c.next > 0 {
		c.last = new(*t)
	}
	return c
}

// add checks an entry against its predecessor. It ignores an entry that it has already passed.
func (c *timeCheck) add(seq uint64, micros int64) {
	if seq < c.next || seq >= c.end {
		return
	}
	if c.last == nil {
		c.last = new(int64)
	} else if seq == c.next && micros < *c.last && len(c.found) < maxReported {
		format := func(t int64) string { return time.UnixMicro(t).UTC().Format(time.RFC3339Nano) }
		c.found = append(c.found, Finding{Kind: KindInvariant, Seq: new(seq), Problem: fmt.Sprintf(
			"its time is %s, but the previous entry's is %s: times must never decrease, so reads as of a time may be wrong",
			format(micros), format(*c.last))})
	}
	c.next, *c.last = seq+1, micros
}

// report moves the findings to r if the entries are the signed ones. Otherwise it discards them,
// because the modified entries are reported instead.
func (c *timeCheck) report(r *Report, signed bool, segment, file string) {
	if !signed {
		c.last, c.found = nil, nil
	}
	for _, f := range c.found {
		f.Segment, f.File = segment, file
		r.add(f)
	}
	r.More = r.More || len(c.found) == maxReported
	c.found = nil
}

// recoverLastTime reads the time of the last audited entry, for a state that does not have it.
func (s *feedAudit) recoverLastTime(ctx context.Context) error {
	n := s.p.frontier.Size()
	if s.times.last != nil || n == 0 || n == s.p.to.Size {
		return nil
	}
	p := &treeCursor{tree: s.feed, to: s.p.to}
	if err := p.jumpTo(ctx, n-1); err != nil {
		return s.p.recordVerdict(false, err)
	}
	for e, err := range s.feed.Entries(ctx, n-1, n) {
		if err != nil {
			return err
		}
		if !s.a.opts.NoValues {
			e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
		}
		p.frontier.AppendLeaves([]merkle.Hash{s.leaf.hashRecord(&e.Record)})
		if p.frontier.Root() == s.p.frontier.Root() {
			s.times.last = new(e.Time)
			return nil
		}
	}
	s.r.add(Finding{Kind: KindEntry, File: s.feed.Name(), Seq: new(n - 1), Problem: "the entry is not the one that was audited"})
	return nil
}
