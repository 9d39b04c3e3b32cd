package vectors

import (
	"fmt"
	"slices"
)

// history returns a history proof of key that consists of segments.
func (l *ledger) history(key string, segments ...any) object {
	return l.claimRange(key, key+"\x00", segments...)
}

// historyResult returns the versions of key with a seq from from to last.
func (l *ledger) historyResult(key string, from, last uint64) object {
	versions := slices.DeleteFunc(l.versions(key, min(last+1, l.asOf())), func(e *entry) bool { return e.Seq < from })
	return l.result(object{"as_of": decimal(l.asOf()), "from": decimal(from), "records": listOf(versions, (*entry).describe)})
}

func historyVectors(s *suite) {
	whole := func(l *ledger, key string) object { return form(defaultForm).page(l, key, key+"\x00") }
	accept := func(name string, l *ledger, key string) {
		s.accept(name, keyRequest(key), whole(l, key), l.historyResult(key, 0, l.size()))
	}
	l := sample()
	s.rule = "History"
	accept("several versions", l, "m")
	accept("versions in two segments", l, "d")
	accept("first leaves of a segment", l, "b")
	accept("tombstone", l, "f")
	accept("binary key at the last leaf", l, "\xff\x00")
	accept("absent", l, "e")
	accept("absent, the key of a segment record", l, string(l.entries[8].Key))
	accept("compacted segment recorded after a newer one", compacted(), "d")
	accept("seqs beyond 2^53", huge(), "c")
	accept("empty ledger", new(ledger), "a")

	m := func(first, last int) object { return l.history("m", defaultForm(l.chain[0], first, last)) }
	request := keyRequest("m")
	bySeq := request.with("as_of_seq", "11")
	byTime := func(offset int64) object { return request.with("as_of_time", fmt.Sprint(l.entries[11].Time+offset)) }
	s.accept("ends at a version", request, m(2, 4), l.historyResult("m", 12, 99))
	s.accept("incomplete chain", request, m(2, 7), l.historyResult("m", 8, 99))
	s.accept("as of a seq", bySeq, m(4, 7), l.historyResult("m", 8, 11))
	s.accept("as of a seq, with newer versions", bySeq, m(2, 7), l.historyResult("m", 8, 11))
	s.accept("as of the time of a version", byTime(0), m(4, 7), l.historyResult("m", 8, 11))
	s.accept("as of a microsecond before a version", byTime(-1), m(5, 7), l.historyResult("m", 8, 10))
	s.accept("as of a seq before all versions", request.with("as_of_seq", "9"), m(6, 7), l.historyResult("m", 8, 9))

	s.rule = "History 1"
	altered := *l.entries[12]
	altered.setValue([]byte("forged"))
	s.reject("altered version", request, m(2, 7).with("segments.0.records.2", altered.base64()), "run of 6 leaves")
	s.reject("omitted version", request, m(2, 7).with("segments.0.records", l.chain[0].multi(2, 3, 5, 6, 7)["records"]), wrongRoot)
	s.reject("compact form with a gap", request, l.history("m", l.chain[0].multi(2, 3, 6, 7)), "cannot be compact")
	s.reject("no records", request, m(2, 7).with("segments.0.records", []any{}), "missing")
	swapped := new(ledger).put("m", "m").seal(func(s *segment) { slices.Reverse(s.entries) })
	s.reject("versions out of order", request, whole(swapped, "m"), "out of order")

	s.rule = "History 2"
	const left, right = "versions before leaf", "versions after leaf"
	s.reject("newest version omitted", request, m(4, 7), left)
	s.reject("all versions omitted", request, m(7, 7), left)
	s.reject("starts at a later key that is too new", bySeq, m(7, 7), left)
	s.reject("starts at the requested seq", bySeq, m(5, 7), left)
	s.reject("starts at the requested time", byTime(0), m(5, 7), left)

	s.rule = "History 3"
	s.reject("ends before the key", request, m(1, 2), right)
	s.reject("ends at a segment record", keyRequest("!"), l.history("!", defaultForm(l.chain[0], 0, 0)), right)

	request = keyRequest("d")
	forgeChain(s, request, func(l *ledger) object { return whole(l, "d") })
	forgeFields(s, "", request, whole(small(), "d"), "", "start", "end")
}
