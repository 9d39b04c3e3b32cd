package sim

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A response is a subject's result for a read. All subjects must agree on common. Subjects of one
// lineage must also agree on exact, which holds seqs, hashes and proofs.
type response struct {
	line   *lineage
	common bytes.Buffer
	exact  bytes.Buffer
}

// addEntry records an entry. Segment records are left out of common.
func (a *response) addEntry(e *ledger.Entry) {
	if e.Op != tlog.OpSegment {
		fmt.Fprintf(&a.common, "%s op %d at %d %q %q %q %d bytes\n", a.line.formatSeq(e.Seq), e.Op, e.Time, e.Key, e.ContentType,
			e.Principal, e.ValueSize)
	}
	fmt.Fprintf(&a.exact, "%d\n", e.Seq)
}

// addValue records the hash of an entry's value.
func (a *response) addValue(e *ledger.Entry) error {
	sum := merkle.Hash(sha256.Sum256(e.Value))
	if e.ValueHash != (merkle.Hash{}) && e.ValueHash != sum || e.ValueSize != uint64(len(e.Value)) {
		return fmt.Errorf("entry %d has a value of %d bytes with hash %v, but declares %d and %v", e.Seq, len(e.Value), sum, e.ValueSize,
			e.ValueHash)
	}
	fmt.Fprintf(&a.exact, "value %v\n", sum)
	if e.Op != tlog.OpSegment {
		fmt.Fprintf(&a.common, "value %v\n", sum)
	}
	return nil
}

// addError records an expected error, and returns any other.
func (a *response) addError(err error) error {
	words := a.line.formatError(err)
	if words == "" {
		return err
	}
	fmt.Fprintln(&a.common, words)
	fmt.Fprintln(&a.exact, err)
	return nil
}

// query runs a read on the subject.
func (s *subject) query(o metaOp) (*response, error) {
	a := &response{line: s.line}
	err := s.response(a, o)
	size, root := s.stack.Ledger().Root()
	fmt.Fprintf(&a.exact, "%d entries with root %v\n", size, root)
	fmt.Fprintf(&a.common, "%d entries of clients\n", s.line.countBefore(size))
	return a, err
}

func (s *subject) response(a *response, o metaOp) error {
	l := s.stack.Ledger()
	sel := ledger.Selector{Kind: o.kind, Seq: s.line.seqOf(o.a), Time: s.line.timeOf(o.a)}
	switch o.do {
	case doGet, doPeek:
		look := l.Get
		if o.do == doPeek {
			look = l.Peek
		}
		e, err := look(o.key, sel)
		if err != nil {
			return a.addError(err)
		}
		a.addEntry(e)
		if e.Value == nil && o.do == doPeek { // a large value stored in a segment
			fmt.Fprintf(&a.common, "value %v\n", e.ValueHash)
			fmt.Fprintf(&a.exact, "value %v\n", e.ValueHash)
			return nil
		}
		return a.addValue(e)
	case doExists:
		is, err := l.Exists(o.key)
		fmt.Fprintln(&a.common, is)
		return err
	case doTime:
		n, err := l.SeqAtTime(sel.Time)
		fmt.Fprintf(&a.common, "%d\n", s.line.countBefore(n))
		fmt.Fprintf(&a.exact, "%d\n", n)
		return err
	case doProve:
		return s.prove(a, o.key, sel)
	case doConsistency:
		return s.consistency(a, o)
	case doDrain:
		for _, h := range s.openIters {
			if err := a.walk(h.it, h.limit); err != nil {
				return err
			}
		}
		s.openIters = nil
		return nil
	case doAll:
		return s.readAll(a)
	}
	return s.iterate(a, o)
}

// iterate walks an iterator, or leaves it open for doDrain.
func (s *subject) iterate(a *response, o metaOp) error {
	l := s.stack.Ledger()
	var it ledger.Iterator
	var err error
	limit := int(o.b % 300)
	switch o.do {
	case doScan:
		opts := ledger.ScanOptions{Start: o.key, End: o.end, Reverse: o.reverse, KeysOnly: !o.values, Leaves: o.values,
			AsOf: s.line.seqOf(o.a)}
		if o.prefix {
			opts.Start, opts.Prefix = nil, o.key
		}
		it, err = s.scan(a, opts, o.seek)
	case doHistory:
		it, err = l.History(o.key, s.line.seqOf(o.a), o.values)
	default: // doEntries; limits count only client entries
		it, err = l.Entries(ledger.EntriesOptions{From: min(s.line.seqOf(o.a), l.NextSeq()), KeysOnly: !o.values})
	}
	if err != nil {
		return err
	}
	if !o.values {
		limit = -limit - 1
	}
	if o.hold {
		s.openIters = append(s.openIters, openIterator{it, limit})
		return nil
	}
	return a.walk(it, limit)
}

// scan starts a scan. If seek is set, it records the first entries and then seeks.
func (s *subject) scan(a *response, opts ledger.ScanOptions, seek []byte) (ledger.Iterator, error) {
	l := s.stack.Ledger()
	if seek == nil {
		return l.Scan(opts)
	}
	it, err := l.Keys(opts)
	if err != nil {
		return nil, err
	}
	for range 3 {
		if it.Next() {
			a.addEntry(it.Entry())
		}
	}
	if it.Seek(seek) {
		a.addEntry(it.Entry())
	}
	return it, it.Err()
}

// walk records the first entries of an iterator, with their values unless limit is negative.
func (a *response) walk(it ledger.Iterator, limit int) error {
	defer it.Close()
	values := limit >= 0
	if !values {
		limit = -limit - 1
	}
	for limit >= 0 && it.Next() {
		e := it.Entry()
		if e.Op != tlog.OpSegment {
			limit--
		}
		a.addEntry(e)
		if values {
			fmt.Fprintf(&a.exact, "leaf %v\n", e.Leaf)
			if err := a.addValue(e); err != nil {
				return err
			}
		}
	}
	return it.Err()
}

func (s *subject) prove(a *response, key []byte, sel ledger.Selector) error {
	p, err := prove.New(s.stack.Ledger()).Prove(key, sel, nil)
	if err != nil {
		return a.addError(err)
	}
	a.addEntry(p.Entry)
	fmt.Fprintf(&a.exact, "record %x leaf %v %v in %d with root %v\n%s", p.Record, p.Leaf, p.Inclusion, p.TreeSize, p.Root, p.Checkpoint)
	if err := merkle.VerifyInclusion(p.Leaf, p.Entry.Seq, p.TreeSize, p.Inclusion, p.Root); err != nil {
		return err
	}
	g := p.Segment // whether the entry is in a segment yet, and in which, depends on the subject
	if g == nil {
		return nil
	}
	if err := s.checkSegmentRoot(g.ID, g.Root); err != nil {
		return err
	}
	return merkle.VerifyInclusion(p.Leaf, g.Ordinal, g.Entries, g.Inclusion, g.Root)
}

// checkSegmentRoot compares a segment's root with the one that other subjects built.
func (s *subject) checkSegmentRoot(id string, root merkle.Hash) error {
	if other, ok := s.line.roots[id]; ok && other != root {
		return fmt.Errorf("segment %s has root %v here, %v elsewhere", id, root, other)
	}
	s.line.roots[id] = root
	return nil
}

func (s *subject) consistency(a *response, o metaOp) error {
	size := s.stack.Ledger().NextSeq()
	from, to := min(s.line.seqOf(o.a), size), min(s.line.seqOf(o.b), size)
	old, now, proof, err := s.stack.Ledger().Consistency(from, to)
	if errors.Is(err, merkle.ErrRange) && from > to {
		return nil
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(&a.exact, "from %d with root %v to %d with root %v: %v\n", from, old, to, now, proof)
	return merkle.VerifyConsistency(from, to, old, now, proof)
}

// readAll reads the whole ledger through every read path.
func (s *subject) readAll(a *response) error {
	l := s.stack.Ledger()
	if err := checkRootMatchesEntries(l); err != nil {
		return err
	}
	for _, g := range l.Manifest().Segments {
		if err := s.checkSegmentRoot(g.ID, g.Root); err != nil {
			return err
		}
	}
	it, err := l.Entries(ledger.EntriesOptions{})
	if err != nil {
		return err
	}
	if err := a.walk(it, 1<<30); err != nil {
		return err
	}
	for _, reverse := range []bool{false, true} {
		it, err := l.Scan(ledger.ScanOptions{Reverse: reverse, Leaves: true, AsOf: ^uint64(0)})
		if err != nil {
			return err
		}
		if err := a.walk(it, 1<<30); err != nil {
			return err
		}
	}
	return s.readEveryKey(a)
}

func (s *subject) readEveryKey(a *response) error {
	l := s.stack.Ledger()
	for i, asked := range s.line.requests {
		key := asked.cmd.Ops[0].Key
		if seq := s.line.newest[string(key)]; i%23 != 0 && s.line.results[asked.at].Receipt.FirstSeq != seq {
			continue // check a few old keys and the newest version of each
		}
		if e, err := l.Get(key, ledger.Selector{}); err == nil {
			a.addEntry(e)
		} else if err := a.addError(err); err != nil {
			return err
		}
		it, err := l.History(key, ^uint64(0), false)
		if err != nil {
			return err
		}
		if err := a.walk(it, -10); err != nil {
			return err
		}
		if err := s.prove(a, key, ledger.Selector{}); err != nil {
			return err
		}
	}
	return nil
}
