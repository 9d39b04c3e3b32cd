package ledger

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"sort"

	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxLookupLag limits the entries that applying a command examines for its range checks. The limit
// affects the outcome of commands, so it is part of the command format.
const maxLookupLag = 1 << 18

// Evaluate evaluates checks against the current state, without the log. It returns the ledger size
// at which they all hold, a *PreconditionError, or one of the errors of Check.
func (l *Ledger) Evaluate(ctx context.Context, checks []Check) (size uint64, err error) {
	return l.EvaluateWrite(ctx, &Command{Checks: checks})
}

// EvaluateWrite is like Evaluate, but then also evaluates the conditions of the ops of w.
func (l *Ledger) EvaluateWrite(ctx context.Context, w *Command) (size uint64, err error) {
	found, err := l.lookUpVersions(ctx, w)
	if err != nil {
		return 0, err
	}
	ofOps := command.Dependent(w.Ops)
	for i := range w.Checks {
		if newest := lookupAt(found.Newest, ofOps+i); !w.Checks[i].Condition.Holds(newest) {
			return 0, failedCheck(i, newest)
		}
	}
	n := 0
	for i := range w.Ops {
		if op := &w.Ops[i]; op.DependsOnKey() {
			if err := evaluateOp(op, i, lookupAt(found.Newest, n)); err != nil {
				return 0, err
			}
			n++
		}
	}
	return found.Size, nil
}

// lookupAt returns lookup i. A command that was checked against an empty ledger has no lookups,
// which means that no key had a version.
func lookupAt(lookups []Lookup, i int) Lookup {
	if len(lookups) == 0 {
		return Lookup{}
	}
	return lookups[i]
}

func failedCheck(i int, newest Lookup) error {
	return &PreconditionError{OpIndex: i, IsCheck: true, Exists: newest.Exists, Seq: newest.Seq}
}

// evaluateChecks returns the reason that a command's checks prevent it from appending, or nil. The
// argument older holds the checks' lookup results among the first size entries.
//
// It examines only the active memtable, so it performs no I/O. If some entries since the lookups
// are not in that memtable, or if there are too many of them, it returns ErrStaleLookups. The log
// alone determines where the active memtable starts, so all replicas agree.
func (a *applier) evaluateChecks(checks []Check, size uint64, older []Lookup) error {
	if len(checks) == 0 {
		return nil
	}
	if size < a.active.First() {
		return ErrStaleLookups
	}
	var ranges rangeSet
	for i := range checks {
		c, newest := &checks[i], lookupAt(older, i)
		if c.IsRange {
			ranges.add(c, i)
		} else if x := newestIn(a.active, c.Key, ^uint64(0)); x.Exists {
			newest = x.Lookup
		}
		if !c.Condition.Holds(newest) {
			return failedCheck(i, newest)
		}
	}
	if len(ranges) == 0 {
		return nil
	}
	if a.next-size > maxLookupLag {
		return ErrStaleLookups
	}
	// Ledger.Check rejects a check whose seq is beyond size, so any entry from size on that falls
	// in a range violates that range's check.
	ranges.index()
	for seq, key := range a.active.Writes(size, a.next) {
		if i, changed := ranges.find(key); changed && !a.l.Indexes().Hides(key) {
			return failedCheck(i, Lookup{Exists: true, Seq: seq})
		}
	}
	return nil
}

// withoutIndexEntries returns checks whose ranges end before the index entries. Otherwise, writing
// a document outside a checked range could cause a conflict, because its index rows could fall
// inside that range.
func withoutIndexEntries(checks []Check) []Check {
	checks = slices.Clone(checks)
	for i, c := range checks {
		if c.IsRange && (len(c.End) == 0 || system.IsKey(c.End)) {
			checks[i].End = []byte(system.Root)
		}
	}
	return checks
}

// A rangeSet finds a range check that contains a key in logarithmic time.
type rangeSet []indexedRange

type indexedRange struct {
	*Check
	index int // among the command's checks
}

func (s *rangeSet) add(c *Check, index int) { *s = append(*s, indexedRange{c, index}) }

// index sorts the ranges and drops those that another range covers. Both the starts and the ends
// then ascend, so only the last range that starts at or before a key needs to be tested.
func (s *rangeSet) index() {
	slices.SortStableFunc(*s, func(a, b indexedRange) int { return bytes.Compare(a.Key, b.Key) })
	kept := (*s)[:1]
	for _, r := range (*s)[1:] {
		if end := kept[len(kept)-1].End; len(end) > 0 && (len(r.End) == 0 || bytes.Compare(r.End, end) > 0) {
			kept = append(kept, r)
		}
	}
	*s = kept
}

func (s rangeSet) find(key []byte) (index int, ok bool) {
	i := sort.Search(len(s), func(i int) bool { return bytes.Compare(s[i].Key, key) > 0 })
	if i == 0 || !s[i-1].Contains(key) {
		return 0, false
	}
	return s[i-1].index, true
}

// findChange returns a put or delete in the range of c, from the seq of its condition up to size.
// It skips the memtables and segments that end before that seq.
func (v *view) findChange(ctx context.Context, c *Check, size uint64) (Lookup, error) {
	from := c.Condition.Seqs[0]
	opts := &ScanOptions{Start: c.Key, Since: from, AsOf: size - 1, KeysOnly: true, Yield: ctx.Err, AllDeletes: true}
	if len(c.End) > 0 {
		opts.End = c.End
	}
	if from >= size || !c.Contains(c.Key) {
		return Lookup{}, nil
	}
	for end := size; end > from; {
		var source keySource
		if m := v.memtableOf(end - 1); m != nil {
			source, end = newMemtableSource(m, opts), m.First()
		} else {
			t := v.tableOf(end - 1)
			end = t.first
			if !t.mayOverlap(opts.Start, opts.End) {
				continue
			}
			source = newTableSource(t, opts)
		}
		if source.Next() {
			e := source.Entry()
			return Lookup{Exists: true, Live: e.Op == tlog.OpPut, Seq: e.Seq}, nil
		}
		if err := cmp.Or(source.Err(), ctx.Err()); err != nil {
			return Lookup{}, err
		}
	}
	return Lookup{}, nil
}
