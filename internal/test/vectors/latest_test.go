package vectors

import (
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/tlog"
)

// leaves returns a segment of a newest-version proof with the entries at the given positions.
func (s *segment) leaves(positions ...int) object {
	return s.link(object{"leaves": listOf(positions, func(i int) object {
		e := s.entries[i]
		return object{"ordinal": s.indexOf(e), "record": e.base64(), "proof": hexList(s.pathOf(e))}
	})})
}

// place returns the segment of a newest-version proof that locates key.
func (s *segment) place(key string) object {
	i := s.search(key)
	return s.leaves(slices.Compact([]int{max(i-1, 0), min(i, len(s.entries)-1)})...)
}

// claimLatest returns a proof that names newest, which may be nil, and consists of segments.
func (l *ledger) claimLatest(key string, newest *entry, segments ...any) object {
	proof := object{"as_of": l.asOf(), "found": newest != nil && newest.Op == tlog.OpPut, "checkpoint": l.checkpoint(),
		"segments": append([]any{}, segments...)}.withBytes("key", key)
	if newest != nil {
		proof["seq"] = newest.Seq
	}
	return proof
}

// latest returns the newest-version proof of key.
func (l *ledger) latest(key string) object {
	var segments []any
	for _, s := range l.chain {
		segments = append(segments, s.place(key))
		if i := s.search(key); i < len(s.entries) && s.entries[i].isVersionOf(key) {
			return l.claimLatest(key, s.entries[i], segments...)
		}
	}
	return l.claimLatest(key, nil, segments...)
}

// tail returns the entries that the chain does not cover.
func (l *ledger) tail() []*entry { return l.entries[l.asOf()-l.skipped:] }

// latestWithTail returns the newest-version proof of key for tail=1.
func (l *ledger) latestWithTail(key string) object {
	proof := l.latest(key)
	if versions := l.versions(key, l.size()); len(versions) > 0 && versions[0].Seq >= l.asOf() {
		proof = l.claimLatest(key, versions[0])
	}
	return proof.with("tail", l.run(l.tail()))
}

func (l *ledger) latestResult(key string, asOf uint64) object {
	want := l.result(object{"as_of": decimal(asOf), "record": nil})
	if versions := l.versions(key, asOf); len(versions) > 0 {
		want["record"] = versions[0].describe()
	}
	return want
}

func latestVectors(s *suite) {
	l, h := sample(), huge()
	s.rule = "Newest version"
	accept := func(name string, l *ledger, key string) {
		s.accept(name, keyRequest(key), l.latest(key), l.latestResult(key, l.asOf()))
	}
	accept("in the newest segment", l, "m")
	accept("newer versions after as_of", l, "d")
	accept("first leaf of an older segment", l, "b")
	accept("tombstone", l, "f")
	accept("binary key", l, "\xff\x00")
	accept("keys compare as bytes, not as UTF-16", l, "😀")
	accept("absent before all keys", l, "!")
	accept("absent between keys", l, "e")
	accept("absent after all keys", l, "\xff\xff")
	accept("absent, a prefix of a key", l, "\xff")
	accept("absent, the key of a segment record", l, string(l.entries[8].Key))
	accept("absent from an empty ledger", new(ledger), "a")
	accept("absent as of 0", new(ledger).put("a"), "a")
	accept("segment of one entry", new(ledger).put("a").seal(), "a")
	accept("compacted segment recorded after a newer one", compacted(), "h")
	accept("seq and ordinal beyond 2^53", h, "c")
	accept("absent beyond 2^53", h, "f")
	s.accept("covers the required entries", keyRequest("m").with("min_as_of", "18"), l.latest("m"), l.latestResult("m", 18))
	s.accept("white space between tokens", keyRequest("m"), encodeJSON(l.latest("m"), "\t"), l.latestResult("m", 18))

	forgeLatest(s, l)
	optionalFieldVectors(s, l)
	request := keyRequest("d")
	forgeChain(s, request, func(l *ledger) object { return l.latest("d") })
	proof := small().latest("d")
	forgeFields(s, "", request, proof, "")
	forgeEncodings(s, request, proof, "as_of", "segments.0.leaves.0.proof.0", "segments.0.value", "segments.0.entry.record")
	forgeBothForms(s, request, proof, "key")
	forgeSurrogate(s, "surrogate", func(l *ledger) object { return l.latest(string(l.entries[0].Key)) })
	s.rule = "JSON: missing fields"
	empty := new(ledger).latest("d")
	s.reject("segment of one entry without proof", request, new(ledger).put("d").seal().latest("d").without("segments.0.leaves.0.proof"), "missing")
	s.reject("segments is null", request, empty.with("segments", nil), "missing")
	s.reject("empty ledger without segments", request, empty.without("segments"), "missing")
	s.reject("empty ledger without as_of", request, empty.without("as_of"), "missing")
	s.rule = "JSON"
	for _, path := range proof.paths("") {
		s.reject(path+" has another type", request, proof.with(path, []any{[]any{}}), "document")
	}
	for _, text := range []string{"", "null", "[]", "<html>"} {
		s.reject("document is "+strconv.Quote(text), request, text, "document")
	}
	s.rule = "JSON: numbers"
	s.reject("as_of is -0", request, empty.withText("as_of", "-0"), "unsigned 64-bit integer")
	s.reject("as_of is false", request, empty.with("as_of", false), "unsigned 64-bit integer")
	s.reject("found is 0", request, empty.with("found", 0), "true or false")
}

func forgeLatest(s *suite, l *ledger) {
	newer, older := l.chain[0], l.chain[1]
	reject := func(name, key string, newest *entry, reason string, segments ...any) {
		s.reject(name, keyRequest(key), l.claimLatest(key, newest, segments...), reason)
	}
	s.rule = "Proof freshness"
	s.reject("covers too few entries", keyRequest("d").with("min_as_of", "19"), l.latest("d"), "want at least 19")
	s.reject("absent as of 0, with entries required", keyRequest("a").with("min_as_of", "1"), new(ledger).put("a").latest("a"), "want at least 1")

	s.rule = "Newest version 1"
	s.reject("response names another key", keyRequest("m"), l.latest("m").with("key", "n"), "proof is for key")
	s.reject("proof of another key", keyRequest("h"), l.latest("g"), "proof is for key")

	s.rule = "Newest version 2"
	altered := *l.entries[13]
	altered.setValue([]byte("forged"))
	s.reject("altered version", keyRequest("m"), l.latest("m").with("segments.0.leaves.1.record", altered.base64()), wrongRoot)
	s.reject("wrong hash for the left leaf", keyRequest("m"), l.latest("m").with("segments.0.leaves.0.proof.0", otherHash.String()), wrongRoot)
	s.reject("leaf is not base64", keyRequest("m"), l.latest("m").with("segments.0.leaves.1.record", "!"), "leaf: illegal base64")
	s.reject("leaf with 65 hashes", keyRequest("m"), l.latest("m").with("segments.0.leaves.0.proof", tooLongPath()), "want at most 64")
	reject("leaf under another ordinal", "m", l.entries[12], wrongRoot, newer.leaves(2, 4).with("leaves.1.ordinal", 3))

	s.rule = "Newest version 3"
	reject("older version, leaves not adjacent", "m", l.entries[12], "not adjacent", newer.leaves(2, 4))
	reject("false absence, leaves not adjacent", "m", nil, "not adjacent", newer.leaves(2, 7), older.place("m"))
	reject("leaves in reverse order", "m", nil, "not adjacent", newer.leaves(3, 2), older.place("m"))
	reject("older version, left leaf is a version", "m", l.entries[12], "does not precede", newer.leaves(3, 4))
	reject("false absence, both leaves after the key", "m", nil, "does not precede", newer.leaves(7, 8), older.place("m"))
	reject("false absence, both leaves before the key", "m", nil, "may be after leaf 2", newer.leaves(1, 2), older.place("m"))
	reject("two leaves before the key at the end", "\xff\xff", nil, "may be after leaf 9", newer.leaves(8, 9), older.place("\xff\xff"))
	reject("older version, one leaf that is not the first", "m", l.entries[12], "may be before leaf 4", newer.leaves(4))
	reject("false absence, last leaf is after the key", "m", nil, "may be before leaf 9", newer.leaves(9), older.place("m"))
	reject("false absence, one leaf that is not the last", "m", nil, "may be after leaf 2", newer.leaves(2), older.place("m"))
	reject("false absence, first leaf is before the key", "h", nil, "may be after leaf 0", newer.place("h"), older.leaves(0))
	reject("segment record taken as after the key", "!", nil, "may be after leaf 0", newer.leaves(0), older.place("!"))
	reject("no leaves", "m", nil, "found 0 leaves", newer.leaves(), older.place("m"))
	reject("three leaves", "m", l.entries[12], "found 3 leaves", newer.leaves(2, 3, 4))
	h := huge()
	s.reject("ordinals that are adjacent only as floats", keyRequest("c"), h.claimLatest("c", h.entries[1], h.chain[0].leaves(0, 2)), "not adjacent")

	s.rule = "Newest version 4"
	reject("older version from a further segment", "d", l.entries[1], "continues past", newer.place("d"), older.place("d"))
	reject("segment after the newest version", "m", l.entries[13], "continues past", newer.place("m"), older.place("m"))
	id := string(l.entries[8].Key)
	reject("segment record taken as a version", id, l.entries[8], "may be after leaf 0", newer.leaves(0))

	s.rule = "Newest version 5"
	reject("false absence, incomplete chain", "h", nil, "no segment covers the entries below 8", newer.place("h"))
	reject("false absence, no segments", "h", nil, "no segment covers the entries below 18")

	s.rule = "Newest version 6"
	for _, c := range []struct {
		name  string
		proof object
	}{
		{"put is not found", l.latest("m").with("found", false)},
		{"tombstone is found", l.latest("f").with("found", true)},
		{"absent key is found", l.latest("e").with("found", true)},
		{"seq of an older version", l.latest("m").with("seq", 12)},
		{"seq differs only beyond 2^53", h.latest("c").with("seq", h.entries[2].Seq+1)},
		{"put without seq", l.latest("m").without("seq")},
		{"tombstone without seq", l.latest("f").without("seq")},
		{"absent key with seq", l.latest("e").with("seq", 0)},
	} {
		s.reject(c.name, keyRequest(c.proof["key"].(string)), c.proof, "contradicts the proof")
	}
}
