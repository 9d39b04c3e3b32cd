package audit

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func wantKind(t *testing.T, r *Report, kind Kind) {
	t.Helper()
	if r.Clean() || r.Findings[0].Kind != kind {
		t.Fatalf("want a finding of the kind %s: %+v", kind, r)
	}
}

// wantFinding checks that r has one finding, of which problem is a part.
func wantFinding(t *testing.T, r *Report, kind Kind, problem string) {
	t.Helper()
	if len(r.Findings) != 1 || r.Findings[0].Kind != kind || !strings.Contains(r.Findings[0].Problem, problem) {
		t.Fatalf("got %+v, want one finding of the kind %s with %q", r.Findings, kind, problem)
	}
}

func withoutValue(e sstable.Entry) sstable.Entry {
	e.Value = nil
	return e
}

func editing(seq uint64) func(sstable.Entry) sstable.Entry {
	return func(e sstable.Entry) sstable.Entry {
		if e.Seq == seq {
			e.Value = []byte("x")
		}
		return e
	}
}

// oneProof is a copy that provides only the first proof an auditor requests: consistency with the
// previous checkpoint.
type oneProof struct {
	Copy
	size uint64
}

func (c oneProof) Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	if from != c.size {
		return merkle.Hash{}, nil, corruptionf("tile", "edited")
	}
	return c.Copy.Consistency(ctx, from, to)
}

// unprovenCopy is a copy that provides no more proofs once its first file has been opened.
type unprovenCopy struct {
	Copy
	wasOpened bool
}

func (c *unprovenCopy) Open(ctx context.Context, g Segment) (segfile.Source, io.Closer, error) {
	c.wasOpened = c.wasOpened || g.First == 0
	return c.Copy.Open(ctx, g)
}

func (c *unprovenCopy) Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	if c.wasOpened {
		return merkle.Hash{}, nil, corruptionf("tile", "edited")
	}
	return c.Copy.Consistency(ctx, from, to)
}

func (l *testLedger) open(fs vfs.FS) *Directory {
	d, err := OpenDirectory(fs, "d")
	testkit.NoError(l.t, err)
	l.t.Cleanup(func() { d.Close() })
	return d
}

// TestUnprovenEntriesAreNotAudited checks that entries skipped for lack of a proof are not marked
// as audited.
func TestUnprovenEntriesAreNotAudited(t *testing.T) {
	l := newLedger(t)
	for range 2 {
		l.Fill(300)
		l.Seal()
	}
	d := l.open(l.directory(400))
	_, state := auditCopy(t, nil, Options{Keys: d.Keys()}, d)
	r, state := auditCopy(t, state, Options{}, oneProof{l.open(l.directory(601)), 400})
	wantKind(t, r, KindTree)
	if state.Audited() != 400 {
		t.Errorf("%d entries are audited", state.Audited())
	}
}

// splitCopy has a compaction's input files in place of its output.
type splitCopy struct {
	Copy
	before Copy
}

func (c splitCopy) Segments() []Segment {
	return slices.Concat(c.before.Segments(), c.Copy.Segments()[1:])
}

func (c splitCopy) Open(ctx context.Context, g Segment) (segfile.Source, io.Closer, error) {
	if slices.Contains(c.before.Segments(), g) {
		return c.before.Open(ctx, g)
	}
	return c.Copy.Open(ctx, g)
}

// TestMergeOfEditedFiles checks that a file edited after its audit is detected when a compaction
// record is checked.
func TestMergeOfEditedFiles(t *testing.T) {
	l := newLedger(t)
	l.Put("a", []byte("pay 100 to bob"))
	for range 2 {
		l.Fill(300)
		l.Seal()
	}
	fs := l.directory(602)
	before := l.open(fs)
	_, state := auditCopy(t, nil, Options{Keys: before.Keys()}, before)
	l.Compact()
	l.Fill(10)
	c := splitCopy{l.open(l.directory(l.Seal().TreeSize)), before}
	r, _ := auditCopy(t, state, Options{}, c)
	requireClean(t, r)

	r, _ = auditCopy(t, state, Options{}, &unprovenCopy{Copy: c})
	wantFinding(t, r, KindTree, "proof")

	p := &faultyCopy{t: t, fs: fs, file: before.Segments()[0].File}
	var err error
	p.data, err = vfs.ReadFile(fs, p.file, 1<<30)
	testkit.NoError(t, err)
	p.replace("pay 100", "pay 900")
	p.writeResealed()
	r, _ = auditCopy(t, state, Options{}, c)
	wantKind(t, r, KindEntry)
}

// TestReadAgainNeedsProof checks that entries re-read from a server to check a compaction are
// verified again.
func TestReadAgainNeedsProof(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	n := uint64(len(f.entries))
	f.size = n - 1 // all but the compaction's record
	a := f.auditor(nil, Options{})
	requireClean(t, f.runAudit(a))
	f.size, f.unproven = n, n-2
	wantKind(t, f.runAudit(f.auditor(a.State(), Options{})), KindTree)
}

// TestFindingOutlastsError checks that a disconnect does not discard a finding, that later audits
// continue after it, and that an audit of all entries clears it after a repair.
func TestFindingOutlastsError(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	a := f.auditor(nil, Options{Thresholds: Thresholds{BatchEntries: 256}})
	a.catalog.thresholds.UnsortedBytes = 4 << 10
	f.modify, f.failAt = editing(7), 1000
	r := f.runAudit(a)
	if wantKind(t, r, KindEntry); !errors.Is(r.Stopped, errBroken) {
		t.Errorf("%+v", r)
	}
	f.modify, f.failAt = nil, 0
	r = f.runAudit(f.auditor(a.State(), Options{}))
	if len(r.Findings) != 1 || !r.Findings[0].Known || r.Before != 768 || r.Audited != r.Checkpoint.Size || len(r.Skipped) != 1 {
		t.Errorf("%+v", r)
	}
	requireClean(t, f.runAudit(f.auditor(a.State(), Options{All: true})))
	a, f.modify = f.auditor(a.State(), Options{NoticeRepair: true}), editing(7)
	wantKind(t, f.runAudit(a), KindEntry)
	f.modify = nil
	requireClean(t, f.runAudit(a))
}

// TestOlderValues checks that audited values are re-read if All is set or the previous audit had no
// values.
func TestOlderValues(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	whole, records := f.auditor(nil, Options{}), f.auditor(nil, Options{NoValues: true})
	requireClean(t, f.runAudit(whole))
	f.modify = withoutValue
	requireClean(t, f.runAudit(records))
	state, err := DecodeState(records.State().Encode())
	testkit.NoError(t, err)
	f.modify = editing(7)
	wantKind(t, f.runAudit(f.auditor(whole.State(), Options{All: true})), KindEntry)
	wantKind(t, f.runAudit(f.auditor(state, Options{})), KindEntry)
}

type fullScratch struct{ Scratch }

func (fullScratch) WriteAt([]byte, int64) (int, error) { return 0, syscall.ENOSPC }

// TestFullDiskIsNoFinding checks that a full scratch disk is an error, not a finding.
func TestFullDiskIsNoFinding(t *testing.T) {
	leaves := &seqSorter{memory: 1, newScratch: func() (Scratch, error) { return fullScratch{}, nil }}
	testkit.NoError(t, leaves.startSegment(0, 5000))
	var w chunkWalker
	for seq := range uint64(5000) {
		w.add(seq, merkle.Hash{1})
		w.times = append(w.times, 1)
	}
	if err := w.commitLeaves(leaves, &orderCheck{}, ""); !errors.Is(err, syscall.ENOSPC) || isCorruption(err) {
		t.Error(err)
	}
}

// TestArchiveSweptMeanwhile checks that segments compacted and deleted during an audit are not
// reported as missing.
func TestArchiveSweptMeanwhile(t *testing.T) {
	l := newLedger(t)
	for range 2 {
		l.Fill(300)
		l.publish()
	}
	old, err := l.Store.List(t.Context(), objstore.SegmentPrefix, "", 0)
	testkit.NoError(t, err)
	sweep := sync.OnceFunc(func() {
		l.Compact()
		l.Fill(10)
		l.publish()
		testkit.NoError(t, l.Store.Delete(t.Context(), old.Objects[0].Key))
	})
	a := New(nil, Options{Keys: []string{l.key.Verifier()}, Save: func(*State) error { sweep(); return nil }})
	r, err := a.Archive(t.Context(), l.Store)
	testkit.NoError(t, err)
	requireClean(t, r)
	if r.Before != 0 || r.Entries != r.Checkpoint.Size {
		t.Errorf("the report has %d entries after %d, of %d", r.Entries, r.Before, r.Checkpoint.Size)
	}
}

// A known finding stays in the report, and does not keep the audit from following a sweep.
func TestArchiveSweptAfterAFinding(t *testing.T) {
	l := newLedger(t)
	for range 2 {
		l.Fill(300)
		l.publish()
	}
	old, err := l.Store.List(t.Context(), objstore.SegmentPrefix, "", 0)
	testkit.NoError(t, err)
	sweep := sync.OnceFunc(func() {
		l.Compact()
		l.Fill(10)
		l.publish()
		testkit.NoError(t, l.Store.Delete(t.Context(), old.Objects[1].Key))
	})
	save := func(s *State) error {
		if s.Audited() > 0 {
			sweep()
		}
		return nil
	}

	known := &State{findings: []Finding{{Kind: KindInvariant, Problem: "an earlier violation"}}}
	r, err := New(known, Options{Keys: []string{l.key.Verifier()}, Save: save}).Archive(t.Context(), l.Store)
	testkit.NoError(t, err)
	if len(r.Findings) != 1 || r.NewFindings() != 0 || r.Stopped != nil || r.Audited < 610 {
		t.Errorf("%+v", r)
	}
}
