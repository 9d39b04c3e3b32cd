package audit

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// addIndex indexes a field of the documents under d/, and waits for the backfill.
func (l *testLedger) addIndex(path string) {
	l.t.Helper()
	field, err := index.NewField(path, index.Text)
	testkit.NoError(l.t, err)
	testkit.NoError(l.t, l.Node.AddIndex(l.t.Context(), "", index.Definition{Name: "by-" + path, Prefix: "d/", Fields: []index.Field{field}}))
	for deadline := time.Now().Add(time.Minute); !l.Node.Ledger().Indexes().Find("by-" + path).Ready; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			l.t.Fatal("the backfill does not end")
		}
	}
}

// putDocuments writes 20 versions, of which some have no rows, and returns the seq of the last.
func (l *testLedger) putDocuments() (last uint64) {
	l.Put("d/text", []byte("not JSON"))
	l.Put("other", []byte(`{"tags":"a"}`))
	l.Delete("d/text")
	for i := range 17 {
		last = l.Put(fmt.Sprint("d/", i%5), fmt.Appendf(nil, `{"owner":%d,"tags":["a","b%d"]}`, i%3, i))
	}
	return last
}

func TestHonestIndexesPassInSteps(t *testing.T) {
	l := newLedger(t)
	var state *State
	step := func(wantIndexes int, wantAll bool) {
		t.Helper()
		l.Put("d/large", fmt.Appendf(nil, `{"padding":"%s","owner":7,"tags":"z"}`, strings.Repeat("x", 1<<20)))
		l.putDocuments()
		l.publish()
		var r *Report
		r, state = l.audit(state, Options{})
		requireClean(t, r)
		if r.Indexes != wantIndexes || (r.Before == 0) != wantAll {
			t.Fatalf("%d indexes compared after %d audited entries", r.Indexes, r.Before)
		}
	}
	step(0, true)
	if state.indexes != nil {
		t.Error("a ledger without indexes has an index state")
	}
	l.addIndex("tags")
	step(1, true)
	if state.indexes.Indexes[0].Balance.Late == 0 {
		t.Error("the backfilled rows were not counted")
	}
	l.Compact()
	step(1, false)
	testkit.NoError(t, l.Node.DropIndex(t.Context(), "", "by-tags"))
	l.putDocuments()
	l.addIndex("tags")
	l.addIndex("owner")
	step(3, true)
	d := *l.Node.Ledger().Indexes().Find("by-owner").Definition
	d.Clear = 1
	testkit.NoError(t, l.Node.RebuildIndex(t.Context(), "", d))
	l.putDocuments()
	testkit.Await(t, "the rebuild", func() bool { return l.Node.Ledger().Indexes().Building() == nil })
	step(3, true)
	state.indexes.HasSupplements, state.indexes.Indexes[2].Supplements = false, nil // as left by an auditor of level 5
	if step(3, true); len(state.indexes.Indexes[2].Supplements) != 2 {
		t.Error("the skipped declarations were not found")
	}
	state.indexes = nil // as left by an auditor that does not know indexes
	step(3, true)
	step(3, false)
}

func TestWrongRowsAreFound(t *testing.T) {
	l := newLedger(t)
	old := l.putDocuments()
	l.addIndex("tags")
	ready := l.Node.Ledger().NextSeq()
	recent := l.putDocuments()
	notJSON := l.Put("d/text", []byte("not JSON"))
	spare := l.Put("spare", nil)
	testkit.NoError(t, l.Node.DropIndex(t.Context(), "", "by-tags")) // which must not hide a fault
	honest := l.feed(nil).entries
	rowOf := func(document uint64) *sstable.Entry {
		return &honest[slices.IndexFunc(honest, func(e sstable.Entry) bool {
			_, seq, ok := index.RowHeader(e.Key)
			return ok && seq == document
		})]
	}
	fence := func(e *sstable.Entry) { e.Key, e.Principal = []byte(system.FenceKey), system.IndexPrincipal }
	become := func(o *sstable.Entry) func(*sstable.Entry) {
		return func(e *sstable.Entry) { e.Key, e.Principal, e.ContentType = o.Key, o.Principal, o.ContentType }
	}
	type changes map[uint64]func(*sstable.Entry)
	for name, c := range map[string]struct {
		changes changes
		problem string
		seq     *uint64
	}{
		"honest":           {},
		"omitted":          {changes{rowOf(recent).Seq: fence}, "lacks rows", &recent},
		"marker omitted":   {changes{rowOf(notJSON).Seq: fence}, "supplement of index by-tags lacks rows", &notJSON},
		"not backfilled":   {changes{rowOf(old).Seq: fence}, "lacks rows", &old},
		"several omitted":  {changes{rowOf(old).Seq: fence, rowOf(recent).Seq: fence}, "lacks rows", nil},
		"repeated":         {changes{spare: become(rowOf(recent))}, "no document needs", &recent},
		"delayed":          {changes{rowOf(recent).Seq: fence, spare: become(rowOf(recent))}, "after its document", &spare},
		"of another value": {changes{recent: func(e *sstable.Entry) { e.Value = []byte(`{"owner":1,"tags":["a","c16"]}`) }}, "do not match", nil},
		"deleted": {changes{spare: func(e *sstable.Entry) {
			become(rowOf(recent))(e)
			e.Op, e.ContentType = tlog.OpDelete, ""
		}}, "not a valid definition or row", &spare},
		"hidden key": {changes{spare: func(e *sstable.Entry) { e.Key = []byte(system.Root + "a") }}, "not a valid definition or row", &spare},
	} {
		t.Run(name, func(t *testing.T) {
			f := l.feed(func(e *sstable.Entry) {
				if change := c.changes[e.Seq]; change != nil {
					change(e)
				}
			})
			a := f.auditor(nil, Options{Thresholds: Thresholds{BatchEntries: 16}})
			f.size = ready
			f.runAudit(a)
			f.size = 0
			for range 2 { // a finding persists
				r := f.runAudit(a)
				if c.problem == "" {
					requireClean(t, r)
					continue
				}
				if len(r.Findings) != 1 {
					t.Fatalf("findings: %v", r.Findings)
				}
				got := r.Findings[0]
				if got.Kind != KindIndex || !strings.Contains(got.Problem, c.problem) || (got.Seq == nil) != (c.seq == nil) ||
					c.seq != nil && *got.Seq != *c.seq {
					t.Errorf("got %v, want %q", &got, c.problem)
				}
			}
		})
	}
}

// previewFeed is a searchableFeed that omits one entry from its searches.
type previewFeed struct {
	*memoryFeed
	omitted uint64
}

func (f previewFeed) SystemEntries(_ context.Context, prefix string, _ uint64) iter.Seq2[*sstable.Entry, error] {
	return func(yield func(*sstable.Entry, error) bool) {
		for _, e := range f.entries {
			if strings.HasPrefix(string(e.Key), prefix) && e.Seq != f.omitted && !yield(&e, nil) {
				return
			}
		}
	}
}

func (f previewFeed) EntriesWithPrefix(ctx context.Context, prefix string, from uint64) iter.Seq2[*sstable.Entry, error] {
	return func(yield func(*sstable.Entry, error) bool) {
		for _, stored := range f.entries[from:] {
			if !strings.HasPrefix(string(stored.Key), prefix) || stored.Seq == f.omitted {
				continue
			}
			for e, err := range f.Entries(ctx, stored.Seq, stored.Seq+1) {
				if !yield(e, err) {
					return
				}
			}
		}
	}
}

func TestPreviewSavesAPassAndHidesNothing(t *testing.T) {
	l := newLedger(t)
	l.putDocuments()
	l.addIndex("tags")
	testkit.NoError(t, l.Node.DropIndex(t.Context(), "", "by-tags"))
	l.addIndex("owner")
	l.putDocuments()
	for _, e := range l.feed(nil).entries {
		f := previewFeed{l.feed(nil), e.Seq}
		r, err := f.auditor(nil, Options{Thresholds: Thresholds{BatchEntries: 50}}).Feed(t.Context(), f)
		if _, isChange := parseIndexChange(&e); err != nil || !r.Clean() || r.Indexes != 2 || !isChange && f.read != len(f.entries) {
			t.Errorf("without entry %d: read %d of %d entries: %+v, %v", e.Seq, f.read, len(f.entries), r, err)
		}
	}
}

// Verifiers end a range at an index record, so a fence could hide the keys that follow it.
func TestFenceWithoutIndexIsFound(t *testing.T) {
	l := newLedger(t)
	spare := l.Put("spare", nil)
	l.Put(system.Root+"hidden", nil)
	f := l.feed(func(e *sstable.Entry) {
		if e.Seq == spare {
			e.Key, e.Principal = []byte(system.FenceKey), system.IndexPrincipal
		}
	})
	if r := f.runAudit(f.auditor(nil, Options{})); len(r.Findings) != 1 || r.Findings[0].Kind != KindIndex {
		t.Errorf("findings: %v", r.Findings)
	}
}

// TestReversalFromAnEarlierVersionIsKept checks that an upgrade of the auditor does not drop a finding
// that older versions stored with the indexes.
func TestReversalFromAnEarlierVersionIsKept(t *testing.T) {
	l := newLedger(t)
	l.addIndex("tags")
	f := l.feed(nil)
	var state *State
	requireClean(t, f.resume(&state, Options{}))

	state.indexes.Reversal = new(uint64(0))
	wantFinding(t, f.resume(&state, Options{}), KindInvariant, "undoes an erasure")
}
