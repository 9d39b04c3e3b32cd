package audit

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"syscall"
	"testing"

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

// oneProof is a copy that proves only what an auditor asks first: that its checkpoint continues the one before.
type oneProof struct {
	Copy
	size uint64
}

func (c oneProof) Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	if from != c.size {
		return merkle.Hash{}, nil, damagef("tile", "edited")
	}
	return c.Copy.Consistency(ctx, from, to)
}

func (l *testLedger) open(fs vfs.FS) *Directory {
	d, err := OpenDirectory(fs, "d")
	must(l.t, err)
	l.t.Cleanup(func() { d.Close() })
	return d
}

// TestNoProofIsNoPass: entries that an audit passes over, for lack of a proof to begin with, do not count as audited.
func TestNoProofIsNoPass(t *testing.T) {
	l := newLedger(t)
	for range 2 {
		l.Fill(300)
		l.Seal()
	}
	d := l.open(l.directory(400))
	_, state := step(t, nil, Options{Keys: d.Keys()}, d)
	r, state := step(t, state, Options{}, oneProof{l.open(l.directory(601)), 400})
	wantKind(t, r, KindTree)
	if state.Audited() != 400 {
		t.Errorf("%d entries are audited", state.Audited())
	}
}

// splitCopy has the files from before a merge in place of the merged one.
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

// TestMergeOfEditedFiles: a file that was edited after its audit does not get the record of a merge past the next one.
func TestMergeOfEditedFiles(t *testing.T) {
	l := newLedger(t)
	l.Put("a", []byte("pay 100 to bob"))
	for range 2 {
		l.Fill(300)
		l.Seal()
	}
	fs := l.directory(602)
	before := l.open(fs)
	_, state := step(t, nil, Options{Keys: before.Keys()}, before)
	l.Merge()
	l.Fill(10)
	c := splitCopy{l.open(l.directory(l.Seal().TreeSize)), before}
	r, _ := step(t, state, Options{}, c)
	clean(t, r)

	p := &planted{t: t, fs: fs, file: before.Segments()[0].File}
	var err error
	p.data, err = vfs.ReadFile(fs, p.file, 1<<30)
	must(t, err)
	p.replace("pay 100", "pay 900")
	p.sealed()
	r, _ = step(t, state, Options{}, c)
	wantKind(t, r, KindEntry)
}

// TestReadAgainNeedsProof: entries that a server gives a second time, for a merge, are not taken on its word.
func TestReadAgainNeedsProof(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	n := uint64(len(f.entries))
	f.size = n - 1 // all but the record of the merge
	a := f.auditor(nil, Options{})
	clean(t, f.follow(a))
	f.size, f.unproven = n, n-2
	wantKind(t, f.follow(f.auditor(a.State(), Options{})), KindTree)
}

// TestFindingOutlastsError: a server does not take a finding back by hanging up, and is not blamed for it once it gives what is signed.
func TestFindingOutlastsError(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	a := f.auditor(nil, Options{LegEntries: 256})
	a.runs.memory = 4 << 10
	f.gives, f.breaks = editing(7), 1000
	r := f.follow(a)
	if wantKind(t, r, KindEntry); !errors.Is(r.Stopped, errBroken) {
		t.Errorf("%+v", r)
	}
	f.gives, f.breaks = nil, 0
	clean(t, f.follow(a))
}

// TestMergeBeyondScratch: a segment with more entries than are kept is read again once, and not for ever.
func TestMergeBeyondScratch(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	a := f.auditor(nil, Options{LegEntries: 256})
	a.runs.memory, a.runs.most = 4<<10, 8<<10
	f.gives = func(e sstable.Entry) sstable.Entry {
		if f.read > 3*len(f.entries) {
			t.Fatalf("%d entries were read", f.read)
		}
		return e
	}
	clean(t, f.follow(a))
}

// TestOlderValues are read when all is asked for, or when the audit before had none.
func TestOlderValues(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	whole, records := f.auditor(nil, Options{}), f.auditor(nil, Options{NoValues: true})
	clean(t, f.follow(whole))
	f.gives = withoutValue
	clean(t, f.follow(records))
	state, err := DecodeState(records.State().Encode())
	must(t, err)
	f.gives = editing(7)
	wantKind(t, f.follow(f.auditor(whole.State(), Options{All: true})), KindEntry)
	wantKind(t, f.follow(f.auditor(state, Options{})), KindEntry)
}

type fullScratch struct{ Scratch }

func (fullScratch) WriteAt([]byte, int64) (int, error) { return 0, syscall.ENOSPC }

// TestFullDiskIsNoFinding: the auditor's own disk says nothing about the ledger.
func TestFullDiskIsNoFinding(t *testing.T) {
	leaves := &seqOrder{memory: 1, make: func() (Scratch, error) { return fullScratch{}, nil }}
	must(t, leaves.begin(0, 5000))
	var w pieceWalk
	for seq := range uint64(5000) {
		w.add(seq, merkle.Hash{1})
	}
	if err := w.place(leaves, &orderCheck{}, ""); !errors.Is(err, syscall.ENOSPC) || isDamage(err) {
		t.Error(err)
	}
}

// TestArchiveSweptMeanwhile: segments that are merged and deleted while an audit runs are not missing.
func TestArchiveSweptMeanwhile(t *testing.T) {
	l := newLedger(t)
	for range 2 {
		l.Fill(300)
		l.publish()
	}
	old, err := l.Store.List(t.Context(), objstore.SegmentPrefix, "", 0)
	must(t, err)
	sweep := sync.OnceFunc(func() {
		l.Merge()
		l.Fill(10)
		l.publish()
		must(t, l.Store.Delete(t.Context(), old.Objects[0].Key))
	})
	a := New(nil, Options{Keys: []string{l.key.Verifier()}, Save: func(*State) error { sweep(); return nil }})
	r, err := a.Archive(t.Context(), l.Store)
	must(t, err)
	clean(t, r)
}
