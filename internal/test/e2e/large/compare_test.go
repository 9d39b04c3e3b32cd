//go:build large

package large

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/scribe-ledger/scribe/client"
)

// A row is the part of a result that is compared with the model.
type row struct {
	Seq      uint64
	Micros   int64
	Key      string
	Writer   string
	IsDelete bool
	IsErased bool
	Value    string
}

func (r row) String() string {
	type fields row // has no String method
	if len(r.Value) > 400 {
		r.Value = fmt.Sprintf("%.400s… (%d bytes)", r.Value, len(r.Value))
	}
	return fmt.Sprintf("%+v", fields(r))
}

func (w *write) row() row {
	r := row{Seq: w.seq, Micros: w.micros, Key: w.key, Writer: w.kind.tenant, IsDelete: w.isDelete(), IsErased: w.isErased}
	if !r.IsDelete && !r.IsErased {
		r.Value = w.kind.value(w.number)
	}
	return r
}

func entryRow(e *client.Entry) row {
	return row{Seq: e.Seq, Micros: e.Time.UnixMicro(), Key: e.Key, Writer: e.Principal,
		IsDelete: e.Op == client.OpDelete, IsErased: e.Erased, Value: string(e.Value)}
}

func valueRow(key string, v *client.Value) row {
	return row{Seq: v.Seq, Micros: v.Time.UnixMicro(), Key: key, Writer: v.Principal, IsErased: v.Erased, Value: string(v.Data)}
}

// check stops the test if err is not nil.
func (l *ledger) check(what string, err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatalf("%s: %v", what, err)
	}
}

func (l *ledger) wantRow(what string, got row, want *write) {
	l.t.Helper()
	if got != want.row() {
		l.t.Fatalf("%s:\n got %v\nwant %v", what, got, want.row())
	}
}

// wantRows checks that a list has exactly the wanted writes, in their order. An empty expectation
// fails, so that a change of the generator cannot make a job pass without comparing anything.
func (l *ledger) wantRows(what string, got iter.Seq[row], want versions) {
	l.t.Helper()
	if len(want) == 0 {
		l.t.Fatalf("%s: the generator has made no matching write", what)
	}
	count := 0
	for r := range got {
		if count == len(want) {
			l.t.Fatalf("%s: after the %d expected results comes %v", what, count, r)
		}
		if r != want[count].row() {
			l.t.Fatalf("%s: result %d of %d:\n got %v\nwant %v", what, count, len(want), r, want[count].row())
		}
		count++
	}
	if count < len(want) {
		l.t.Fatalf("%s: %d results, want %d; the first missing one is %v", what, count, len(want), want[count].row())
	}
}

// wantEntries is wantRows for a list of the Go client, whose entries must be proven.
func (r *reader) wantEntries(what string, got iter.Seq2[*client.Entry, error], want versions) {
	r.ledger.t.Helper()
	what = r.describe(what)
	rows := func(yield func(row) bool) {
		for e, err := range got {
			r.ledger.check(what, err)
			if e.Proven.Guarantee == client.Unverified {
				r.ledger.t.Fatalf("%s: entry %d is not proven", what, e.Seq)
			}
			if !yield(entryRow(e)) {
				return
			}
		}
	}
	r.ledger.wantRows(what, rows, want)
}

// wantPrinted is wantRows for the entries that a verifying scribe command lists.
func (r *reader) wantPrinted(want versions, args ...string) {
	r.ledger.t.Helper()
	what := r.describe("scribe " + strings.Join(args, " "))
	out := r.scribe(append(args, "--json")...)
	rows := func(yield func(row) bool) {
		for e := range decodeLines[client.Entry](r.ledger, what, strings.NewReader(out)) {
			if !yield(entryRow(e)) {
				return
			}
		}
	}
	r.ledger.wantRows(what, rows, want)
}

// decodeLines yields the values of an NDJSON stream.
func decodeLines[T any](l *ledger, what string, lines io.Reader) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		decoder := json.NewDecoder(lines)
		for {
			value := new(T)
			err := decoder.Decode(value)
			if errors.Is(err, io.EOF) {
				return
			}
			l.check(what, err)
			if !yield(value) {
				return
			}
		}
	}
}

func (l *ledger) wantText(what, got, text string) {
	l.t.Helper()
	if !strings.Contains(got, text) {
		l.t.Fatalf("%s does not print %q:\n%s", what, text, got)
	}
}
