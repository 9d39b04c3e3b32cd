package vectors

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

func indexVectors(s *suite) {
	validAnswers(s)
	forgeDefinitions(s)
	forgeRows(s)
	forgeDocuments(s)
	forgePages(s)
	forgeAnswerDocument(s)
	supplementVectors(s)
	l := single()
	a := l.query(byColor)
	keyChainVectors(s, a.request(), l, a.result(), withSigner(a.file))
}

var byColor = define(1, "by-color", "c", "text")

const blue, green, red = `{"c":"blue"}`, `{"c":"green"}`, `{"c":"red"}`

// colors returns a ledger with these entries. Each document directly follows its rows.
//
//	chain[1]  0 definition, 1 fence, 3 d/a blue, 5 d/b green, 7 d/c green, 9 d/e green, 11 d/f red
//	chain[0]  12 segment, 13 fence, 15 d/b red, 16 d/c deleted, 19 d/g green and red, 20 e
func colors() *ledger {
	l := new(ledger).define(byColor, true).fence().write(byColor, "d/a", blue).write(byColor, "d/b", green).
		write(byColor, "d/c", green).write(byColor, "d/e", green).write(byColor, "d/f", red).seal()
	return l.fence().write(byColor, "d/b", red).delete("d/c").write(byColor, "d/g", `{"c":["red","green"]}`).put("e").seal()
}

// rewritten returns one segment in which d/a is green as of the seqs 3, 5, 7, 9 and 11. Each row
// has the seq before that.
func rewritten() *ledger {
	return new(ledger).define(byColor, true).fence().write(byColor, "d/a", green, green, green, green, green).seal()
}

// single returns the smallest ledger with a result: its row has the seq 2, and its document 3.
func single() *ledger {
	return new(ledger).define(byColor, true).fence().write(byColor, "d/a", green).seal()
}

// acceptAnswer adds a valid proof. The request of a page has "page":true.
func (s *suite) acceptAnswer(name string, a answer) {
	s.accept(name, a.request(), a.file(), a.result())
}

func (s *suite) rejectAnswer(name string, a answer, reason string) {
	s.reject(name, a.request(), a.file(), reason)
}

func (a answer) request() object {
	if a.page != nil {
		return object{"page": true}
	}
	return object{}
}

func validAnswers(s *suite) {
	l := colors()
	s.rule = "Index 6"
	s.acceptAnswer("current documents", l.query(byColor, "green"))
	s.acceptAnswer("documents of the past", l.query(byColor, "green").asOf(16).hiding(3))
	s.acceptAnswer("past that ends between a row and its document", single().query(byColor).asOf(3))
	s.acceptAnswer("newer segment shows no document", l.query(byColor, "green").asOf(12).hiding(15, 16, 19))
	s.acceptAnswer("skips replaced rows", rewritten().query(byColor).hiding(4, 6, 8, 5, 7, 9))
	s.acceptAnswer("skips rows on both sides of the current one", rewritten().query(byColor).asOf(8).hiding(4, 8, 5, 11))
	backfilled := new(ledger)
	backfilled.append(tlog.OpPut, "d/a", []byte(green))
	backfilled.define(byColor, false).seal().fence().addRows(byColor, "d/a", green, func(int) uint64 { return 0 }).define(byColor, true).seal()
	s.acceptAnswer("past before the index was added", backfilled.query(byColor, "green").asOf(1))
	huge := &ledger{tree: tree{skipped: 1<<53 + 1}}
	s.acceptAnswer("numbers above 2^53", huge.put("a").define(byColor, true).fence().write(byColor, "d/a", green, green).seal().query(byColor))

	s.rule = "Index 5"
	s.acceptAnswer("history", l.query(byColor, "green").withHistory().hiding(3, 15, 16))
	s.acceptAnswer("history skips rows after N", rewritten().query(byColor).withHistory().asOf(6).hiding(8, 7, 9, 11))

	s.rule = "Index 4"
	s.acceptAnswer("no rows", single().query(byColor, ""))
	s.acceptAnswer("empty span", single().query(byColor).between("z", "a").hiding(2))
	s.acceptAnswer("gaps outside the span", l.query(byColor, "blue").hiding(6, 8, 10, 14, 18, 7, 9))
	compound := define(7, "Compound_1.x", "a.b", "number", `"t\`, "time")
	c := new(ledger).define(byColor, true).define(compound, true).fence().write(byColor, "d/z", red)
	for i, day := range []string{"02-28", "03-01", "04-01"} {
		c.write(compound, "d/\x00\xff"+day, `{"a":{"b":-1.5},"\"t\\":"2026-`+day+`"}`).write(compound, "d/"+day, `{"a":{"b":`+decimal(uint64(i))+`},"\"t\\":"2026-03-02"}`)
	}
	s.acceptAnswer("compound index and binary key", c.seal().query(compound, "-15e-1").between("2026-03-01", "2026-04-01T00:00:00Z"))

	s.rule = "Index 7"
	s.acceptAnswer("version with two rows", l.query(byColor).between("c", ""))
	s.acceptAnswer("without values", single().query(byColor).changed(func(a *answer) { a.values = false }))
}

func forgeDefinitions(s *suite) {
	s.rule = "Index 3"
	const none = "has no index"
	other := define(2, byColor.Name, "n", "number")
	drop := func() *ledger {
		l := single()
		l.appendIndexEntry(tlog.OpDelete, index.DefinitionKey(byColor.Name), nil)
		return l
	}
	again := drop().define(other, true).put("e").seal()
	s.acceptAnswer("index created again", again.query(other))
	s.rejectAnswer("earlier definition", again.query(byColor), "differs from entry 6")
	s.rejectAnswer("earlier definition for the past", again.query(byColor).asOf(4), "differs from entry 6")
	s.rejectAnswer("newer definition hidden", again.query(byColor).hiding(5, 6), "may have a newer version")
	s.rejectAnswer("dropped index", drop().seal().query(byColor), none)
	s.rejectAnswer("index that never existed", single().query(define(1, "other", "c", "text")), none)
	s.rejectAnswer("definition with another id", single().query(define(2, byColor.Name, "c", "text")), "differs from entry 0")
	building := new(ledger).define(byColor, false).seal().query(byColor)
	s.rejectAnswer("index that is being built", building.changed(func(a *answer) { a.definition = string(byColor.Encode(false)) }), "not complete")
	stored := func(change func(*entry)) answer {
		l := new(ledger).define(byColor, true)
		change(l.entries[0])
		return l.seal().query(byColor).changed(func(a *answer) { a.definition = string(l.entries[0].value) })
	}
	s.rejectAnswer("definition written by a client", stored(func(e *entry) { e.Principal = "eve" }), none)
	s.rejectAnswer("definition with the principal of erasures", stored(func(e *entry) { e.Principal = system.ErasurePrincipal }), none)
	s.rejectAnswer("definition with another name", stored(func(e *entry) { e.setValue(define(1, "other", "c", "text").Encode(true)) }), "defines index other")
	s.rejectAnswer("definition of an unknown type", stored(func(e *entry) { e.setValue([]byte(replaceOnce(string(e.value), "text", "blob"))) }), "unknown type")
	s.rejectAnswer("definition with an unknown field", stored(func(e *entry) { e.setValue([]byte(replaceOnce(string(e.value), "true", `true,"x":1`))) }), "canonical")
}

func forgeRows(s *suite) {
	const more = "may have more rows"
	a := colors().query(byColor, "green")
	s.rule = "Index 4"
	s.rejectAnswer("first row removed", a.hiding(4), more)
	s.rejectAnswer("row between two groups removed", a.hiding(6), more)
	s.rejectAnswer("last row removed", a.hiding(8), more)
	s.rejectAnswer("left neighbor removed", a.hiding(2), more)
	s.rejectAnswer("right neighbor removed", a.hiding(10), more)
	s.rejectAnswer("all rows of a segment removed", a.hiding(14, 17, 18), more)
	s.rejectAnswer("last row of a group removed", rewritten().query(byColor).hiding(10), more)
	forged := func(change func(*entry)) answer {
		l := new(ledger).define(byColor, true).fence().write(byColor, "d/a", green)
		change(l.entries[2])
		return l.seal().query(byColor)
	}
	s.rejectAnswer("row written by a client", forged(func(e *entry) { e.Principal = "" }), "not a row")
	s.rejectAnswer("row with the principal of erasures", forged(func(e *entry) { e.Principal = system.ErasurePrincipal }), "not a row")
	s.rejectAnswer("row that is a delete", forged(func(e *entry) { e.Op = tlog.OpDelete }), "not a row")
	s.rejectAnswer("row with an unknown flag", forged(func(e *entry) { e.Key[len(e.Key)-1] = 2 }), "not a row")
	s.rejectAnswer("truncated row", forged(func(e *entry) { e.Key = e.Key[:len(e.Key)-2] }), "not a row")

	s.rule = "Index 1"
	s.rejectAnswer("oldest segment dropped", single().define(byColor, true).seal().query(byColor).
		changed(func(a *answer) { a.chain = a.chain[:1] }), "no segment covers")
	s.rejectFile("newest segment dropped", a.changed(func(a *answer) { a.chain = a.chain[1:] }).file().with("as_of", a.size), "want a segment that ends")
	s.rejectAnswer("size beyond as_of", single().query(byColor).asOf(5), "size is 5")
	s.rejectAnswer("size 0", single().query(byColor).asOf(0), "size is 0")
	a = single().query(byColor)
	s.rejectFile("segment in the default form", a.file().with("segments.0", form(defaultForm).cover(a.chain[0], "", "")), "compact form")
	altered := *a.l.entries[3]
	altered.setValue([]byte(red))
	s.rejectFile("document and leaf altered", a.file().with("records.0", statement{values: true}.row(&altered)).
		with("segments.0.records.0", altered.base64()), "give root")
}

func forgeDocuments(s *suite) {
	const newer, omitted = "may have a newer version", "may omit a row"
	a, hot := colors().query(byColor, "green"), rewritten().query(byColor)
	s.rule = "Index 2"
	s.rejectAnswer("replacement hidden", a.hiding(15), newer)
	s.rejectAnswer("delete hidden", a.hiding(16), newer)
	s.rejectAnswer("document removed", a.hiding(9), newer)
	s.rejectAnswer("newer version in the same segment hidden", hot.hiding(11), newer)
	s.rejectAnswer("left neighbor of a document removed", colors().query(byColor, "red").hiding(9), newer)

	s.rule = "Index 6"
	s.rejectAnswer("gap hides the current row", hot.asOf(8).hiding(6), omitted)
	orphan := func(key string, seq uint64) answer {
		return new(ledger).define(byColor, true).put("d/a").delete("d/a").addRows(byColor, key, green, func(int) uint64 { return seq }).
			seal().query(byColor)
	}
	s.rejectAnswer("row of a key without a version", orphan("d/b", 1), "has no version")
	s.rejectAnswer("row of a delete", orphan("d/a", 2), "not a put")

	s.rule = "Index 5"
	s.rejectAnswer("history: gap hides a row", hot.withHistory().hiding(6), omitted)
	s.rejectAnswer("history: gap begins just before N", hot.withHistory().asOf(6).hiding(6), omitted)
	s.rejectAnswer("history: version removed", hot.withHistory().hiding(7), "omits entry 7")
	s.rejectAnswer("history: row names the seq of another key", orphan("d/b", 1).withHistory(), "omits entry 1")
	s.rejectAnswer("history: row of a delete", orphan("d/a", 2).withHistory(), "not a put")

	s.rule = "Index 7"
	file, row := a.file(), statement{values: true}.row
	rows := file.at("records").([]any)
	s.rejectFile("record removed from the list", file.truncated("records"), "lists 1 records")
	s.rejectFile("replaced version added to the list", file.with("records", slices.Insert(rows, 0, any(row(a.l.entries[5])))), "lists 3 records")
	s.rejectFile("list reordered", file.with("records", []any{row(a.l.entries[19]), row(a.l.entries[9])}), "differs")
	s.rejectFile("version listed for each of its rows", a.l.query(byColor).file().appended("records", row(a.l.entries[19])), "lists 6 records")
	file = single().query(byColor).file()
	s.rejectFile("value altered", file.with("records.0.value", strings.ToUpper(green)), "value was altered")
	s.rejectFile("value removed", file.without("records.0.value"), "missing or unexpected")
	l := new(ledger).define(byColor, true)
	encrypted := l.encrypt("d/a", "alice", 1, green, "application/json")
	l.addRows(byColor, "d/a", green, func(int) uint64 { return encrypted.Seq }).seal()
	s.rejectAnswer("row of an encrypted value", l.query(byColor), "is encrypted")
}

func forgePages(s *suite) {
	const part = "not a proper part"
	a, hot := colors().query(byColor, "green"), rewritten().query(byColor)
	boundary := index.Group(a.l.entries[17].Key)
	s.rule = "Index: page"
	s.acceptAnswer("first page", a.paged(nil, boundary).hiding(14, 18))
	s.acceptAnswer("last page", a.paged(boundary, nil).hiding(2, 4, 6, 3, 5, 7))
	s.acceptAnswer("page that begins inside a group", hot.paged(hot.l.entries[4].Key, nil).hiding(2, 6, 8))
	s.acceptAnswer("page that ends before the current row", hot.paged(nil, hot.l.entries[10].Key).hiding(4, 6))
	s.rejectAnswer("gap that begins before the page", hot.asOf(8).paged(hot.l.entries[4].Key, nil).hiding(4, 6), "may have more rows")
	s.rejectAnswer("gap that ends after the page", hot.paged(nil, hot.l.entries[10].Key).hiding(8), "may have more rows")
	a = single().query(byColor, "green")
	boundary = a.l.entries[2].Key
	s.rejectFile("page as an evidence file", a.paged(nil, boundary).file(), "one page")
	s.rejectAnswer("page that is the whole span", a.paged(nil, nil), part)
	s.rejectAnswer("empty page", a.paged(boundary, boundary), part)
	s.rejectAnswer("page that begins before the span", a.paged([]byte(system.Root), boundary), part)
	s.rejectAnswer("page that ends after the span", a.paged(boundary, []byte(system.Root+"\x03")), part)
	page := a.paged(nil, boundary)
	s.rejectFile("page removed without the id", page.file().without("page"), "differ from the file's id")
	s.reject("page in the format of a key range", page.request(), page.file().with("format", "scribe-evidence-v1"), "format")
	forgeFields(s, "", page.request(), page.file(), "page.")
	s.reject("file of a key range as a page", page.request(), tiny().file(), "format")
	extract, _ := page.extracted().build()
	s.reject("page of version 2", page.request(), extract, "a field of version 1")
}

func forgeAnswerDocument(s *suite) {
	a := single().query(byColor).between("a", "z")
	file := a.file()
	s.rule = "Index 1"
	for _, field := range []struct {
		name  string
		value any
	}{{"to", "y"}, {"history", true}, {"size", 3}} {
		s.rejectFile(field.name+" changed without the id", file.with("claim."+field.name, field.value), "differ from the file's id")
	}
	markInconclusive(s.rejectFile("signed by the forger's key, which the file names",
		file.with("checkpoint", signNote(a.l.unsigned(), otherKey)).with("verifier_key", otherKey.verifier), "not by a trusted key"))

	s.rule = "Index: claim"
	s.rejectAnswer("more values than fields", single().query(byColor, "a", "b"), "eq is given 2 times")
	s.rejectFile("empty from", a.between("", "z").file().with("claim.from", ""), "must be omitted")
	s.rejectAnswer("invalid name of an index", a.changed(func(a *answer) { a.name = "by color" }), "has no index")
	// A lenient encoder turns a lone surrogate into U+FFFD, so that two texts would have one hash.
	// The format comes first, so that the Go verifier knows it when it stops at the surrogate.
	withSurrogate := func(a answer) string {
		text := replaceOnce(encodeJSON(a.file().without("format"), ""), "{", `{"format":"scribe-index-evidence-v1",`)
		return replaceOnce(text, "\ufffd", `\ud800`)
	}
	s.rejectFile("lone surrogate in eq", withSurrogate(single().query(byColor, "\ufffd")), "surrogate")
	byOddPath := define(1, "by-odd-path", "\ufffd", "text")
	s.rejectFile("lone surrogate in the definition", withSurrogate(new(ledger).define(byOddPath, true).seal().query(byOddPath)), "surrogate")
	byDay := define(1, "by-day", "t", "time")
	s.rejectAnswer("time that is not portable", new(ledger).define(byDay, true).seal().query(byDay, "2026-03-01T09:30:00,5Z"), "in a proof")
	s.rejectFile("with a bound of the other format", file.with("after", file.at("segments.0.entry")), "unknown or duplicate")
	s.rejectFile("without a format", file.without("format"), "document")
	// The fields of records and segments have the forgeries of evidence.json and range.json.
	forgeFields(s, "", object{}, file, "", slices.Concat([]string{"claim.from", "claim.to", "format"}, file.paths("records."), file.paths("segments."))...)
}

// fenceVectors adds the vectors of ordinary proofs in a ledger that has an index. prove returns the
// request, the proof and the result for the keys from start on, given the leaves of its segment.
func fenceVectors(s *suite, prove func(l *ledger, start string, positions ...int) (request, proof, want object)) {
	s.rule = "Index records"
	accept := func(name string, l *ledger, start string, positions ...int) {
		request, proof, want := prove(l, start, positions...)
		s.accept(name, request, proof, want)
	}
	reject := func(name string, l *ledger, reason string, positions ...int) {
		request, proof, _ := prove(l, "", positions...)
		s.reject(name, request, proof, reason)
	}
	l := new(ledger).put("a").fence().write(byColor, "d/a", green).seal() // a, d/a, fence, row
	accept("fence as the right neighbor", l, "", 0, 1, 2)
	accept("definition as the right neighbor", single(), "", 0, 1)
	accept("range inside the keys of indexes", l, system.Root+"\x02", 1, 2)
	reject("gap before a fence", l, "more records between leaves", 0, 2)
	client := new(ledger).put("a", system.FenceKey, system.Root+"z").seal()
	accept("keys from the root on without an index", client, "", 0, 1, 2)
	reject("client's key that looks like a fence", client, "more records after leaf 1", 0, 1)
	named := new(ledger).put("a", "b")
	named.entries[0].Principal = system.IndexPrincipal
	reject("principal of indexes on an ordinary key", named.seal(), "more records after leaf 0", 0)
}
