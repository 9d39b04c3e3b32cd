package vectors

import (
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

func evidenceVectors(s *suite) {
	validStatements(s)
	forgePeriods(s)
	forgeLeaves(s)
	forgeRecordList(s)
	forgeClaims(s)
	forgeEvidenceDocument(s)
	fenceVectors(s, func(l *ledger, start string, positions ...int) (request, proof, want object) {
		st := l.state(start, "").showing(0, positions...)
		return object{}, st.file(), st.result()
	})
	erasedEvidenceVectors(s)
	st := tiny()
	keyChainVectors(s, object{}, st.l, st.result(), withSigner(st.file))
}

func (s *suite) acceptStatement(name string, st statement) *vector {
	return s.accept(name, object{}, st.file(), st.result())
}

func (s *suite) rejectFile(name string, file any, reason string) *vector {
	return s.reject(name, object{}, file, reason)
}

// newestOnly returns the history of the keys d to n in sample from entry 10 on, without the older
// segment.
func newestOnly() statement {
	l := sample()
	return l.state("d", "n").withHistory().during(timeOf(10), timeOf(18)).changed(func(s *statement) {
		s.chain, s.before = l.chain[:1], l.entries[8]
	})
}

// tiny returns the history of a small ledger: c 1, c 2 deleted, and c 3 with every field.
func tiny() statement {
	l := new(ledger).put("a", "c").delete("c").put("c", "e")
	l.entries[3].ContentType, l.entries[3].Principal = "text/html", "zoë"
	l.entries[3].setValue([]byte("</script><!--\ufffd"))
	return l.seal().state("b", "d").withHistory()
}

func validStatements(s *suite) {
	l := sample()
	s.rule = "Evidence 7"
	s.acceptStatement("state of all keys", l.state("", ""))
	s.acceptStatement("history of a range", l.state("f", "l").withHistory())
	s.acceptStatement("without values", l.state("b", "c").changed(func(s *statement) { s.values = false }))
	s.acceptStatement("prefix, start and end", l.state("a", "z").changed(func(s *statement) { s.prefix = "d" }))
	s.acceptStatement("binary prefix without a successor", l.state("", "").changed(func(s *statement) { s.prefix = "\xff" }))
	s.acceptStatement("no records", l.state("i", "j"))
	s.acceptStatement("markup in a value", tiny())
	s.acceptStatement("period on the times of entries", l.state("m", "n").withHistory().during(timeOf(11), timeOf(13)))
	s.acceptStatement("period just after the times of entries", l.state("m", "n").withHistory().during(timeOf(11)+1, timeOf(13)+1))
	s.acceptStatement("as of the time of an entry", l.state("f", "g").changed(func(s *statement) { s.to = timeOf(2) + 1 }))
	s.acceptStatement("newest versions in a period", l.state("b", "g").during(timeOf(2), timeOf(9)))
	s.acceptStatement("compacted segment", compacted().state("k", "l").withHistory())
	s.acceptStatement("numbers above 2^53", huge().state("b", "d").withHistory())
	binary := new(ledger).put("a", "b")
	binary.entries[0].setValue([]byte{0xff, 0})
	binary.entries[1].setValue(nil)
	s.acceptStatement("binary and empty values", binary.seal().state("", ""))

	s.rule = "Evidence 3 and 4"
	s.acceptStatement("older segment omitted", newestOnly())
	s.acceptStatement("bounds are versions", newestOnly().during(timeOf(10), timeOf(13)).changed(func(s *statement) {
		s.before, s.after = s.l.entries[7], s.l.entries[13]
	}))
	s.acceptStatement("newer segment omitted", l.state("d", "e").changed(func(s *statement) {
		s.chain, s.asOf, s.after, s.to = l.chain[1:], 8, l.entries[8], timeOf(8)
	}))
	s.acceptStatement("no segments", l.state("", "").during(timeOf(7)+1, timeOf(8)).changed(func(s *statement) {
		s.chain, s.asOf, s.before, s.after = nil, 8, l.entries[7], l.entries[8]
	}))

	s.rule = "Evidence 6"
	m := l.state("m", "n").showing(0, 2, 3, 6, 7)
	s.acceptStatement("skips superseded versions", m)
	s.acceptStatement("skips versions after the period", m.withHistory().during(0, timeOf(10)))
	s.acceptStatement("skips versions before the period", m.withHistory().during(timeOf(13)+1, timeOf(18)))
}

func forgePeriods(s *suite) {
	const openEnd, openStart = "end of the period may have more", "start of the period may have more"
	st := newestOnly()
	l := st.l
	s.rule = "Evidence 3"
	s.rejectFile("period extended past the bound", st.during(st.from, st.to+1).file(), openEnd)
	s.rejectFile("as_of_time is the time of the bound", l.state("b", "c").changed(func(s *statement) { s.to++ }).file(), openEnd)
	s.rejectFile("bound after as_of", st.during(st.from, timeOf(19)).changed(func(s *statement) { s.after = l.entries[19] }).file(), openEnd)
	s.rejectFile("newest segment dropped", l.state("d", "e").changed(func(s *statement) { s.chain, s.asOf = l.chain[1:], 8 }).file(), openEnd)
	later := *st.after
	later.Time += 1e6
	s.rejectFile("bound with a later time", st.during(st.from, later.Time).file().with("after.record", later.base64()), wrongRoot)
	s.rejectFile("index of after is not its seq", st.file().with("after.index", 17), "the response names 17")

	s.rule = "Evidence 4"
	s.rejectFile("period extended to the first bound", st.during(timeOf(8), st.to).file(), openStart)
	s.rejectFile("start of the period removed", st.during(0, st.to).file(), openStart)
	s.rejectFile("oldest segment dropped", l.state("d", "e").changed(func(s *statement) { s.chain = l.chain[:1] }).file(), openStart)
	s.rejectFile("before is missing", st.file().without("before"), openStart)
	s.rejectFile("bound too far before the chain", st.changed(func(s *statement) { s.before = l.entries[6] }).file(), openStart)
	s.rejectFile("bound that is not needed", st.changed(func(s *statement) { s.chain = l.chain }).file(), "does not need")
	earlier := *st.before
	earlier.Time = timeOf(0)
	s.rejectFile("bound with an earlier time", st.during(timeOf(1), st.to).file().with("before.record", earlier.base64()), wrongRoot)
	s.rejectFile("index of before is not its seq", st.file().with("before.index", 9), "the response names 9")

	s.rule = "Evidence 2"
	gap := new(ledger).put("a").seal().put("b").seal().put("c").seal()
	s.rejectFile("middle segment dropped", gap.state("", "").changed(func(s *statement) { s.chain = []*segment{gap.chain[0], gap.chain[2]} }).file(),
		"want a segment that ends before entry 3")
	s.rejectFile("as_of after the first segment", st.changed(func(s *statement) { s.asOf++ }).file(), "want a segment that ends before entry 19")
}

// forgeLeaves adds forgeries whose records agree with their segments.
func forgeLeaves(s *suite) {
	const gap = "more records between leaves"
	st := newestOnly().changed(func(s *statement) { s.start = "k" }) // the leaves 1 to 7
	s.rule = "Evidence 5"
	s.rejectFile("first record removed", st.showing(0, 3, 4, 5, 6, 7).file(), "more records before leaf 3")
	s.rejectFile("left neighbor removed", st.showing(0, 2, 3, 4, 5, 6, 7).file(), "more records before leaf 2")
	s.rejectFile("last record removed", st.showing(0, 1, 2, 3, 4, 5).file(), "more records after leaf 5")
	s.rejectFile("right neighbor removed", st.showing(0, 1, 2, 3, 4, 5, 6).file(), "more records after leaf 6")
	s.rejectFile("range made unbounded", st.showing(0, 1, 2, 3, 4, 5, 6, 7).changed(func(s *statement) { s.end = "" }).file(), "more records after leaf 7")
	s.rejectFile("segment record as the right neighbor", st.changed(func(s *statement) { s.start, s.end = "", "!" }).showing(0, 0).file(),
		"more records after leaf 0")
	s.rejectFile("segment without records", st.file().with("segments.0.records", []any{}).with("segments.0.ordinals", []any{}).
		with("segments.0.hashes", []any{st.chain[0].root().String()}).with("records", []any{}), "missing")
	s.rejectFile("segment in the default form", st.file().with("segments.0", form(defaultForm).cover(st.chain[0], "k", "n")), "compact form")
	altered := *st.l.entries[14]
	altered.setValue([]byte("forged"))
	s.rejectFile("record and leaf altered", st.file().with("records.4", st.row(&altered)).with("segments.0.records.1", altered.base64()), "give root")
	small := tiny()
	invented := new(ledger).put("x", "x", "x", "x", "b").entries[4]
	added := small.file().appended("records", small.row(invented))
	s.rejectFile("record and leaf added", added.with("segments.0.records", slices.Insert(added.at("segments.0.records").([]any), 1, any(invented.base64()))).
		appended("segments.0.ordinals", 5), "out of range")
	unsorted := new(ledger).put("a", "b").seal(func(g *segment) { slices.Reverse(g.entries) })
	s.rejectFile("leaves reordered", unsorted.state("", "").file(), "out of order")

	s.rule = "Evidence 6"
	m := st.showing(0, 1, 2, 3, 6, 7)
	s.rejectFile("key removed", st.showing(0, 1, 3, 4, 5, 6, 7).file(), gap)
	s.rejectFile("version removed", st.showing(0, 1, 2, 3, 4, 6, 7).file(), gap)
	s.rejectFile("gap ends just inside the period", m.during(st.from, timeOf(10)+1).file(), gap)
	s.rejectFile("gap begins just inside the period", m.during(timeOf(13), st.to).file(), gap)
	s.rejectFile("gap hides the newest version in the period", m.during(st.from, timeOf(13)).changed(func(s *statement) { s.history = false }).file(), gap)
	s.rejectFile("gap between keys outside the period", st.showing(0, 1, 3, 6, 7).during(timeOf(14), st.to).file(), gap)
	named := new(ledger).put("a").seal().put("!", tlog.SegmentID(0, 0)).seal()
	s.rejectFile("gap between a segment record and a version with its key", named.state("", "").showing(0, 0, 2).file(), gap)
}

// forgeRecordList adds forgeries that change only the list of records.
func forgeRecordList(s *suite) {
	st := tiny()
	file := st.file()
	rows := file.at("records").([]any)
	s.rule = "Evidence 7"
	s.rejectFile("record removed from the list", file.with("records", []any{rows[0], rows[2]}), "lists 2 records")
	s.rejectFile("neighbor added to the list", file.appended("records", st.row(st.l.entries[4])), "lists 4 records")
	s.rejectFile("record repeated in place of another", file.with("records.1", rows[0]), "differs")
	s.rejectFile("list reordered", file.with("records", []any{rows[1], rows[0], rows[2]}), "differs")
	s.rejectFile("period shortened around the list", st.during(0, timeOf(3)).file().with("records", rows), "lists 3 records")
	newest := st.changed(func(s *statement) { s.history = false })
	s.rejectFile("superseded version listed", newest.file().with("records.0", rows[0]), "differs")
	s.rejectFile("deleted key listed", newest.during(0, timeOf(3)).file().appended("records", rows[1]), "lists 1 records")
	for _, field := range []struct {
		name  string
		value any
	}{{"seq", 4}, {"time", formatTime(timeOf(3) + 1)}, {"op", "delete"}, {"key", "b"}, {"size", 1}, {"content_type", "text/plain"},
		{"principal", "eve"}, {"value_sha256", otherHash.String()}} {
		s.rejectFile(field.name+" altered", file.with("records.2."+field.name, field.value), "differs")
	}
	s.rejectFile("principal removed", file.without("records.2.principal"), "differs")
	s.rejectFile("value altered", file.with("records.0.value", "value 9"), "value was altered")
	s.rejectFile("value removed", file.without("records.0.value"), "missing or unexpected")
	s.rejectFile("delete with a value", file.with("records.1.value", ""), "missing or unexpected")
	s.rejectFile("value that the claim excludes", st.changed(func(s *statement) { s.values = false }).file().with("records", rows), "missing or unexpected")

	s.rule = "Evidence: spelling"
	s.rejectFile("text key as base64", file.without("records.0.key").with("records.0.key_b64", b64("c")), "encoded as base64")
	s.rejectFile("text value as base64", file.without("records.0.value").with("records.0.value_b64", b64("value 1")), "encoded as base64")
	s.rejectFile("value in both forms", file.with("records.0.value_b64", b64("value 1")), "record 1")
	s.rejectFile("empty principal", file.with("records.0.principal", ""), "must be omitted")
	s.rejectFile("record time with an offset", file.with("records.0.time", strings.Replace(formatTime(timeOf(1)), "Z", "+00:00", 1)), "differs")
	s.rejectFile("lone surrogate for U+FFFD", file.withText("records.2.value", `"</script><!--\ud800"`), "surrogate")
}

func forgeClaims(s *suite) {
	st := tiny().during(timeOf(1), timeOf(5))
	file := st.file()
	s.rule = "Evidence 1"
	const otherID = "differ from the file's id"
	s.rejectFile("to_time changed without the id", file.with("claim.to_time", formatTime(timeOf(4))), otherID)
	s.rejectFile("from_time changed without the id", file.with("claim.from_time", formatTime(timeOf(0))), otherID)
	s.rejectFile("start changed without the id", file.with("claim.start", "c"), otherID)
	s.rejectFile("id in upper case", file.with("id", strings.ToUpper(file["id"].(string))), otherID)

	s.rule = "Evidence: claim"
	s.acceptStatement("as of the earliest time", tiny().changed(func(s *statement) { s.to = time.Time{}.UnixMicro() + 1 }))
	from, to, _ := st.times()
	asOf := formatTime(st.to - 1)
	s.rejectFile("empty period", st.during(timeOf(2), timeOf(2)).file(), "period is empty")
	s.rejectFile("empty key range", st.changed(func(s *statement) { s.end = "b" }).file(), "key range is empty")
	s.rejectFile("range outside the prefix", st.changed(func(s *statement) { s.prefix = "a" }).file(), "key range is empty")
	s.rejectFile("as_of_time with from_time", st.changed(func(s *statement) { s.asOfTime = true }).file(), "excludes")
	s.rejectFile("as_of_time with to_time", tiny().file().with("claim.to_time", to).with("id", st.idWith("", to, asOf)), "excludes")
	s.rejectFile("no end", file.without("claim.to_time").with("id", st.idWith(from, "", "")), "missing")
	s.rejectFile("empty prefix", file.with("claim.prefix", ""), "must be omitted")
	s.rejectFile("text start as base64", file.without("claim.start").with("claim.start_b64", b64("b")), "encoded as base64")
	for _, text := range []string{"2027-01-15T08:00:01Z", "2027-01-15T08:00:01.000001+00:00", "2027-01-15T08:00:01,000001Z", "2026-02-30T08:00:01.000001Z"} {
		s.rejectFile("from_time is "+text, file.with("claim.from_time", text).with("id", st.idWith(text, to, "")), "not of the form")
	}
}

func forgeEvidenceDocument(s *suite) {
	l := new(ledger).put("a").seal().put("c").seal()
	st := l.state("c", "").during(timeOf(2), timeOf(3)).changed(func(s *statement) { s.chain, s.before = l.chain[:1], l.entries[1] })
	file := st.file()
	forgeSignature(s, object{}, l, func(note string) any { return file.with("checkpoint", note) })

	s.rule = "Evidence 1"
	signedBy := func(keys ...*signer) object { return file.with("checkpoint", signNote(l.unsigned(), keys...)) }
	s.accept("with a witness", object{}, signedBy(ledgerKey, witnessKey), st.result())
	s.accept("two keys, of which the file names the untrusted one", object{}, signedBy(ledgerKey, otherKey).with("verifier_key", otherKey.verifier), st.result())
	markInconclusive(s.rejectFile("signed by the forger's key, which the file names", signedBy(otherKey).with("verifier_key", otherKey.verifier), untrusted))
	s.rejectFile("names a key that has not signed", file.with("verifier_key", otherKey.verifier), "not by a trusted key").trusting(ledgerKey, otherKey)
	s.rejectFile("malformed verifier_key", file.with("verifier_key", origin), "malformed")
	s.rejectFile("line break after verifier_key", file.with("verifier_key", ledgerKey.verifier+"\n"), "malformed")

	s.rule = "Evidence: document"
	s.accept("indented", object{}, encodeJSON(file, " "), st.result())
	s.rejectFile("unknown format", file.with("format", "scribe-other-v1"), "format")
	s.rejectFile("later format", file.with("format", "scribe-evidence-v9").with("later_field", 1), "format").TooOld = true
	s.rejectFile("null prefix", file.with("claim.prefix", nil), "document")
	s.rejectFile("null before", tiny().file().with("before", nil), "document")
	s.rejectFile("text after the document", encodeJSON(file, "")+"{}", "document")
	// The fields of a segment have the forgeries of range.json.
	optional := slices.Concat([]string{"before", "claim.start", "claim.from_time"}, file.paths("segments.0."), file.paths("before."))
	forgeFields(s, "", object{}, file, "", optional...)
}
