package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/tlog"
)

// A queueLedger is a ledger of numbered jobs, and the live jobs at the end of each write.
type queueLedger struct {
	*replicaPair
	live   map[int]bool
	states []queueState
}

type queueState struct {
	asOf uint64
	jobs []int
}

func newQueueLedger(t testing.TB) *queueLedger {
	return &queueLedger{replicaPair: newReplicaPair(t), live: map[int]bool{}}
}

func jobKey(job int) []byte { return fmt.Appendf(nil, "q/%06d", job) }

// write puts the jobs [first, end), or deletes those that exist.
func (q *queueLedger) write(op tlog.Op, first, end int) {
	var cmd Command
	for job := first; job < end; job++ {
		if op == tlog.OpPut || q.live[job] {
			cmd.Ops = append(cmd.Ops, WriteOp{Op: op, Key: jobKey(job)})
		}
		if q.live[job] = true; op == tlog.OpDelete {
			delete(q.live, job)
		}
	}
	if len(cmd.Ops) > 0 {
		q.apply(mustEncode(q.t, &cmd))
	}
	q.states = append(q.states, queueState{q.leader.l.NextSeq() - 1, slices.Sorted(maps.Keys(q.live))})
}

// flush moves the memtable into a segment.
func (q *queueLedger) flush() {
	q.apply(SealNow())
	for range 2 {
		if err := flushAll(q.leader.l); err != nil {
			q.t.Fatal(err)
		}
		for _, d := range q.leader.l.BuiltRoots() {
			q.apply(RecordCommand(d).Data)
		}
	}
}

// scan returns at most limit keys, and the number of deleted keys that the scan stepped over.
func (q *queueLedger) scan(o ScanOptions, limit int) (keys [][]byte, deleted int, err error) {
	it, err := q.leader.l.Keys(o)
	if err != nil {
		return nil, 0, err
	}
	for len(keys) < limit && it.Next() {
		keys = append(keys, bytes.Clone(it.Entry().Key))
	}
	return keys, it.deleted, it.Close()
}

// TestScansOverGaps compares scans with a model while long runs of keys are put and deleted, so
// that the scans record and use gaps.
func TestScansOverGaps(t *testing.T) {
	gaps := 0
	rapid.Check(t, func(rt *rapid.T) {
		const jobs = 900
		q, job := newQueueLedger(t), rapid.IntRange(0, jobs)
		q.write(tlog.OpPut, 0, jobs)
		for range 12 {
			first, op := job.Draw(rt, "first"), rapid.SampledFrom([]tlog.Op{tlog.OpDelete, tlog.OpDelete, tlog.OpPut}).Draw(rt, "op")
			q.write(op, first, first+rapid.SampledFrom([]int{1, 20, 300}).Draw(rt, "count"))
			switch rapid.IntRange(0, 11).Draw(rt, "maintenance") {
			case 10:
				q.flush()
			case 11:
				q.settle()
			}
			for range 4 {
				state := q.states[max(0, len(q.states)-1-rapid.IntRange(0, 2).Draw(rt, "age"))]
				o, want := ScanOptions{AsOf: state.asOf, Reverse: rapid.Bool().Draw(rt, "reverse")}, [][]byte(nil)
				if rapid.Bool().Draw(rt, "bounded") {
					o.Start, o.End = jobKey(job.Draw(rt, "start")), jobKey(2*jobs-job.Draw(rt, "end")*2)
				}
				for _, job := range state.jobs {
					if key := jobKey(job); o.End == nil || bytes.Compare(o.Start, key) <= 0 && bytes.Compare(key, o.End) < 0 {
						want = append(want, key)
					}
				}
				if o.Reverse {
					slices.Reverse(want)
				}
				if got, _, err := q.scan(o, 2*jobs); err != nil || !slices.EqualFunc(got, want, bytes.Equal) {
					rt.Fatalf("%+v: %d keys, want %d: %v", o, len(got), len(want), err)
				}
			}
		}
		gaps += len(q.leader.l.peekView().gaps.gaps)
	})
	if gaps == 0 {
		t.Error("no scan recorded a gap")
	}
}

// TestQueueHead polls a queue while jobs are added and deleted, with its tombstones in memtables
// and in other segments than their puts.
func TestQueueHead(t *testing.T) {
	for _, reverse := range []bool{false, true} {
		q, steps := newQueueLedger(t), 0
		const jobs, polls, step = 12_000, 300, 30
		q.write(tlog.OpPut, 0, jobs/2)
		q.write(tlog.OpPut, jobs/2, jobs)
		q.flush()
		for poll := range polls {
			first, head := poll*step, (poll+1)*step
			if reverse {
				first, head = jobs-head, jobs-head-1
			}
			if q.write(tlog.OpDelete, first, first+step); poll == polls/2 {
				q.flush()
			}
			q.states = nil
			keys, deleted, err := q.scan(ScanOptions{AsOf: ^uint64(0), Reverse: reverse}, 1)
			if err != nil || !bytes.Equal(keys[0], jobKey(head)) {
				t.Fatalf("reverse %v: poll %d found %q: %v", reverse, poll, keys, err)
			}
			steps += deleted
		}
		if steps > polls*2*minGapKeys {
			t.Errorf("reverse %v: a poll steps over %d deleted keys", reverse, steps/polls)
		}
		if n := len(q.leader.l.peekView().gaps.gaps); n > 2*maxGapAge/minGapKeys {
			t.Errorf("reverse %v: one queue takes %d gaps", reverse, n)
		}
	}
}

// TestInterruptedScanResumes checks that a scan yields among tombstones, and that a scan that was
// ended there is not started from the beginning again.
func TestInterruptedScanResumes(t *testing.T) {
	q := newQueueLedger(t)
	q.write(tlog.OpPut, 0, 5*yieldKeys+1)
	q.write(tlog.OpDelete, 0, 5*yieldKeys)
	timeout := errors.New("timeout")
	for attempt := 1; ; attempt++ {
		keys, _, err := q.scan(ScanOptions{AsOf: ^uint64(0), Yield: func() error { return timeout }}, 1)
		if len(keys) == 1 && err == nil && attempt > 1 {
			return
		}
		if !errors.Is(err, timeout) || attempt > 6 {
			t.Fatalf("attempt %d: %q, %v", attempt, keys, err)
		}
	}
}

// TestScanSinceUsesGaps checks that a scan with a lower seq bound skips a known gap, and returns no
// key from before its bound.
func TestScanSinceUsesGaps(t *testing.T) {
	q := newQueueLedger(t)
	q.write(tlog.OpPut, 0, 1002)
	q.write(tlog.OpDelete, 0, 1000)
	q.write(tlog.OpPut, 1001, 1002)
	since := q.states[0].asOf + 1
	for _, o := range []ScanOptions{{Since: since}, {}, {Since: since}} {
		o.AsOf = ^uint64(0)
		hasGap, want := len(q.leader.l.peekView().gaps.gaps) > 0, jobKey(1000+int(min(o.Since, 1)))
		keys, deleted, err := q.scan(o, 1)
		if err != nil || len(keys) != 1 || !bytes.Equal(keys[0], want) || hasGap && deleted > gapLookupKeys {
			t.Errorf("since %d: found %q after %d deleted keys, want %q: %v", o.Since, keys, deleted, want, err)
		}
	}
}

func TestOldestGapIsDropped(t *testing.T) {
	var c gapCache
	for i := range maxGaps + 1 {
		c.add(&gap{start: fmt.Appendf(nil, "%05d/", i), end: fmt.Appendf(nil, "%05d0", i), asOf: uint64(i)})
	}
	if len(c.gaps) != maxGaps || c.gaps[0].asOf != 1 || c.gaps[maxGaps-1].asOf != maxGaps {
		t.Errorf("the cache has %d gaps, of which the oldest is as of %d", len(c.gaps), c.gaps[0].asOf)
	}
}
