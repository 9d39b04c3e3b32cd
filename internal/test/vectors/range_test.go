package vectors

import (
	"maps"
	"slices"

	"github.com/scribe-ledger/scribe/tlog"
)

// A form returns a segment of a range proof with the entries at the positions first to last.
type form func(s *segment, first, last int) object

func defaultForm(s *segment, first, last int) object {
	return s.link(s.run(s.entries[first:last+1]).with("first", s.indexOf(s.entries[first])))
}

func compactForm(s *segment, first, last int) object {
	var positions []int
	for i := first; i <= last; i++ {
		positions = append(positions, i)
	}
	return s.multi(positions...)
}

// cover returns the segment of a range proof that covers the keys from start to end.
func (f form) cover(s *segment, start, end string) object {
	last := len(s.entries) - 1
	if end != "" {
		last = min(last, s.search(end))
	}
	return f(s, max(s.search(start)-1, 0), last)
}

// claimRange returns a page of a range proof that consists of segments.
func (l *ledger) claimRange(start, end string, segments ...any) object {
	page := object{"as_of": l.asOf(), "checkpoint": l.checkpoint(), "segments": append([]any{}, segments...)}.withBytes("start", start)
	if end != "" {
		page = page.withBytes("end", end)
	}
	return page
}

// page returns the range proof of the keys from start to end.
func (f form) page(l *ledger, start, end string) object {
	return l.claimRange(start, end, listOf(l.chain, func(s *segment) object { return f.cover(s, start, end) })...)
}

func rangeRequest(start, end string) object {
	return object{"start_b64": b64(start), "end_b64": b64(end)}
}

func (l *ledger) rangeResult(start, end string, asOf uint64) object {
	newest := make(map[string]*entry)
	for _, e := range l.entries {
		if key := string(e.Key); e.Op != tlog.OpSegment && !e.isIndexEntry() && e.Seq < asOf && key >= start && (end == "" || key < end) {
			newest[key] = e
		}
	}
	return l.result(object{"as_of": decimal(asOf), "end_b64": b64(end), "next": nil,
		"records": listOf(slices.Sorted(maps.Keys(newest)), func(key string) object { return newest[key].describe() })})
}

func rangeVectors(s *suite) {
	formVectors(s, "default: ", defaultForm)
	formVectors(s, "compact: ", compactForm)
	compactVectors(s)
	pagingVectors(s, defaultForm)

	l, request := sample(), rangeRequest("m", "n")
	proof, hidden := form(defaultForm).page(l, "m", "n"), *l.entries[13]
	hidden.setValue([]byte("forged"))
	s.rule = "Range 4"
	s.reject("default: altered inner record", request, proof.with("segments.0.records.1", hidden.base64()), "run of 6 leaves")
	s.reject("default: omitted inner record", request, proof.with("segments.0.records", slices.Delete(slices.Clone(proof.at("segments.0.records").([]any)), 1, 2)), wrongRoot)
	s.reject("default: wrong first_proof", request, proof.with("segments.0.first_proof.0", otherHash.String()), "index 2 of 10")
	s.reject("default: wrong last_proof", request, proof.with("segments.0.last_proof.0", otherHash.String()), "index 7 of 10")
	s.reject("default: another first", request, proof.with("segments.0.first", 0), wrongRoot)
	s.reject("default: records beyond the segment", request, proof.with("segments.0.first", 5), "does not fit")

	request = rangeRequest("b", "f")
	prove := func(l *ledger) object { return form(defaultForm).page(l, "b", "f") }
	forgeChain(s, request, prove)
	proof = prove(small())
	forgeFields(s, "", request, proof, "", "end")
	forgeEncodings(s, request, proof, "segments.0.first", "segments.0.last_proof.0")
	forgeBothForms(s, request, proof, "start")
	forgeBothForms(s, request, proof, "end")
	s.rule = "JSON: missing fields"
	single := prove(new(ledger).put("c").seal())
	for _, name := range []string{"first_proof", "last_proof"} {
		s.reject("segment of one entry without "+name, request, single.without("segments.0."+name), "missing")
	}
	s.reject("whole ledger without start", rangeRequest("", ""), new(ledger).claimRange("", "").without("start"), "missing")
	s.reject("empty ledger without segments", rangeRequest("", ""), new(ledger).claimRange("", "").without("segments"), "missing")
	fenceVectors(s, func(l *ledger, start string, positions ...int) (request, proof, want object) {
		return rangeRequest(start, ""), l.claimRange(start, "", l.chain[0].multi(positions...)), l.rangeResult(start, "", l.asOf())
	})
}

// formVectors adds the vectors that apply to both forms.
func formVectors(s *suite, prefix string, f form) {
	l := sample()
	newer, older := l.chain[0], l.chain[1]
	s.rule = "Range"
	accept := func(name string, l *ledger, start, end string) {
		s.accept(prefix+name, rangeRequest(start, end), f.page(l, start, end), l.rangeResult(start, end, l.asOf()))
	}
	accept("whole ledger", l, "", "")
	accept("versions in two segments, and a tombstone", l, "d", "h")
	accept("no keys", l, "i", "j")
	accept("before all keys", l, "", "!")
	accept("non-ASCII bounds", l, "é", "😀")
	accept("binary bounds", l, "\xff", "\xff\x01")
	accept("compacted segment recorded after a newer one", compacted(), "d", "l")
	accept("seqs and ordinals beyond 2^53", huge(), "b", "")
	accept("empty ledger", new(ledger), "", "")
	accept("segment of one entry", new(ledger).put("a").seal(), "", "")
	merged := sample()
	merged.chain = []*segment{merged.recordSegment(0, 22)}
	accept("starts at the second segment record", merged, "!", "c")
	// all returns a proof with every leaf of a ledger that has one segment.
	all := func(l *ledger) object { return l.claimRange("", "", f(l.chain[0], 0, len(l.chain[0].entries)-1)) }
	records := func(tamper ...func(*segment)) *ledger {
		l := new(ledger).put("!").seal().seal()
		l.chain = []*segment{l.recordSegment(0, 2, tamper...)}
		return l
	}
	s.accept(prefix+"segment records before a smaller key", rangeRequest("", ""), all(records()), records().rangeResult("", "", 3))

	// m returns a proof of the keys from "m" to end with the given leaves of the newer segment.
	m := func(end string, first, last int) object {
		return l.claimRange("m", end, f(newer, first, last), f.cover(older, "m", end))
	}
	past := func(end string) object { return rangeRequest("m", end).with("first_as_of", "12") }
	s.accept(prefix+"as of a seq", rangeRequest("", "n").with("as_of_seq", "9"), f.page(l, "", "n"), l.rangeResult("", "n", 10))
	s.accept(prefix+"as of a seq beyond the proof", rangeRequest("m", "n").with("as_of_seq", "99"), m("n", 2, 7), l.rangeResult("m", "n", 18))
	s.accept(prefix+"starts at a version after N", past("n"), m("n", 4, 7), l.rangeResult("m", "n", 12))
	s.accept(prefix+"ends at the newest version of the last key", rangeRequest("m", "m\x00"), m("m\x00", 2, 3), l.rangeResult("m", "m\x00", 18))

	s.rule = "Range 3"
	s.reject(prefix+"incomplete chain", rangeRequest("b", "c"), f.page(l, "b", "c").truncated("segments"), "no segment covers the entries below 8")

	s.rule = "Range 4"
	s.reject(prefix+"no records", rangeRequest("m", "n"), m("n", 2, 7).with("segments.0.records", []any{}), "missing")
	swapped := func(i int) func(*segment) {
		return func(s *segment) { s.entries[i], s.entries[i+1] = s.entries[i+1], s.entries[i] }
	}
	misordered := func(name string, l *ledger) { s.reject(prefix+name, rangeRequest("", ""), all(l), "out of order") }
	misordered("keys out of order", small(swapped(1)))
	misordered("versions out of order", new(ledger).put("a", "a").seal(swapped(0)))
	misordered("a version twice", new(ledger).put("a", "a").seal(func(s *segment) { s.entries[1] = new(*s.entries[0]) }))
	misordered("segment record after a version", records(swapped(1)))
	misordered("segment records out of order", records(swapped(0)))

	s.rule = "Range 5"
	const left, right = "more records before leaf", "more records after leaf"
	s.reject(prefix+"first key omitted", rangeRequest("m", "q"), m("q", 7, 8), left)
	s.reject(prefix+"newest version of the first key omitted", rangeRequest("m", "n"), m("n", 4, 7), left)
	s.reject(prefix+"starts at a version before N", past("n"), m("n", 5, 7), left)
	s.reject(prefix+"starts at a later key with a seq after N", past("q"), m("q", 7, 8), left)

	s.rule = "Range 6"
	s.reject(prefix+"last key omitted", rangeRequest("m", "q"), m("q", 2, 6), right)
	s.reject(prefix+"last key of an unbounded range omitted", rangeRequest("m", ""), m("", 2, 8), right)
	s.reject(prefix+"ends at a version after N", past("m\x00"), m("m\x00", 2, 4), right)
	s.reject(prefix+"ends at a prefix of the end", rangeRequest("m", "m\x01"), m("m\x01", 2, 3), right)
	s.reject(prefix+"ends at a segment record", rangeRequest("", "!"), l.claimRange("", "!", f(newer, 0, 0), f(older, 0, 0)), right)
	s.reject(prefix+"ends at a key that is after the end only in UTF-16", rangeRequest("m", "😁"), m("😁", 2, 8), right)
}

// pagingVectors adds the vectors for the bounds of a page.
func pagingVectors(s *suite, f form) {
	l := small()
	page := func(start, end string) object { return f.page(l, start, end) }
	s.rule = "Range"
	s.accept("page with a next one", rangeRequest("a", "f"), page("a", "c").with("next", "cursor"), l.rangeResult("a", "c", 3).with("next", "cursor"))
	s.accept("page of an unbounded range", rangeRequest("", ""), page("", "c").with("next", "cursor"), l.rangeResult("", "c", 3).with("next", "cursor"))
	s.accept("later page with a greater as_of", rangeRequest("c", "").with("first_as_of", "8"), f.page(sample(), "c", ""), sample().rangeResult("c", "", 8))

	s.rule = "Range 1"
	s.reject("starts after the range", rangeRequest("a", "f"), page("b", "f"), "want start")
	s.reject("starts before the range", rangeRequest("b", "f"), page("a", "f"), "want start")
	s.reject("ends at its start", rangeRequest("c", "f"), page("c", "c").with("next", "cursor"), "want start")
	s.reject("ends before its start", rangeRequest("c", "f"), page("c", "b").with("next", "cursor"), "want start")
	s.reject("empty end", rangeRequest("", ""), page("", "").with("end", ""), "missing")

	s.rule = "Range 2"
	const wrongEnd = "covers keys up to"
	s.reject("last page ends early", rangeRequest("a", "f"), page("a", "c"), wrongEnd)
	s.reject("last page of an unbounded range has an end", rangeRequest("a", ""), page("a", "c"), wrongEnd)
	s.reject("last page ends after the range", rangeRequest("a", "c"), page("a", "f"), wrongEnd)
	s.reject("last page has no end", rangeRequest("a", "c"), page("a", ""), wrongEnd)
	s.reject("empty next", rangeRequest("a", "f"), page("a", "c").with("next", ""), "missing")
	s.reject("next without an end", rangeRequest("a", ""), page("a", "").with("next", "cursor"), "missing")
	s.reject("next at the end of the range", rangeRequest("a", "f"), page("a", "f").with("next", "cursor"), wrongEnd)
	s.reject("next after the end of the range", rangeRequest("a", "c"), page("a", "f").with("next", "cursor"), wrongEnd)
	s.reject("next as of 0", rangeRequest("a", "f"), new(ledger).put("a").claimRange("a", "c").with("next", "cursor"), "covers 0 entries")

	s.rule = "Range 3"
	s.reject("later page with a smaller as_of", rangeRequest("c", "").with("first_as_of", "4"), page("c", ""), "as of 3 entries, want 4")
}
