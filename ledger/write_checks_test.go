package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

func rangeCheck(start, end string, from uint64) Check {
	return Check{Key: []byte(start), End: []byte(end), IsRange: true, Condition: Condition{Kind: IfUnchanged, Seqs: []uint64{from}}}
}

// holds evaluates a check by looking at every entry.
func (m *model) holds(c Check) bool {
	var newest *Entry
	for i := range m.entries {
		e := &m.entries[i]
		inRange := bytes.Compare(e.Key, c.Key) >= 0 && (len(c.End) == 0 || bytes.Compare(e.Key, c.End) < 0)
		if e.Op != tlog.OpSegment && (c.IsRange && inRange || !c.IsRange && bytes.Equal(e.Key, c.Key)) {
			newest = e
		}
	}
	switch live := newest != nil && newest.Op == tlog.OpPut; c.Condition.Kind {
	case IfMatch:
		return live && newest.Seq == c.Condition.Seqs[0]
	case IfNoneMatch:
		return !live
	}
	return newest == nil || newest.Seq < c.Condition.Seqs[0]
}

func (x *tieredPair) drawCheck(t *rapid.T) Check {
	key := func() string { return fmt.Sprintf("k/%d", rapid.IntRange(0, 9).Draw(t, "key")) }
	from := x.m.size() - min(x.m.size(), rapid.SampledFrom([]uint64{0, 0, 0, 1, 2, 5, 50}).Draw(t, "age"))
	c := rangeCheck(key(), key(), from)
	switch kind := rapid.IntRange(0, 7).Draw(t, "kind"); kind {
	case 0:
		c.Key = nil // includes the keys of segment records
	case 1:
		c.End = nil
	case 2, 3, 4:
		c.IsRange, c.End = false, nil
		if newest := x.m.version(c.Key, x.m.size()); kind == 2 && newest != nil {
			c.Condition = Condition{Kind: IfMatch, Seqs: []uint64{newest.Seq}}
		} else if kind == 3 {
			c.Condition = Condition{Kind: IfNoneMatch, Any: true}
		}
	}
	return c
}

// applyChecked applies a write with checks and compares its outcome with the model.
func (x *tieredPair) applyChecked(t testing.TB, w pendingWrite) error {
	t.Helper()
	data, err := command.EncodeIndexed(w.cmd, w.found, nil)
	if err != nil {
		t.Fatal(err)
	}
	res, stalled := x.apply(t, data)
	failed, isFailed := errors.AsType[*PreconditionError](res.Err)
	switch {
	case stalled:
		t.Fatalf("applying %+v needed the object store", w.cmd.Checks)
	case errors.Is(res.Err, ErrStaleLookups):
	case isFailed && failed.IsCheck && !x.m.holds(w.cmd.Checks[failed.OpIndex]):
	case res.Err == nil && !slices.ContainsFunc(w.cmd.Checks, func(c Check) bool { return !x.m.holds(c) }):
		x.m.write(w.cmd, int64(x.index))
	default:
		t.Fatalf("%+v with %+v gives %v", w.cmd.Checks, w.found, res.Err)
	}
	if got := x.near.l.NextSeq(); got != x.m.size() {
		t.Fatalf("the ledger has %d entries, want %d", got, x.m.size())
	}
	return res.Err
}

// TestChecksMatchModel interleaves lookups and commands with seals and evictions.
func TestChecksMatchModel(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		x := newTieredPair(t)
		var sealedAt uint64
		for range rapid.IntRange(10, 60).Draw(rt, "steps") {
			switch step := rapid.IntRange(0, 11).Draw(rt, "step"); {
			case step == 5:
				sealedAt = x.m.size()
				x.seal(t)
			case step == 6:
				sealedAt = x.m.size()
				x.flushAndEvict(t)
			case step < 3:
				cmd := &Command{Ops: []WriteOp{op(fmt.Sprintf("k/%d", rapid.IntRange(0, 9).Draw(rt, "key")))}}
				for range rapid.IntRange(1, 4).Draw(rt, "checks") {
					cmd.Checks = append(cmd.Checks, x.drawCheck(rt))
				}
				size, err := x.far.l.Evaluate(t.Context(), cmd.Checks)
				if i := slices.IndexFunc(cmd.Checks, func(c Check) bool { return !x.m.holds(c) }); (i < 0) != (err == nil) || i < 0 && size != x.m.size() {
					rt.Fatalf("Evaluate(%+v) = %d, %v; the first failing check is %d", cmd.Checks, size, err, i)
				}
				found, err := x.far.l.Check(t.Context(), cmd)
				if err != nil {
					rt.Fatal(err)
				}
				x.waiting = append(x.waiting, pendingWrite{cmd, found})
			case step > 7 && len(x.waiting) > 0:
				w := x.waiting[len(x.waiting)-1]
				x.waiting = x.waiting[:len(x.waiting)-1]
				if err := x.applyChecked(t, w); errors.Is(err, ErrStaleLookups) != (w.found.Size < sealedAt) {
					rt.Fatalf("lookups at %d, seal at %d: %v", w.found.Size, sealedAt, err)
				}
			default:
				cmd := x.drawConditional(rt)
				cmd.IsBatch = rapid.Bool().Draw(rt, "batch")
				x.write(t, cmd, x.check(t, cmd))
			}
		}
		// The entries, and their batches, are also intact in evicted segments.
		it, err := x.far.l.Entries(EntriesOptions{})
		if err != nil {
			rt.Fatal(err)
		}
		want := make([]*Entry, len(x.m.entries))
		for i := range want {
			want[i] = &x.m.entries[i]
		}
		if err := checkIterator(it, want, true, true); err != nil {
			rt.Fatal(err)
		}
	})
}

// TestRangeChecksInLargeMemtable covers the lookup by key, and the limit on the work of apply.
func TestRangeChecksInLargeMemtable(t *testing.T) {
	l := newReplica(t, func(o *Options) { o.SealBytes = 1 << 30 }).l
	index := uint64(0)
	apply := func(cmd *Command, found Lookups) error {
		data, err := command.EncodeIndexed(cmd, found, nil)
		if err != nil {
			t.Fatal(err)
		}
		index++
		return mustApply(t, l, index, data).Err
	}
	apply(&Command{Ops: []WriteOp{op("a/kept"), op("b/gone")}}, Lookups{})
	apply(&Command{Ops: []WriteOp{deletion("b/gone")}}, Lookups{})
	cmd := &Command{Ops: []WriteOp{op("out")}, Checks: []Check{rangeCheck("a/", "a0", 2)}}
	early, err := l.Check(t.Context(), cmd)
	if err != nil {
		t.Fatal(err)
	}
	for filler := slices.Repeat([]WriteOp{op("z")}, MaxBatchOps); l.NextSeq() <= early.Size+maxLookupLag; {
		apply(&Command{Ops: filler}, Lookups{})
	}
	if err := apply(cmd, early); !errors.Is(err, ErrStaleLookups) {
		t.Errorf("with old lookups: %v", err)
	}
	for _, tc := range []struct {
		check Check
		holds bool
	}{{rangeCheck("a/", "a0", 2), true}, {rangeCheck("b/", "b0", 2), false}, {rangeCheck("b/", "b0", 3), true}} {
		if _, err := l.Evaluate(t.Context(), []Check{tc.check}); (err == nil) != tc.holds {
			t.Errorf("%+v: %v", tc.check, err)
		}
	}
	if _, err := l.Evaluate(t.Context(), []Check{rangeCheck("", "", l.NextSeq()+1)}); !errors.Is(err, ErrCheckBeyondEnd) {
		t.Errorf("beyond the end: %v", err)
	}
}

// TestChecksSeePendingEntries applies two conflicting commands before either is published.
func TestChecksSeePendingEntries(t *testing.T) {
	for _, c := range []Check{rangeCheck("k", "l", 0), {Key: []byte("k"), Condition: Condition{Kind: IfNoneMatch, Any: true}}} {
		data, err := command.EncodeWrite(&Command{Ops: []WriteOp{op("k")}, Checks: []Check{c}})
		if err != nil {
			t.Fatal(err)
		}
		results, err := newReplica(t, func(*Options) {}).l.ApplyBatch([]Committed{{1, 1, data}, {2, 1, data}}, nil)
		if err != nil || results[0].Err != nil || !errors.As(results[1].Err, new(*PreconditionError)) {
			t.Errorf("%+v: %+v, %v", c, results, err)
		}
	}
}

// TestRangeCheckSeesSealedDeletes checks a range whose only change is a tombstone in a block that a
// scan would skip.
func TestRangeCheckSeesSealedDeletes(t *testing.T) {
	q := newQueueLedger(t)
	q.write(tlog.OpPut, 0, 100)
	q.flush()
	read := q.leader.l.NextSeq()
	q.write(tlog.OpDelete, 40, 60)
	q.flush()
	_, err := q.leader.l.Evaluate(t.Context(), []Check{rangeCheck("q/", "q0", read)})
	if !errors.As(err, new(*PreconditionError)) {
		t.Errorf("the check of a range with deleted keys returned %v", err)
	}
}
