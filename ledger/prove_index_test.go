package ledger_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

func TestWrongIndexRowsAreReported(t *testing.T) {
	// withRowOf returns a ledger whose index has the row that another ledger has derived.
	withRowOf := func(key string, fields ...string) (*ledger.Ledger, prove.IndexProofOptions) {
		_, other := ledger.NewUnbuiltIndex(t, key, "", fields...)
		backfill, err := other.NextBackfill(other.Indexes().Building(), 10)
		testkit.NoError(t, err)

		c, l := ledger.NewUnbuiltIndex(t, "k", "", "a", "b")
		c.Add(backfill)
		c.Seal(l)
		x := l.Indexes().Find("i")
		span, err := x.Span(index.Query{Eq: []string{"1"}})
		testkit.NoError(t, err)
		return l, prove.IndexProofOptions{Definition: x.Definition, Span: span, History: true}
	}

	l, opts := withRowOf("k", "a", "b")
	_, err := prove.New(l).ProveIndex(opts, nil)
	testkit.NoError(t, err)

	l, opts = withRowOf("z", "a", "b")
	_, err = prove.New(l).ProveIndex(opts, nil)
	ledger.WantCorruption(t, err, "entry 0 does not have the key that its index row names")

	l, opts = withRowOf("k", "a")
	_, err = prove.New(l).ProveIndex(opts, nil)
	ledger.WantCorruption(t, err, "is not a row of index i")

	it, err := l.QueryIndex(ledger.IndexQuery{Index: opts.Definition, Span: opts.Span, Size: l.NextSeq(), AsOf: l.NextSeq()})
	testkit.NoError(t, err)
	defer it.Close()
	if it.Next() {
		t.Errorf("the query returned %q", it.Entry().Key)
	}
	ledger.WantErrorText(t, it.Err(), "is not a valid row of index i")
}
