package ledger

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// TestIndexesClaimRoot checks that keys from system.Root on belong either to clients or to indexes.
func TestIndexesClaimRoot(t *testing.T) {
	f, _ := index.NewField("a", index.Text)
	d := index.Definition{Name: "by-a", Fields: []index.Field{f}}
	add, _ := command.EncodeAddIndex("", d)
	const key = system.Root + "k"
	var l *Ledger
	apply := func(data []byte, want error) {
		t.Helper()
		if got := mustApply(t, l, l.AppliedIndex()+1, data); !errors.Is(got.Err, want) {
			t.Fatalf("command %d: %v, want %v", l.AppliedIndex(), got.Err, want)
		}
	}
	l = newReplica(t, nil).l
	apply(putCommand(t, key, nil), nil)
	for range 3 { // the key is in the active memtable, in a sealed one, and in a segment
		apply(add, ErrStaleLookups)
		if _, err := l.CheckAddIndex(d); !errors.As(err, new(*index.RootInUseError)) {
			t.Fatal(err)
		}
		if err := flushAll(l); err != nil {
			t.Fatal(err)
		}
		apply(SealNow(), nil)
		for _, built := range l.BuiltRoots() {
			apply(RecordCommand(built).Data, nil)
		}
		if len(l.Recorded()) > 0 && flushAll(l) != nil {
			t.Fatal("cannot install the segment")
		}
	}

	l = newReplica(t, nil).l
	apply(add, nil)
	apply(add, ErrStaleLookups)
	apply(putCommand(t, "k", nil), ErrStaleLookups) // it has no rows
	backfill, _ := l.NextBackfill(l.Indexes().Building(), 1)
	apply(backfill, nil)
	apply(backfill, ErrStaleLookups)
	drop, _ := command.EncodeDropIndex("", *l.Indexes().Find(d.Name).Definition)
	apply(drop, nil)
	apply(drop, ErrStaleLookups)
	apply(putCommand(t, "k", nil), nil)
	apply(putCommand(t, key, nil), ErrReserved)
}

// TestFencePlan checks that each of the largest possible trees gets its own fence.
func TestFencePlan(t *testing.T) {
	const start, boundary = 100, 100 + memtable.MaxTreeEntries
	for _, c := range []struct{ seq, rows, fences uint64 }{{start, 0, 0}, {start, 5, 1}, {boundary - 3, 2, 1}, {boundary - 3, 3, 2}, {boundary - 1, 1, 2}} {
		if end := (fencePlan{start: start}).endOfRows(c.seq, int(c.rows)); end != c.seq+c.rows+c.fences {
			t.Errorf("%+v: the rows end at %d", c, end)
		}
	}
}
