package ledger

import (
	"fmt"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestQueryWithPrefixesSkipsHiddenRows(t *testing.T) {
	const documents = 40_000
	l := newReplica(t, nil).l
	apply := func(data []byte, err error) {
		t.Helper()
		testkit.NoError(t, err)
		testkit.NoError(t, mustApply(t, l, l.AppliedIndex()+1, data).Err)
	}
	g, _ := index.NewField("g", index.Text)
	n, _ := index.NewField("n", index.Number)
	var w command.Write
	for i := range documents {
		key := fmt.Sprintf("%c/%d", "acexz"[i%5], i)
		if i%1999 == 500 {
			key = fmt.Sprintf("%c/%d", "bd"[i%2], i%7)
		}
		value := []string{`{"g":"same","n":1}`, `{"g":"same"}`, fmt.Sprintf(`{"g":"distinct","n":%d}`, i)}[i%3]
		op := WriteOp{Op: tlog.OpPut, Key: []byte(key), Value: []byte(value)}
		if i%4 == 0 {
			op.ContentType, op.Plaintext = "scribe/encrypted-v1;", &op.Value
		}
		if w.Ops = append(w.Ops, op); len(w.Ops) == 10 {
			apply(command.EncodeIndexed(&w, command.Lookups{}, l.Indexes()))
			w.Ops = nil
		}
		if i == documents/2 {
			apply(command.EncodeSupplement("", index.Definition{Name: "i", Fields: []index.Field{g, n}, Clear: 2}))
		} else if x := l.Indexes().Building(); x != nil {
			apply(l.NextDecryptedBackfill(x, 500, func(e *Entry) ([]byte, error) { return e.Value, nil }))
		}
	}
	read := func(q IndexQuery) (seqs []uint64, rows int) {
		it, err := l.QueryIndex(q)
		testkit.NoError(t, err)
		defer it.Close()
		isVisible := it.(*indexIterator).q.Visible
		it.(*indexIterator).q.Visible = func(key []byte) bool { rows++; return isVisible(key) }
		for it.Next() {
			seqs = append(seqs, it.Entry().Seq)
		}
		testkit.NoError(t, it.Err())
		return seqs, rows
	}
	x, own := l.Indexes().Find("i"), stateproof.Scope{"b/", "d/"}
	for _, terms := range []index.Query{{}, {Eq: []string{"same"}}, {Eq: []string{"distinct"}, From: "900"}} {
		for flags := range 4 {
			span, _ := x.Span(terms)
			q := IndexQuery{Index: x.Definition, Span: span, Supplement: x.Supplement, Reach: x.Reach(terms).Results,
				Size: l.NextSeq(), AsOf: l.NextSeq(), Reverse: flags&1 != 0, History: flags&2 != 0, Visible: own.HasKey}
			want, all := read(q)
			q.Prefixes = own
			if got, rows := read(q); len(want) == 0 || !slices.Equal(got, want) || rows > all/4 {
				t.Errorf("%v, flags %d: got %v from %d rows, want %v from under a quarter of %d", terms, flags, got, rows, want, all)
			}
		}
	}
}
