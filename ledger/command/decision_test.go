package command

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/tlog"
)

func mustParseTerms(text string) terms.Terms {
	t, isValid := terms.Parse(text)
	if !isValid {
		panic(text)
	}
	return t
}

func addInBook(b InBook) Op {
	op := Op{Key: []byte("account")}
	op.SetAdd(&Add{KeepsTerms: true, InBook: &b})
	return op
}

// decidedWrite returns a transfer that uses every field of a Decision, and the limits of an InBook.
func decidedWrite() *Write {
	record := Op{Op: tlog.OpPut, Key: []byte("record"), Value: []byte(transfer.AppliedStart + "}")}
	debit := addInBook(InBook{Limits: terms.Limits{Rules: mustParseTerms(";min=-5;max=none").Bounds, IsForced: true}})
	credit := addInBook(InBook{Limits: terms.Limits{IsExempt: true}})

	w := &Write{IsBatch: true, Decision: &Decision{MayDecline: true, Follows: true, Undecided: []int{2}}, Ops: []Op{record, debit, credit}}
	return w.WithCommitments()
}

// termsWrite returns a write with a change of terms, an assumption, and an add outside a book.
func termsWrite() *Write {
	change := addInBook(InBook{Change: new(terms.Replace(mustParseTerms(";min=none;state=closed")))})
	change.Conditions = []Condition{{Kind: IfMatch, Any: true}, unchanged(8)}
	change.AssumeUnchanged(7)

	outside := addInBook(InBook{})
	outside.Add.InBook = nil
	return (&Write{IsBatch: true, Ops: []Op{change, outside}}).WithCommitments()
}

func TestWritesInBooksRoundTrip(t *testing.T) {
	found := Lookups{Size: 9, Newest: []Lookup{{true, true, 7}, {}}, Balances: []Balance{{Terms: mustParseTerms(";max=3;state=frozen")}, {}}}
	for _, w := range []*Write{decidedWrite(), termsWrite()} {
		data, err := EncodeIndexed(w, found, nil)
		if err != nil {
			t.Fatal(err)
		}

		c, err := Decode(data)
		if err != nil || !reflect.DeepEqual(&c.Write, w) || !reflect.DeepEqual(c.Lookups, found) {
			t.Errorf("encoded %+v, decoded %+v, %v", w, c, err)
		}
	}
}

func TestInvalidTransferIsNeitherEncodedNorDecoded(t *testing.T) {
	for name, edit := range map[string]func(*Write){
		"another record":       func(w *Write) { w.Ops[0].Value = []byte("{}") },
		"no record":            func(w *Write) { w.Ops, w.Decision.Undecided = w.Ops[1:], nil },
		"a put after an add":   func(w *Write) { w.Ops = append(w.Ops, w.Ops[0]) },
		"an undecided record":  func(w *Write) { w.Decision.Undecided = []int{0} },
		"an op beyond the end": func(w *Write) { w.Decision.Undecided = []int{3} },
		"a check":              func(w *Write) { w.Checks = extendedWrite().Checks },
		"a change of terms":    func(w *Write) { w.Ops[1] = termsWrite().Ops[0] },
		"an uncommitted add":   func(w *Write) { w.Ops[1] = addInBook(InBook{}) },
		"no space for terms":   func(w *Write) { w.Ops[1].ContentType += strings.Repeat("x", maxCommittedBytes) },
		"two assumptions":      func(w *Write) { w.Ops[1].AssumeUnchanged(1); w.Ops[1].AssumeUnchanged(2) },
	} {
		w := decidedWrite()
		edit(w)
		if _, err := EncodeWrite(w); err == nil {
			t.Errorf("%s: encoded", name)
		}

		data := w.append(w.appendExtension(append([]byte{byte(KindExtended)}, make([]byte, 8)...), 0))
		if _, err := Decode(data); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: decoded: %v", name, err)
		}
	}
}
