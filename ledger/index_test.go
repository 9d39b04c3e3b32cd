package ledger

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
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

// An index from before feature level 6 gains its supplement while it keeps answering.
func TestRebuildKeepsAnswering(t *testing.T) {
	l := newReplica(t, nil).l
	apply := func(data []byte, err error) error {
		t.Helper()
		testkit.NoError(t, err)
		return mustApply(t, l, l.AppliedIndex()+1, data).Err
	}
	put := func(key, value string) {
		w := command.Write{Ops: []WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: []byte(value)}}}
		testkit.NoError(t, apply(command.EncodeIndexed(&w, command.Lookups{}, l.Indexes())))
	}
	wantKeys := func(want string) {
		t.Helper()
		x, q := l.Indexes().Find("i"), index.Query{Eq: []string{"1"}}
		span, _ := x.Span(q)
		it, err := l.QueryIndex(IndexQuery{Index: x.Definition, Span: span, Supplement: x.Supplement, Reach: x.Reach(q).Results, Size: l.NextSeq(), AsOf: l.NextSeq()})
		testkit.NoError(t, err)
		defer it.Close()
		got := ""
		for it.Next() {
			got += string(it.Entry().Key)
		}
		if got != want || it.Err() != nil {
			t.Fatalf("got the keys %q and %v, want %q", got, it.Err(), want)
		}
	}
	a, _ := index.NewField("a", index.Text)
	b, _ := index.NewField("b", index.Text)
	put("k", `{"a":1}`)
	put("z", `{"a":1,"b":2}`)
	testkit.NoError(t, apply(command.EncodeAddIndex("", index.Definition{Name: "i", Fields: []index.Field{a, b}})))
	first, err := l.NextBackfill(l.Indexes().Building(), 10)
	testkit.NoError(t, apply(first, err))
	testkit.NoError(t, apply(command.EncodeSupplement("", *l.Indexes().Find("i").Definition)))
	if err := apply(first, nil); !errors.Is(err, ErrStaleLookups) {
		t.Fatalf("a delayed backfill has the result %v", err)
	}
	put("l", `{"a":1,"b":null}`)
	for x := l.Indexes().Building(); x != nil; x = l.Indexes().Building() {
		wantKeys("z")
		restored, err := index.DecodeTable(l.Indexes().Encode())
		testkit.NoError(t, err)
		testkit.NoError(t, restored.DecodeSupplements(l.Indexes().EncodeSupplements()))
		testkit.NoError(t, apply(l.NextBackfill(restored.Building(), 1)))
	}
	wantKeys("klz")
}
