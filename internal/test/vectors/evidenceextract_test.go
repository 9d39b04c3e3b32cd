package vectors

import (
	"cmp"
	"crypto/sha256"
	"math"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// An extractFile is the model of an evidence file of version 2. Its methods return changed copies.
type extractFile struct {
	stateproof.Extract
	l          *ledger
	leaves     []*entry
	principal  string
	miscount   uint64              // added to the recorded count
	rewriteKey func(string) string // if set, changes the key of the record
	// base returns the file and the result in a ledger that has the record, with the fields of version 1.
	base func(l *ledger, leaves []*entry) (file, want object)
}

func (s statement) extracted() extractFile {
	lo, hi := s.bounds()
	return extractFile{l: s.l, leaves: slices.SortedFunc(slices.Values(s.selectFrom(s.l.entries)), compareInSegment),
		Extract: stateproof.Extract{Kind: stateproof.ExtractPeriod, History: s.history, Span: stateproof.Span{Start: []byte(lo), End: []byte(hi)},
			Size: s.asOf, Since: cmp.Or(s.from, math.MinInt64), Until: s.to},
		base: func(l *ledger, leaves []*entry) (file, want object) {
			if s.l, s.version = l, "2"; s.history {
				leaves = slices.SortedFunc(slices.Values(leaves), func(a, b *entry) int { return cmp.Compare(a.Seq, b.Seq) })
			}
			return s.file().with("records", listOf(leaves, s.row)), s.result().with("other_records", "0")
		}}
}

func (a answer) extracted() extractFile {
	return extractFile{l: a.l, leaves: a.selectFrom(a.l.entries),
		Extract: stateproof.Extract{Kind: stateproof.ExtractQuery, History: a.history, Size: a.size, Until: timeOf(int64(a.size)), Index: a.name,
			Definition: sha256.Sum256([]byte(a.definition)), Eq: a.Eq, From: a.From, To: a.To, Supplement: 1, Exact: true},
		base: func(l *ledger, leaves []*entry) (file, want object) {
			a.l, a.version, a.uncovered = l, "2", "0"
			return a.file().with("records", listOf(leaves, statement{values: a.values}.row)),
				a.result().with("other_rows", "0").with("records", listOf(leaves, (*entry).describe))
		}}
}

func (x extractFile) changed(change func(*extractFile)) extractFile {
	change(&x)
	return x
}

func (x extractFile) selecting(leaves ...*entry) extractFile {
	x.leaves = leaves
	return x
}

// build records the extract in a copy of the ledger.
func (x extractFile) build() (file, want object) {
	l, selected := new(*x.l), tree{entries: x.leaves}
	l.entries, x.Count, x.Root = slices.Clone(l.entries), selected.size()+x.miscount, selected.root()
	key := string(x.Key())
	if x.rewriteKey != nil {
		key = x.rewriteKey(key)
	}
	record := l.append(tlog.OpDelete, key, nil)
	record.Principal = cmp.Or(x.principal, stateproof.FilterPrincipal)
	file, want = x.base(l, x.leaves)
	for _, name := range []string{"as_of", "before", "after", "segments"} {
		delete(file, name)
	}
	file["extract"] = object{"record": record.base64(), "index": record.Seq, "proof": hexList(l.pathOf(record))}
	return file.with("leaves", listOf(x.leaves, (*entry).base64)), want.with("neighbor_keys_b64", []any{})
}

func (s *suite) acceptExtractFile(name string, x extractFile) *vector {
	file, want := x.build()
	return s.accept(name, object{}, file, want)
}

func (s *suite) rejectExtractFile(name string, x extractFile, reason string) {
	file, _ := x.build()
	s.rejectFile(name, file, reason)
}

// An extractChange makes the ledger record another extract than the file needs.
type extractChange struct {
	name   string
	change func(*extractFile)
}

func (s *suite) rejectExtractChanges(x extractFile, reason string, changes []extractChange) {
	for _, c := range changes {
		s.rejectExtractFile(c.name, x.changed(c.change), reason)
	}
}

func extractFileVectors(s *suite) {
	periodFileVectors(s)
	queryFileVectors(s)
	forgeExtractDocument(s)
	confirmedFileVectors(s)
}

// confirmedFileVectors tests the proofs in a file's confirmation. No verifier trusts an auditor
// here, so none checks who has signed it.
func confirmedFileVectors(s *suite) {
	st := tiny()
	file, want := st.extracted().build()
	note, proof := file["checkpoint"].(string), file.at("extract.proof")
	file = file.with("audit", object{"checkpoint": note, "proofs": []any{proof}})
	const misfit = "the confirmation needs"

	s.rule = "Audit: confirmed files"
	s.accept("confirmation", object{}, file, want)
	s.rejectFile("confirmation of another ledger", file.with("audit.checkpoint", replaceOnce(note, origin, "example.com/other")), misfit)
	s.rejectFile("confirmation without a proof", file.truncated("audit.proofs"), misfit)
	s.rejectFile("confirmation with a further proof", file.appended("audit.proofs", proof), misfit)
	s.rejectFile("confirmation that precedes the extract", file.with("audit.checkpoint", st.l.checkpoint()), "not in the confirmed checkpoint")
	s.rejectFile("confirmation with a wrong proof", file.with("audit.proofs.0.0", otherHash.String()), "not in the confirmed checkpoint")
}

func periodFileVectors(s *suite) {
	l := sample()
	e := l.entries
	history, newest := l.state("c", "g").withHistory().during(timeOf(1), timeOf(12)).extracted(), l.state("c", "g").extracted()
	s.rule = "Extract: key range"
	s.acceptExtractFile("state of all keys", l.state("", "").extracted())
	s.acceptExtractFile("history of a period", history.changed(func(x *extractFile) { x.First, x.Size = 1, 12 }))
	s.acceptExtractFile("prefix without values", l.state("a", "z").changed(func(s *statement) { s.prefix, s.values = "d", false }).extracted())
	s.acceptExtractFile("no records", l.state("i", "j").extracted())
	s.rejectExtractFile("size above 2^53", huge().state("b", "d").withHistory().extracted(), "does not record an extract")
	s.rejectExtractChanges(history, "not for the claimed keys", []extractChange{
		{"other start", func(x *extractFile) { x.Start = []byte("d") }},
		{"other end", func(x *extractFile) { x.End = []byte("ff") }},
		{"other since", func(x *extractFile) { x.Since-- }},
		{"other until", func(x *extractFile) { x.Until-- }},
		{"newest versions as a history", func(x *extractFile) { x.History, x.leaves = false, e[9:10] }},
		{"range with prefixes", func(x *extractFile) { x.Scope = stateproof.Scope{"d", "f"} }},
	})
	s.rejectExtractChanges(history, "does not record an extract", []extractChange{
		{"record of a client", func(x *extractFile) { x.principal = "eve" }},
		{"size beyond the record", func(x *extractFile) { x.Size = l.size() + 1 }},
		{"flag of another kind", func(x *extractFile) { x.Reverse = true }},
		{"record in the standard alphabet", func(x *extractFile) {
			copy(x.Nonce[:], "\xff\xff\xff")
			x.rewriteKey = func(key string) string { return replaceOnce(key, "_", "/") }
		}},
		{"extract of versions", func(x *extractFile) {
			x.Extract = stateproof.Extract{Kind: stateproof.ExtractVersions, Size: x.Size, Until: x.Until}
		}},
	})
	s.rejectExtractChanges(history, "cannot select", []extractChange{
		{"leaf below first", func(x *extractFile) { x.First = 2 }},
		{"leaf at size", func(x *extractFile) { x.Size = 9 }},
		{"leaf outside the range", func(x *extractFile) { x.leaves = e[4:5] }},
		{"leaf after the period", func(x *extractFile) { x.Size, x.leaves = 21, e[20:21] }},
	})
	s.rejectExtractFile("wrong count", history.changed(func(x *extractFile) { x.miscount = 1 }), "has recorded")
	s.rejectExtractFile("leaves out of order", history.selecting(e[1], e[9]), "out of order")
	s.rejectExtractFile("repeated leaf", history.selecting(e[9], e[9]), "repeated")
	s.rejectExtractFile("superseded version", newest.selecting(e[9], e[1]), "not the live version")
	s.rejectExtractFile("deleted key", newest.selecting(e[9], e[5]), "not the live version")

	l = new(ledger)
	secret := l.encrypt("b", alice, 1, "secret", "text/plain")
	status := l.fence().seal().status(alice, 1, 1, false)
	s.acceptExtractFile("encrypted value", l.state("a", "e").extracted())
	s.acceptExtractFile("erased value", l.state("a", "e").withErased([]*entry{status}, secret).extracted())
	s.rejectExtractFile("erased value without a status", l.state("a", "e").withErased(nil, secret).extracted(), "is erased")
}

func queryFileVectors(s *suite) {
	d := define(1, "by-name", "name", "text", "n", "number")
	l := new(ledger).put("a").delete("d/c").fence().define(d, true).write(d, "d/a/1", `{"name":"x","n":3}`, `{"name":"x","n":2.50}`).
		write(d, "d/b/1", `{"name":"x","n":1}`).write(d, "d/b/2", `{"name":"y","n":1}`).seal()
	q := l.query(d, "x")
	x := q.extracted()
	s.rule = "Extract: query"
	s.acceptExtractFile("query", x)
	s.acceptExtractFile("history of a query with bounds", q.withHistory().between("2", "4").extracted())
	s.acceptExtractFile("query of the past", q.asOf(6).extracted())
	s.acceptExtractFile("query without results", l.query(d, "z").extracted())
	s.acceptExtractFile("uncovered documents", x.changed(func(x *extractFile) { x.Uncovered = 2 })).Want["uncovered"] = "2"
	s.acceptExtractFile("no supplement", x.changed(func(x *extractFile) { x.Supplement, x.Exact = 0, false })).Want["uncovered"] = "0+"
	s.acceptExtractFile("prefixes cover the index", x.changed(func(x *extractFile) { x.Scope = stateproof.Scope{"d"} }))
	limited := x.changed(func(x *extractFile) { x.Scope = stateproof.Scope{"d/b/"} })
	s.acceptExtractFile("limited to prefixes", limited.selecting(x.leaves[0])).Want["prefixes_b64"] = []any{b64("d/b/")}
	s.rejectExtractFile("result outside the prefixes", limited, "cannot select")
	s.rejectExtractChanges(x, "not for the claimed query", []extractChange{
		{"other index", func(x *extractFile) { x.Index = "other" }},
		{"other eq", func(x *extractFile) { x.Eq = []string{"x", "1"} }},
		{"other from", func(x *extractFile) { x.From = "1" }},
		{"other to", func(x *extractFile) { x.To = "9" }},
		{"other history", func(x *extractFile) { x.History = true }},
		{"other size", func(x *extractFile) { x.Size-- }},
	})
	s.rejectExtractFile("query of no entries", q.asOf(0).extracted(), "not for the claimed query")
	s.rejectExtractChanges(x, "one page", []extractChange{
		{"first page", func(x *extractFile) { x.End = append(q.span().Start, 3) }},
		{"last page", func(x *extractFile) { x.Start = append(q.span().Start, 3) }},
		{"reversed", func(x *extractFile) { x.Reverse = true }},
	})
	s.rejectExtractFile("exact without a supplement", x.changed(func(x *extractFile) { x.Supplement = 0 }), "does not record an extract")
	s.rejectExtractFile("other definition", x.changed(func(x *extractFile) { x.Definition = otherHash }), "definition differs")
	s.rejectExtractFile("index is not ready", q.changed(func(a *answer) { a.definition = string(d.Encode(false)) }).extracted(), "not complete")
	s.rejectExtractFile("definition has another name", q.changed(func(a *answer) { a.name = "other" }).extracted(), "defines index")
	s.rejectExtractFile("result outside the index", x.selecting(l.entries[0]), "not a document")
	s.rejectExtractFile("result is a delete", q.withHistory().extracted().selecting(l.entries[1]), "not a document")
	s.rejectExtractFile("repeated result", x.selecting(x.leaves[0], x.leaves[0]), "repeated")
	s.rejectExtractFile("two versions of a current document", x.selecting(l.versions("d/a/1", l.size())...), "not the live version")

	file, want := x.build()
	s.accept("totals", object{}, file.with("totals", []any{"n", "a.b"}), want.with("totals", []any{"n", "a.b"}))
	s.rejectFile("query with supplement", file.with("supplement", true), "version 1")
	s.rejectFile("results reordered", file.with("records", []any{file.at("records.1"), file.at("records.0")}), "differs")
}

func forgeExtractDocument(s *suite) {
	st := tiny()
	file, _ := st.extracted().build()
	rows, leaves := file.at("records").([]any), file.at("leaves").([]any)
	altered := *st.l.entries[3]
	altered.setValue([]byte("forged"))
	s.rule = "Extract: document"
	s.rejectFile("record and leaf removed", file.with("records", rows[:2]).with("leaves", leaves[1:]), "has recorded")
	s.rejectFile("record and leaf altered", file.with("records.2", st.row(&altered)).with("leaves.0", altered.base64()), "has recorded")
	s.rejectFile("truncated leaf", file.with("leaves.0", b64(altered.encode()[:9])), "leaf 0")
	s.rejectFile("record removed from the list", file.with("records", rows[:2]), "lists 2 records")
	s.rejectFile("value altered", file.with("records.0.value", "value 9"), "value was altered")
	s.rejectFile("extract is not in the ledger", file.with("extract.proof.0", otherHash.String()), wrongRoot)
	s.rejectFile("other id", file.with("id", otherHash.String()), "file's id")
	for _, name := range []string{"as_of", "after", "segments"} {
		s.rejectFile("version 2 with "+name, file.with(name, st.file()[name]), "version 1")
	}
	for _, name := range []string{"extract", "leaves"} {
		s.rejectFile(name+" is missing", file.without(name), "missing")
		s.rejectFile("version 1 with "+name, st.file().with(name, file[name]), "version 1")
	}
	s.rejectFile("version 1 with totals", st.file().with("totals", []any{"n"}), "version 1")
	s.rejectFile("empty totals", file.with("totals", []any{}), "totals")
	s.rejectFile("empty path", file.with("totals", []any{""}), "totals")
	s.rejectFile("long path", file.with("totals", []any{strings.Repeat("é", 129)}), "totals")
	s.rejectFile("repeated path", file.with("totals", []any{"n", "n"}), "totals")
	s.rejectFile("17 totals", file.with("totals", listOf(strings.Split("abcdefghijklmnopq", ""), strings.Clone)), "totals")
	s.rejectFile("later format", file.with("format", "scribe-evidence-v3"), "format").TooOld = true
}
