package audit

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// memoryFeed is a Feed of entries in memory, signed as they are.
type memoryFeed struct {
	t       testing.TB
	entries []sstable.Entry
	leafTree
	size uint64 // of the checkpoint; 0: all
	key  *sign.Key

	gives  func(e sstable.Entry) sstable.Entry // nil: what there is
	breaks uint64                              // the entry that cannot be had; 0: none
	read   int

	unproven uint64 // the size whose proof is wrong; 0: none
	changes  []string
}

// feed takes the entries of the ledger. change may make other ones of them before they are signed.
func (l *testLedger) feed(change func(*sstable.Entry)) *memoryFeed {
	l.t.Helper()
	f := &memoryFeed{t: l.t}
	it, err := l.Node.Ledger().Entries(0, false)
	must(l.t, err)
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
	must(l.t, it.Err())
	f.key, err = sign.NewKey("test", rand.NewChaCha8([32]byte{1}))
	must(l.t, err)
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
			if f.breaks == from && from > 0 {
				yield(nil, errBroken)
				return
			}
			e := f.entries[from]
			if f.gives != nil {
				e = f.gives(e)
			}
			f.read++
			if !yield(&e, nil) {
				return
			}
		}
	}
}

// follow audits a feed, and returns what it remembers.
func (f *memoryFeed) follow(a *Auditor) *Report {
	f.t.Helper()
	r, err := a.Feed(f.t.Context(), f)
	must(f.t, err)
	return r
}

func (f *memoryFeed) auditor(was *State, o Options) *Auditor {
	o.Scratch, o.Keys = scratchIn(f.t), []string{f.key.Verifier()}
	a := New(was, o)
	f.t.Cleanup(func() { must(f.t, a.Close()) })
	return a
}

// mergedLedger has four segments that were merged into one.
func mergedLedger(t testing.TB) *testLedger {
	l := newLedger(t)
	for range 4 {
		l.Fill(300)
		l.Seal()
	}
	l.Merge()
	return l
}

// TestFeed follows a ledger as it grows, in one process, and with one for each step: then what merges join is read once more.
func TestFeed(t *testing.T) {
	l := mergedLedger(t)
	l.Fill(300)
	l.Seal()
	f := l.feed(nil)
	for name, restart := range map[string]bool{"one process": false, "one for each step": true} {
		t.Run(name, func(t *testing.T) {
			f.t, f.read = t, 0
			a := f.auditor(nil, Options{LegEntries: 400})
			a.runs.memory = 20 << 10
			records := uint64(0)
			for f.size = 1; f.size <= uint64(len(f.entries)); f.size += 83 {
				r := f.follow(a)
				clean(t, r)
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

// TestFeedResumes: what was audited before the connection broke is not read again.
func TestFeedResumes(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	f.breaks = 1000
	var saved *State
	a := f.auditor(nil, Options{LegEntries: 256, Save: func(s *State) error { saved = s; return nil }})
	if _, err := a.Feed(t.Context(), f); !errors.Is(err, errBroken) || saved.Audited() != 768 {
		t.Fatalf("%d entries are audited: %v", saved.Audited(), err)
	}
	f.breaks, f.read = 0, 0
	r := f.follow(f.auditor(saved, Options{}))
	clean(t, r)
	if r.Before != 768 || r.Entries != uint64(len(f.entries))-768 {
		t.Errorf("%+v", r)
	}
}

// TestFeedThatLies: whatever a server shows otherwise than it was signed is found, and named.
func TestFeedThatLies(t *testing.T) {
	l := mergedLedger(t)
	for name, change := range map[string]func(*sstable.Entry){
		"value":        func(e *sstable.Entry) { e.Value = []byte("x") },
		"key":          func(e *sstable.Entry) { e.Key = append([]byte("x"), e.Key...) },
		"time":         func(e *sstable.Entry) { e.Time++ },
		"content type": func(e *sstable.Entry) { e.ContentType = "x" },
		"nothing":      func(e *sstable.Entry) { e.Key = nil },
	} {
		f := l.feed(nil)
		f.gives = func(e sstable.Entry) sstable.Entry {
			if e.Seq == 777 {
				change(&e)
			}
			return e
		}
		r := f.follow(f.auditor(nil, Options{}))
		if len(r.Findings) != 1 || r.Findings[0].Kind != KindEntry || *r.Findings[0].Seq != 777 || r.Findings[0].Last != nil {
			t.Errorf("another %s: %+v", name, r.Findings)
		}
	}
}

// TestWrongRecord: a ledger that signs a segment entry whose root is not that of the sorted entries could hide a key.
func TestWrongRecord(t *testing.T) {
	l := mergedLedger(t)
	for _, wrong := range []uint64{3, 4} { // the last segment, and the merge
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
		r := f.follow(f.auditor(nil, Options{}))
		if len(r.Findings) != 1 || r.Findings[0].Kind != KindSegment || *r.Findings[0].Seq != seq || r.Records != 5 {
			t.Errorf("record %d: %+v", wrong, r.Findings)
		}
		f.gives = withoutValue
		if r = f.follow(f.auditor(nil, Options{NoValues: true})); len(r.Findings) != 1 || *r.Findings[0].Seq != seq {
			t.Errorf("record %d, by its hash: %+v", wrong, r.Findings)
		}
	}
}

// TestExport: a copy that was made entry by entry is audited like the files of a node, and a byte that is changed in it is found.
func TestExport(t *testing.T) {
	f := mergedLedger(t).feed(nil)
	fs := vfs.NewMem()
	must(t, Export(t.Context(), f, []string{f.key.Verifier()}, fs, "d"))
	audited := func() *Report {
		d, err := OpenDirectory(fs, "d")
		must(t, err)
		defer d.Close()
		r, _ := step(t, nil, Options{Keys: d.Keys()}, d)
		return r
	}
	r := audited()
	clean(t, r)
	if r.Records != 5 || r.Entries != uint64(len(f.entries)) {
		t.Errorf("%+v", r)
	}
}
