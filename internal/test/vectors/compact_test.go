package vectors

import (
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// multi returns a segment of a compact range proof with the entries at the given positions.
func (s *segment) multi(positions ...int) object {
	var ordinals []uint64
	for _, i := range positions {
		ordinals = append(ordinals, s.skipped+uint64(i))
	}
	return s.link(object{"records": listOf(positions, func(i int) string { return s.entries[i].base64() }),
		"ordinals": listOf(ordinals, func(n uint64) uint64 { return n }),
		"hashes":   hexList(must(merkle.MultiProof(ordinals, s.size(), s.node)))})
}

// compactVectors adds the vectors that apply only to the compact form of a range proof.
func compactVectors(s *suite) {
	l := sample()
	page := func(positions ...int) object {
		return l.claimRange("k", "n", l.chain[0].multi(positions...), form(compactForm).cover(l.chain[1], "k", "n"))
	}
	request := rangeRequest("k", "n")
	asOf := func(n uint64) object { return request.with("first_as_of", decimal(n)) }
	s.rule = "Compact form"
	s.accept("compact: skips superseded versions", request, page(1, 2, 3, 6, 7), l.rangeResult("k", "n", 18))
	s.accept("compact: skips versions after N", asOf(11), page(1, 2, 3, 5, 6, 7), l.rangeResult("k", "n", 11))
	s.accept("compact: one segment in each form", request, page(1, 2, 3, 6, 7).with("segments.1", form(defaultForm).cover(l.chain[1], "k", "n")),
		l.rangeResult("k", "n", 18))

	s.rule = "Compact form: rule 7"
	const gap = "more records between leaves"
	s.reject("compact: gap hides a key", request, page(1, 3, 6, 7), gap)
	s.reject("compact: gap hides a newest version", request, page(1, 2, 4, 5, 6, 7), gap)
	s.reject("compact: gap after the last shown version of a key", request, page(1, 2, 3, 7), gap)
	s.reject("compact: gap hides the newest version as of N", asOf(12), page(1, 2, 3, 4, 6, 7), gap)
	named := new(ledger).put("a").seal().put("!", tlog.SegmentID(0, 0)).seal()
	s.reject("compact: gap between a segment record and a version with its key", rangeRequest("", ""),
		named.claimRange("", "", named.chain[0].multi(0, 2), named.chain[1].multi(0)), gap)

	s.rule = "Compact form: multi"
	proof, altered := page(1, 2, 3, 6, 7), *l.entries[13]
	altered.setValue([]byte("forged"))
	s.reject("compact: altered record", request, proof.with("segments.0.records.2", altered.base64()), "give root")
	s.reject("compact: wrong hash", request, proof.with("segments.0.hashes.0", otherHash.String()), "give root")
	s.reject("compact: missing hash", request, proof.truncated("segments.0.hashes"), "has 2 hashes, want 3")
	s.reject("compact: extra hash", request, proof.appended("segments.0.hashes", otherHash.String()), "has 4 hashes, want 3")
	s.reject("compact: ordinals that hide a gap", request, page(1, 2, 4, 5, 6, 7).with("segments.0.ordinals", []any{1, 2, 3, 4, 5, 6}), "give root")

	// The extra records of these forgeries are in order, and have no effect on the computed root.
	l, request = small(), rangeRequest("", "")
	proof = form(compactForm).page(l, "", "")
	invented := proof.appended("segments.0.records", new(ledger).put("x").entries[0].base64())
	s.reject("compact: record without an ordinal", request, invented, "4 leaves for 3 indexes")
	s.reject("compact: ordinal without a record", request, proof.appended("segments.0.ordinals", 3), "3 leaves for 4 indexes")
	s.reject("compact: ordinal beyond the segment", request, invented.appended("segments.0.ordinals", 3), "index 3 is out of order, or out of range")
	s.reject("compact: an ordinal twice", request, proof.appended("segments.0.records", new(ledger).put("e").entries[0].base64()).
		appended("segments.0.ordinals", 2), "index 2 is out of order")
	descending := new(ledger).put("a", "a").seal(func(s *segment) { s.entries[0], s.entries[1] = s.entries[1], s.entries[0] })
	s.reject("compact: descending ordinals", request, form(compactForm).page(descending, "", "").with("segments.0.ordinals", []any{1, 0}).
		with("segments.0.records", []any{descending.entries[1].base64(), descending.entries[0].base64()}), "index 0 is out of order")

	// Rule 7 allows any ordinals between versions of one key, and the outer ordinals are correct.
	// Verifiers that take the leaves in list order accept the first two, and others the third.
	versions := func(tamper ...func(*segment)) object {
		return form(compactForm).page(new(ledger).put("a", "a", "a", "a").seal(tamper...), "", "")
	}
	const ordinals, records = "segments.0.ordinals", "segments.0.records"
	s.reject("compact: repeated inner ordinal", request, versions().with(ordinals, []any{0, 1, 1, 3}), "index 1 is out of order")
	s.reject("compact: swapped inner ordinals", request, versions().with(ordinals, []any{0, 2, 1, 3}), "index 1 is out of order")
	swapped := versions(func(s *segment) { slices.Reverse(s.entries[1:3]) })
	s.reject("compact: swapped inner ordinals and leaves", request,
		swapped.with(ordinals, []any{0, 2, 1, 3}).with(records, versions().at(records)), "index 1 is out of order")

	s.rule = "Compact form"
	s.reject("compact: with a field of the default form", request, proof.with("segments.0.first", 0), "other form")
	s.reject("default: with a field of the compact form", request, form(defaultForm).page(l, "", "").with("segments.0.hashes", []any{}), "other form")
	forgeFields(s, "compact: ", request, proof, "segments.0.")
}
