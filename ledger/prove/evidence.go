package prove

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxEvidenceValue is the size of the largest value that an Evidence holds. It limits how much the
// proof's memory can grow between two calls of Progress.
const maxEvidenceValue = 32 << 10

// EvidenceOptions selects the versions for ProveEvidence.
type EvidenceOptions struct {
	Start, End []byte // key bounds; a nil End is unbounded
	From, To   int64  // the period [From, To), in microseconds; From is math.MinInt64 for no start
	History    bool   // select every version, instead of the newest version of each live key
	Values     bool
	// Progress, if set, is called at short intervals with the size of the proof so far, and with
	// its final size. An error ends the proof.
	Progress func(EvidenceSize) error
}

// EvidenceSize measures an Evidence.
type EvidenceSize struct {
	Versions   int // selected versions
	Leaves     int // records in all segments, including the selected ones
	LeafBytes  int // size of those records and of the hashes between them
	ValueBytes int // size of the selected values, if they are requested
}

// Evidence proves all versions of a key range in a period. See docs/reference/format/evidence.md
// for why it is sound.
type Evidence struct {
	// Versions is the result: in seq order with History, and otherwise in key order. Value is nil
	// unless Values is set, and may be nil for a large value.
	Versions      []ledger.Entry
	Checkpoint    sign.Signed
	AsOf          uint64
	Before, After *Bound         // Before is nil if the segments start at seq 0
	Segments      []RunOfSegment // newest first, in the compact form
	// Extract, if set, is an extract record, without its Time. Together with Leaves, which are its
	// canonical records, it replaces AsOf, the bounds and the segments.
	Extract *Bound
	Leaves  [][]byte
}

// ProveEvidence proves the versions that opts selects. It returns the errors of ProveLatest and of
// opts.Progress, and an *UnboundedError if the ledger must record a tree first.
func (pr *Prover) ProveEvidence(opts EvidenceOptions, cover Cover) (_ *Evidence, err error) {
	defer pr.report(&err)
	v, c, err := pr.acquireChain()
	if err != nil {
		return nil, err
	}
	defer v.Release()
	p, err := locatePeriod(v, c, opts.From, opts.To, pr.ledger.NextSeq())
	if err != nil {
		return nil, err
	}
	opts.Start, opts.End = pr.withoutIndexes(opts.Start, opts.End)
	e := &Evidence{AsOf: p.asOf, Before: p.before, After: p.after}
	if err := pr.collectEvidence(e, &p, opts); err != nil {
		return nil, err
	}
	if e.Checkpoint, err = pr.checkpointOverChain(p.links, max(p.asOf, p.after.Seq+1), cover); err != nil {
		return nil, err
	}
	inclusions, err := pr.includeRecords(p.links, &e.Checkpoint)
	if err != nil {
		return nil, err
	}
	for i := range inclusions {
		e.Segments[i].SegmentInclusion = inclusions[i]
	}
	for _, b := range []*Bound{e.Before, e.After} {
		if b != nil && err == nil {
			b.Inclusion, err = pr.includeLeaf(merkle.LeafHash(b.Record), b.Seq, &e.Checkpoint)
		}
	}
	return e, err
}

// collectEvidence sets the versions of e, and its segments except for their inclusion proofs.
func (pr *Prover) collectEvidence(e *Evidence, p *period, opts EvidenceOptions) error {
	c := p.links
	runs := make([]*run, len(c))
	if err := pr.ledger.ForEach(len(c), c.hasCold(), func(i int) (err error) {
		runs[i], err = beginRun(&c[i], opts.Start, math.MaxUint64)
		return c[i].WrapError(err)
	}); err != nil {
		return err
	}
	sel := selection{EvidenceOptions: opts, period: p, decided: make(map[string]bool)}
	for _, r := range slices.Backward(runs) {
		if err := sel.appendRange(r); err != nil {
			return err
		}
		part, err := r.prove(true)
		if err != nil {
			return r.t.WrapError(err)
		}
		e.Segments = append(e.Segments, part)
	}
	slices.SortFunc(sel.versions, func(a, b ledger.Entry) int {
		if opts.History {
			return cmp.Compare(a.Seq, b.Seq)
		}
		return bytes.Compare(a.Key, b.Key)
	})
	e.Versions = sel.versions
	return nil
}

// A selection collects the result of an Evidence from its runs, newest run first.
type selection struct {
	EvidenceOptions
	period   *period
	versions []ledger.Entry
	decided  map[string]bool // without History: keys whose newest version in the period was found
	size     EvidenceSize    // Leaves and LeafBytes exclude the current run
	steps    int
}

// appendRange appends the range's keys and its right neighbor to r.
func (s *selection) appendRange(r *run) error {
	var key []byte
	for r.head != nil && (s.End == nil || bytes.Compare(r.head.Key, s.End) < 0) {
		key = append(key[:0], r.head.Key...)
		if err := s.appendKey(r, key); err != nil {
			return err
		}
	}
	if err := r.appendHead(); err != nil {
		return r.t.WrapError(err)
	}
	s.size = s.sizeWith(r)
	return s.report(s.size)
}

// appendKey appends the versions of key that are in the period, or only the newest of them. It also
// appends just enough of the key's newer and older versions to prove that those versions are
// outside the result.
func (s *selection) appendKey(r *run, key []byte) error {
	if err := r.skipVersions(key, s.period.end, false); err != nil {
		return r.t.WrapError(err)
	}
	superseded := false
	for !superseded && r.isAt(key) && r.head.Seq >= s.period.first {
		s.add(r.head)
		if err := r.appendHead(); err != nil {
			return r.t.WrapError(err)
		}
		superseded = !s.History
		if !superseded {
			if err := s.step(r); err != nil {
				return err
			}
		}
	}
	if err := r.skipVersions(key, 0, superseded); err != nil {
		return r.t.WrapError(err)
	}
	return s.step(r)
}

// add copies a version in the period into the result, if it belongs there.
func (s *selection) add(version *ledger.Entry) {
	if !s.History {
		if s.decided[string(version.Key)] {
			return
		}
		s.decided[string(version.Key)] = true
		if version.Op == tlog.OpDelete {
			return
		}
	}
	s.versions = append(s.versions, s.size.addVersion(version, s.Values))
}

// addVersion counts a version of the result, and returns a copy of the version. The copy includes
// the value only if values are requested and the value is small.
func (s *EvidenceSize) addVersion(version *ledger.Entry, values bool) ledger.Entry {
	e := *version
	e.Sum()
	e.Key, e.Value = bytes.Clone(e.Key), nil
	s.Versions++
	if values {
		s.ValueBytes += int(e.ValueSize)
		if e.ValueSize <= maxEvidenceValue {
			e.Value = bytes.Clone(version.Value)
		}
	}
	return e
}

// step counts a key or version of r, and reports the progress at intervals.
func (s *selection) step(r *run) error {
	s.steps++
	if s.steps%yieldProofKeys != 0 {
		return nil
	}
	return s.report(s.sizeWith(r))
}

func (s *selection) sizeWith(r *run) EvidenceSize {
	size := s.size
	size.Leaves, size.LeafBytes = size.Leaves+len(r.records), size.LeafBytes+r.bytes
	return size
}

func (s *selection) report(size EvidenceSize) error {
	if s.Progress == nil {
		return nil
	}
	return s.Progress(size)
}
