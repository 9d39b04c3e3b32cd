package ledger

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestVisitsCountReadsOnly follows the same entries from the memtable to the object store.
func TestVisitsCountReadsOnly(t *testing.T) {
	const count = 200
	store, c := newMemStore(), &cluster{t: t}
	r := newReplica(t, func(o *Options) { o.Cold, o.SealBytes = store, 1<<20 })
	l := r.l
	write := func() {
		for i := range count {
			ops := []WriteOp{{Op: tlog.OpPut, Key: []byte("hot")}, {Op: tlog.OpPut, Key: overlapKey(i)}}
			data, err := command.EncodeIndexed(&command.Write{Ops: ops}, command.Lookups{}, l.Indexes())
			testkit.NoError(t, err)
			c.add(data)
		}
		c.feed(l)
	}
	wantVisits := func(what string, least, most uint64, work func()) {
		t.Helper()
		before := l.visits.Load()
		work()
		if got := l.visits.Load() - before; got < least || got > most {
			t.Errorf("%s visits %d entries, want %d to %d", what, got, least, most)
		}
	}
	checkReads := func(where string) {
		for name, open := range map[string]func() (Iterator, error){
			"scan":    func() (Iterator, error) { return l.Scan(ScanOptions{Prefix: []byte("k/"), AsOf: l.NextSeq()}) },
			"history": func() (Iterator, error) { return l.History([]byte("hot"), l.NextSeq(), true) },
			"entries": func() (Iterator, error) { return l.Entries(EntriesOptions{}) },
		} {
			wantVisits(name+where, count*31/32, 2*count, readUpTo(t, count, open))
		}
		background := func() (Iterator, error) { return l.Entries(EntriesOptions{isBackground: true}) }
		wantVisits("background scan"+where, 0, 1, readUpTo(t, count, background))
	}
	const segmentRecords = 10 // which maintenance looks up like any reader

	write()
	checkReads(" in a memtable")
	wantVisits("flush", 0, segmentRecords, func() { c.seal(l) })
	checkReads(" in a segment")
	write()
	c.seal(l)
	wantVisits("compaction", 0, segmentRecords, func() { c.compactFully(l) })
	c.tier(store, r)
	evictAll(t, l)
	checkReads(" in the object store")
}
