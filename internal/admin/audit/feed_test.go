package audit

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// memoryFeed is an in-memory Feed that signs its own entries.
type memoryFeed struct {
	t       testing.TB
	entries []sstable.Entry
	leafTree
	size uint64 // checkpoint size; 0 means all entries
	key  *sign.Key

	modify func(e sstable.Entry) sstable.Entry // if set, modifies each entry returned
	failAt uint64                              // seq at which reading fails; 0 means never
	read   int

	unproven uint64 // tree size for which the proof is wrong; 0 means none
	changes  []string
}

// feed returns a feed of the ledger's entries. change, if set, modifies each entry before signing.
func (l *testLedger) feed(change func(*sstable.Entry)) *memoryFeed {
	l.t.Helper()
	f := &memoryFeed{t: l.t}
	it, err := l.Node.Ledger().Entries(ledger.EntriesOptions{})
	testkit.NoError(l.t, err)
	defer it.Close()
	for it.Next() {
		e := *it.Entry()
		e.ValueHash = merkle.Hash{}
		if change != nil {
			change(&e)
		}
		e.Sum()
		f.entries = append(f.entries, e)
		f.leafTree = append(f.leafTree, e.LeafHash())
	}
	testkit.NoError(l.t, it.Err())
	f.key, err = sign.NewKey("test", rand.NewChaCha8([32]byte{1}))
	testkit.NoError(l.t, err)
	return f
}

func (f *memoryFeed) Name() string { return "feed" }

func (f *memoryFeed) KeyChanges(context.Context) ([]string, error) { return f.changes, nil }

func (f *memoryFeed) Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	root, proof, err := f.leafTree.Consistency(ctx, from, to)
	if from == f.unproven {
		root[0] ^= 1
	}
	return root, proof, err
}

func (f *memoryFeed) Checkpoint(context.Context) (string, error) {
	size := f.size
	if size == 0 {
		size = uint64(len(f.entries))
	}
	return sign.Checkpoint(&tlog.Checkpoint{Origin: f.key.Origin(), Size: size, Root: merkle.RootOf(f.leafTree[:size])}, f.key)
}

var errBroken = errors.New("the connection is gone")

func (f *memoryFeed) Entries(_ context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	return func(yield func(*sstable.Entry, error) bool) {
		for ; from < to; from++ {
			if f.failAt == from && from > 0 {
				yield(nil, errBroken)
				return
			}
			e := f.entries[from]
			if f.modify != nil {
				e = f.modify(e)
			}
			f.read++
			if !yield(&e, nil) {
				return
			}
		}
	}
}

// runAudit audits the feed and returns the report.
func (f *memoryFeed) runAudit(a *Auditor) *Report {
	f.t.Helper()
	r, err := a.Feed(f.t.Context(), f)
	testkit.NoError(f.t, err)
	return r
}

func (f *memoryFeed) auditor(was *State, o Options) *Auditor {
	o.Scratch, o.Keys = scratchIn(f.t), []string{f.key.Verifier()}
	a := New(was, o)
	f.t.Cleanup(func() { testkit.NoError(f.t, a.Close()) })
	return a
}

// mergedLedger returns a ledger with four segments compacted into one.
func mergedLedger(t testing.TB) *testLedger {
	l := newLedger(t)
	for range 4 {
		l.Fill(300)
		l.Seal()
	}
	l.Compact()
	return l
}

// TestFeed audits a growing ledger, both in one process and with a restart after each step, which
// forces compacted entries to be re-read.
func TestFeed(t *testing.T) {
	l := mergedLedger(t)
	l.Fill(300)
	l.Seal()
	f := l.feed(nil)
	for name, restart := range map[string]bool{"one process": false, "one for each step": true} {
		t.Run(name, func(t *testing.T) {
			f.t, f.read = t, 0
			a := f.auditor(nil, Options{Thresholds: Thresholds{BatchEntries: 400}})
			a.catalog.thresholds.UnsortedBytes = 20 << 10
			records := uint64(0)
			for f.size = 1; f.size <= uint64(len(f.entries)); f.size += 83 {
				r := f.runAudit(a)
				requireClean(t, r)
				records += r.Records
				if a.State().Audited() != f.size {
					t.Fatalf("%d of %d entries are audited", a.State().Audited(), f.size)
				}
				if restart {
					a = f.auditor(a.State(), Options{})
				}
			}
			if records != 5 || restart != (f.read > len(f.entries)) {
				t.Errorf("%d segment entries were checked, %d of %d entries read", records, f.read, len(f.entries))
			}
		})
	}
}

// TestFeedResumes checks that entries audited before a connection failure are not re-read.
func TestFeedResumes(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	f.failAt = 1000
	var saved *State
	a := f.auditor(nil, Options{Thresholds: Thresholds{BatchEntries: 256}, Save: func(s *State) error { saved = s; return nil }})
	if _, err := a.Feed(t.Context(), f); !errors.Is(err, errBroken) || saved.Audited() != 768 {
		t.Fatalf("%d entries are audited: %v", saved.Audited(), err)
	}
	f.failAt, f.read = 0, 0
	r := f.runAudit(f.auditor(saved, Options{}))
	requireClean(t, r)
	if r.Before != 768 || r.Entries != uint64(len(f.entries))-768 {
		t.Errorf("%+v", r)
	}
}

// TestFeedWithModifiedEntry checks that any modification of a signed entry is detected and located.
func TestFeedWithModifiedEntry(t *testing.T) {
	l := mergedLedger(t)
	for name, change := range map[string]func(*sstable.Entry){
		"value":        func(e *sstable.Entry) { e.Value = []byte("x") },
		"key":          func(e *sstable.Entry) { e.Key = append([]byte("x"), e.Key...) },
		"time":         func(e *sstable.Entry) { e.Time++ },
		"content type": func(e *sstable.Entry) { e.ContentType = "x" },
		"nothing":      func(e *sstable.Entry) { e.Key = nil },
	} {
		f := l.feed(nil)
		f.modify = func(e sstable.Entry) sstable.Entry {
			if e.Seq == 777 {
				change(&e)
			}
			return e
		}
		r := f.runAudit(f.auditor(nil, Options{}))
		if len(r.Findings) != 1 || r.Findings[0].Kind != KindEntry || *r.Findings[0].Seq != 777 || r.Findings[0].Last != nil {
			t.Errorf("another %s: %+v", name, r.Findings)
		}
	}
}

// TestWrongRecord checks that a signed segment entry with a wrong root, which could hide a key, is
// detected.
func TestWrongRecord(t *testing.T) {
	l := mergedLedger(t)
	for _, wrong := range []uint64{3, 4} { // the last segment and the compaction
		n := uint64(0)
		var seq uint64
		f := l.feed(func(e *sstable.Entry) {
			if e.Op == tlog.OpSegment {
				if n == wrong {
					e.Value = append([]byte{}, e.Value...)
					e.Value[30] ^= 1
					seq = e.Seq
				}
				n++
			}
		})
		r := f.runAudit(f.auditor(nil, Options{}))
		if len(r.Findings) != 1 || r.Findings[0].Kind != KindSegment || *r.Findings[0].Seq != seq || r.Records != 5 {
			t.Errorf("record %d: %+v", wrong, r.Findings)
		}
		f.modify = withoutValue
		if r = f.runAudit(f.auditor(nil, Options{NoValues: true})); len(r.Findings) != 1 || *r.Findings[0].Seq != seq {
			t.Errorf("record %d, by its hash: %+v", wrong, r.Findings)
		}
	}
}

// TestExport checks that an exported copy passes an audit like a node's files.
func TestExport(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	fs := vfs.NewMem()
	testkit.NoError(t, Export(t.Context(), f, []string{f.key.Verifier()}, fs, "d"))
	audited := func() *Report {
		d, err := OpenDirectory(fs, "d")
		testkit.NoError(t, err)
		defer d.Close()
		r, _ := auditCopy(t, nil, Options{Keys: d.Keys()}, d)
		return r
	}
	r := audited()
	requireClean(t, r)
	if r.Records != 5 || r.Entries != uint64(len(f.entries)) {
		t.Errorf("%+v", r)
	}
}

// TestMalformedSegmentRecord checks the signed segment entries from which no root can be checked.
func TestMalformedSegmentRecord(t *testing.T) {
	l := newLedger(t)
	l.Fill(10)
	l.Seal()
	describing := func(d tlog.Descriptor) []byte { return d.Append(nil) }
	future := tlog.Descriptor{FirstSeq: 0, LastSeq: 99, Entries: 100}

	for problem, edit := range map[string]func(*sstable.Entry){
		"describes segment": func(e *sstable.Entry) { e.Value = describing(tlog.Descriptor{Entries: 1}) },
		"does not precede":  func(e *sstable.Entry) { e.Key, e.Value = []byte(future.ID()), describing(future) },
	} {
		f := l.feed(func(e *sstable.Entry) {
			if e.Op == tlog.OpSegment {
				edit(e)
			}
		})
		wantFinding(t, f.runAudit(f.auditor(nil, Options{})), KindSegment, problem)
	}
}

// TestFeedWithoutProofs checks that entries are not marked as audited unless a proof links them to
// the checkpoint.
func TestFeedWithoutProofs(t *testing.T) {
	f := filledFeed(t)
	f.unproven = 10
	a := f.auditor(nil, Options{Thresholds: Thresholds{BatchEntries: 10}})
	wantFinding(t, f.runAudit(a), KindTree, "proof")
	if audited := a.State().Audited(); audited != 0 {
		t.Errorf("%d entries are audited", audited)
	}
}

// shortFeed is a feed that omits the entry with a seq.
type shortFeed struct {
	*memoryFeed
	omitted uint64
}

func (f shortFeed) Entries(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	return func(yield func(*sstable.Entry, error) bool) {
		for e, err := range f.memoryFeed.Entries(ctx, from, to) {
			if e.Seq != f.omitted && !yield(e, err) {
				return
			}
		}
	}
}

// TestOmittedEntryFailsTheAudit checks that a server cannot pass an audit by leaving an entry out.
// That is no finding, because a proxy can cut a response short.
func TestOmittedEntryFailsTheAudit(t *testing.T) {
	f := filledFeed(t)
	last := uint64(len(f.entries) - 1)
	for omitted, want := range map[uint64]string{5: "returned entry 6 instead of entry 5", last: "but returned"} {
		a := f.auditor(nil, Options{})
		_, err := a.Feed(t.Context(), shortFeed{f, omitted})
		if err == nil || !strings.Contains(err.Error(), want) || a.State().Audited() != 0 {
			t.Errorf("without entry %d: got %v and %d audited entries, want %q", omitted, err, a.State().Audited(), want)
		}

		err = Export(t.Context(), shortFeed{f, omitted}, nil, vfs.NewMem(), "d")
		if err == nil || !strings.Contains(err.Error(), "but returned") {
			t.Errorf("the export without entry %d: %v", omitted, err)
		}
	}
}
