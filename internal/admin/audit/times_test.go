package audit

import (
	"bytes"
	"context"
	"io"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

func wantBackdated(t *testing.T, r *Report, seq uint64) {
	t.Helper()
	if len(r.Findings) != 1 || r.Findings[0].Kind != KindInvariant || *r.Findings[0].Seq != seq {
		t.Errorf("%+v, want entry %d to be backdated", r.Findings, seq)
	}
}

// backdatedFeed returns a feed of 20 signed puts. Only entry 10 is older than its predecessor.
func backdatedFeed(t *testing.T) *memoryFeed {
	l := newLedger(t)
	for i := range 20 {
		l.Put(string(rune('z'-i)), []byte("v"))
	}
	return l.feed(func(e *sstable.Entry) {
		if e.Time = int64(100 + e.Seq/2); e.Seq == 10 {
			e.Time = 1
		}
	})
}

func TestBackdatedEntryInFeed(t *testing.T) {
	f := backdatedFeed(t)
	for _, o := range []Options{{}, {Thresholds: Thresholds{BatchEntries: 10}}, {Thresholds: Thresholds{BatchEntries: 1}}, {NoValues: true}} {
		wantBackdated(t, f.runAudit(f.auditor(nil, o)), 10)
	}
	f.size = 10
	a := f.auditor(nil, Options{})
	requireClean(t, f.runAudit(a))
	state, err := DecodeState(a.State().Encode())
	testkit.NoError(t, err)
	f.size = 0
	wantBackdated(t, f.runAudit(f.auditor(state, Options{})), 10)
	state.LastTime = nil // as in a state of format 1
	wantBackdated(t, f.runAudit(f.auditor(state, Options{})), 10)

	// The source must not be able to hide the backdated entry by lying about its predecessor's time.
	f.modify = func(e sstable.Entry) sstable.Entry {
		if e.Seq == 9 {
			e.Time = 0
		}
		return e
	}
	wantFinding(t, f.runAudit(f.auditor(state, Options{})), KindEntry, "not the one that was audited")
}

func TestInvalidRecordMatchesNoLeaf(t *testing.T) {
	f := backdatedFeed(t)
	f.size, f.entries[3].Op, f.leafTree[3] = 10, tlog.OpDelete, merkle.EmptyRoot() // a delete with a value
	wantKind(t, f.runAudit(f.auditor(nil, Options{})), KindEntry)
}

// TestPinAheadOfCheckpoint covers a state that is shared with a client, which can pin a checkpoint
// before it is published.
func TestPinAheadOfCheckpoint(t *testing.T) {
	f := backdatedFeed(t)
	pin := tlog.Checkpoint{Origin: f.key.Origin(), Size: 9, Root: merkle.RootOf(f.leafTree[:9])}
	for _, f.size = range []uint64{5, 10} {
		a := f.auditor(&State{Pin: sign.Signed{Checkpoint: pin}}, Options{})
		r := f.runAudit(a)
		if requireClean(t, r); r.Behind || a.State().Pin.Size != max(9, f.size) || a.State().Audited() != f.size {
			t.Errorf("%+v, %+v", r, a.State())
		}
		forked := pin
		forked.Root[0]++
		wantKind(t, f.runAudit(f.auditor(&State{Pin: sign.Signed{Checkpoint: forked}}, Options{})), KindHistory)
	}
}

// feedCopy is a Copy with the entries of a feed, in segments of a fixed size.
type feedCopy struct {
	*memoryFeed
	segments []Segment
	files    map[uint64][]byte // by first seq
}

func newFeedCopy(t *testing.T, f *memoryFeed, perSegment int) feedCopy {
	c := feedCopy{memoryFeed: f, files: map[uint64][]byte{}}
	for entries := range slices.Chunk(slices.Clone(f.entries), perSegment) {
		first, last := entries[0].Seq, entries[len(entries)-1].Seq
		slices.SortFunc(entries, func(a, b sstable.Entry) int { return bytes.Compare(a.Key, b.Key) })
		var out bytes.Buffer
		w, err := sstable.NewWriter(&out, first, last, sstable.WriterOptions{})
		testkit.NoError(t, err)
		for _, e := range entries {
			e.Leaf = e.LeafHash()
			testkit.NoError(t, w.Add(&e))
		}
		info, err := w.Finish()
		testkit.NoError(t, err)
		c.segments, c.files[first] = append(c.segments, Segment{First: first, Last: last, Root: info.Root}), out.Bytes()
	}
	return c
}

func (c feedCopy) Segments() []Segment { return c.segments }

func (c feedCopy) Open(_ context.Context, g Segment) (segfile.Source, io.Closer, error) {
	return segfile.NewBytesSource("", c.files[g.First]), io.NopCloser(nil), nil
}

func TestBackdatedEntryInFiles(t *testing.T) {
	for _, perSegment := range []int{20, 10, 3} {
		f := backdatedFeed(t)
		c, o := newFeedCopy(t, f, perSegment), Options{Keys: []string{f.key.Verifier()}}
		r, _ := auditCopy(t, nil, o, c)
		wantBackdated(t, r, 10)
		f.size = 10
		r, state := auditCopy(t, nil, o, c)
		requireClean(t, r)
		f.size = 0
		r, _ = auditCopy(t, state, o, c)
		wantBackdated(t, r, 10)
	}
}
