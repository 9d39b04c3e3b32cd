package audit

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/sstable"
)

// noEntry is a seq that a previewFeed never omits.
const noEntry = 1 << 62

func (f previewFeed) resume(state **State, o Options) *Report {
	f.t.Helper()
	return f.resumeWith(f, state, o)
}

func TestIndexChangesCostTheirDocuments(t *testing.T) {
	withEachThreshold(t, testIndexChangesCostTheirDocuments)
}

func testIndexChangesCostTheirDocuments(t *testing.T, o Options) {
	l := newLedger(t)
	l.Put("d/large", fmt.Appendf(nil, `{"padding":"%0100000d","owner":7,"tags":"z"}`, 0))
	l.Fill(500)
	var serverState, archiveState *State
	server, archive := o, o
	server.Catalog, archive.Catalog = t.TempDir(), t.TempDir()
	// step audits the new entries from both sources, and checks that the server returned at most maxOld others.
	step := func(name string, wantIndexes, maxOld int) {
		t.Helper()
		l.putDocuments()
		l.publish()
		isFirst, f := serverState == nil, previewFeed{l.feed(nil), noEntry}
		fromServer := f.resume(&serverState, server)
		var fromArchive *Report
		fromArchive, archiveState = l.audit(archiveState, archive)
		for _, r := range []*Report{fromServer, fromArchive} {
			if requireClean(t, r); r.Indexes != wantIndexes || (r.Before == 0) != isFirst {
				t.Fatalf("%s: %d indexes compared after %d audited entries", name, r.Indexes, r.Before)
			}
		}
		if old := f.read - int(fromServer.Entries); old > maxOld {
			t.Errorf("%s: read %d entries again, want at most %d", name, old, maxOld)
		}
	}
	const versions = 19 // that putDocuments writes under the indexes' prefix
	step("no index", 0, 0)
	l.addIndex("tags")
	step("first index", 1, 1+2*versions)
	step("no change", 1, 0)
	l.putDocuments()
	testkit.NoError(t, l.Node.DropIndex(t.Context(), "", "by-tags"))
	step("drop", 1, versions)
	l.addIndex("tags")
	l.addIndex("owner")
	step("two indexes", 3, 1+6*versions)
	d := *l.Node.Ledger().Indexes().Find("by-owner").Definition
	d.Clear = 1
	testkit.NoError(t, l.Node.RebuildIndex(t.Context(), "", d))
	testkit.Await(t, "the rebuild", func() bool { return l.Node.Ledger().Indexes().Building() == nil })
	step("rebuild", 3, 1+7*versions)
	l.addIndex("other")
	l.putDocuments()
	testkit.NoError(t, l.Node.DropIndex(t.Context(), "", "by-other"))
	step("added and dropped", 4, 1+9*versions)
}

// TestRecountHidesNothing audits an index that was added after the previous step, and lacks a row of an
// older document.
func TestRecountHidesNothing(t *testing.T) {
	l := newLedger(t)
	spare := l.Put("spare", nil)
	document := l.Put("d/1", []byte(`{"tags":"a"}`))
	before := l.Put("d/2", []byte(`{"tags":"b"}`)) + 1
	l.addIndex("tags")
	withoutRow := func(e *sstable.Entry) {
		if id, seq, isRow := index.RowHeader(e.Key); isRow && id == 1 && seq == document {
			e.Key = []byte(system.FenceKey)
		}
	}
	for name, c := range map[string]struct {
		sign    func(*sstable.Entry)
		omitted uint64
		modify  func(sstable.Entry) sstable.Entry
		want    Kind
	}{
		"row omitted":           {withoutRow, noEntry, nil, KindIndex},
		"document also omitted": {withoutRow, document, nil, KindIndex},
		"document modified":     {withoutRow, noEntry, editing(document), KindEntry},
		"client's reserved key": {func(e *sstable.Entry) {
			if e.Seq == spare {
				e.Key = []byte(system.Root + "a")
			}
		}, noEntry, nil, KindIndex},
	} {
		t.Run(name, func(t *testing.T) {
			var state *State
			f, o := previewFeed{l.feed(c.sign), c.omitted}, Options{Catalog: t.TempDir()}
			f.size = before
			requireClean(t, f.resume(&state, o))
			f.size, f.modify = 0, c.modify
			wantKind(t, f.resume(&state, o), c.want)
		})
	}
}

// TestInterruptedPassIsRecountedSafely ends a pass between a new index and the recount.
func TestInterruptedPassIsRecountedSafely(t *testing.T) {
	l := newLedger(t)
	l.putDocuments()
	l.addIndex("tags")
	var state *State
	o := Options{Catalog: t.TempDir(), Thresholds: Thresholds{BatchEntries: 16}}
	requireClean(t, previewFeed{l.feed(nil), noEntry}.resume(&state, o))
	l.addIndex("owner")
	l.putDocuments()
	f := previewFeed{l.feed(nil), noEntry}
	f.failAt = uint64(len(f.entries) - 1)
	a := f.auditor(state, o)
	if _, err := a.Feed(t.Context(), f); err == nil || !a.state.indexes.Outdated {
		t.Fatalf("the interrupted pass returned %v", err)
	}
	state, f.failAt = a.State(), 0
	if r := f.resume(&state, o); !r.Clean() || r.Indexes != 2 {
		t.Errorf("%+v", r)
	}
}
