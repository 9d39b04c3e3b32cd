package vectors

import (
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// recordVersions records the extract of the versions with the prefix "a/" and a seq in [first, size).
// tamper changes its statement, but not its leaves.
func (l *ledger) recordVersions(first, size uint64, tamper ...func(*stateproof.Extract)) *segment {
	x := &stateproof.Extract{Kind: stateproof.ExtractVersions, Scope: stateproof.Scope{"a/"}, First: first, Size: size, Until: l.entries[size-1].Time}
	s := new(segment)
	s.entries = slices.DeleteFunc(slices.Clone(l.entries), func(e *entry) bool { return !x.IsCandidate(&e.Record) })
	slices.SortFunc(s.entries, compareInSegment)
	x.Count, x.Root = s.size(), s.root()
	for _, change := range tamper {
		change(x)
	}
	s.record = l.append(tlog.OpDelete, string(x.Key()), nil)
	s.record.Principal = stateproof.FilterPrincipal
	return s
}

func extractVectors(s *suite) {
	l := new(ledger).put("a/1", "b/1", "a/3", "a/5", "b/2", "b/3", "a/3", "b/1").delete("a/5")
	old, empty, recent := l.recordVersions(0, 4), l.recordVersions(4, 6), l.recordVersions(6, 9)
	now := stateDraft{ledger: l, size: 9, sorted: 9}
	past, tail := stateDraft{ledger: l, size: 3, sorted: 4}, stateDraft{ledger: l, size: 5, sorted: 4, entries: l.entries[4:5]}
	all := now.show(recent, 0, 1).show(empty).show(old, 0, 1, 2)
	s.rule = "Proofs"
	s.accept("newest version", versionsRequest("a/3"), now.show(recent, 0).text(), l.versionsResult("a/3", 9, 1, false))
	s.accept("all versions, across an empty extract", versionsRequest("a/5"), all.text(), l.versionsResult("a/5", 9, 2, true))
	s.accept("absent", versionsRequest("a/2"), now.show(recent, 0).show(empty).show(old, 0, 1).text(), l.versionsResult("a/2", 9, 0, true))
	s.accept("as of the middle of an extract", versionsRequest("a/5"), past.show(old, 1, 2).text(), l.versionsResult("a/5", 3, 0, true))
	s.accept("range", rangeRequest("a/", "a0"), all.span("a/", "a0").text(), l.rangeResult("a/", "a0", 9).without("next").with("start_b64", b64("a/")))
	s.reject("range with a gap", rangeRequest("a/", "a0"), now.show(recent, 0, 1).show(empty).show(old, 1, 2).span("a/", "a0").text(), "more keys")
	s.reject("newer extract without leaves", versionsRequest("a/3"), now.show(recent).show(empty).show(old, 0, 1).text(), undecided)
	s.reject("missing extract", versionsRequest("a/1"), now.show(recent, 0).show(old, 0).text(), "want one that ends before entry 6")
	s.reject("no parts", versionsRequest("a/1"), now.text(), "no extract covers")
	s.reject("a tail", versionsRequest("a/1"), tail.show(old, 0).text(), "no extract covers")
	s.reject("altered leaf", versionsRequest("a/3"), all.text(func(p *stateproof.Proof) { p.Parts[0].Records[0][17] ^= 1 }), "give root")

	s.rule = "Scope"
	s.reject("key outside the prefixes", versionsRequest("b/1"), all.text(), undecided)
	s.reject("range beyond the prefixes", rangeRequest("a/", "c"), all.span("a/", "c").text(), "covers only")
	narrow := l.recordVersions(4, 6, func(x *stateproof.Extract) { x.Scope = stateproof.Scope{"a/9"} })
	const invalid = "does not record an extract"
	s.reject("older extract with other prefixes", versionsRequest("a/1"), now.show(recent, 0).show(narrow).show(old, 0).text(), invalid)

	s.rule = "The record"
	reject := func(name, reason string, g *segment) {
		s.reject(name, versionsRequest("a/3"), now.show(g, 0, 1).text(), reason)
	}
	reject("leaf outside the prefixes", "cannot select", l.recordVersions(6, 9, func(x *stateproof.Extract) { x.Scope = stateproof.Scope{"a/3"} }))
	reject("another kind", invalid, l.recordVersions(6, 9, func(x *stateproof.Extract) { x.Kind = stateproof.ExtractPeriod }))
	reject("unused flag", invalid, l.recordVersions(6, 9, func(x *stateproof.Extract) { x.History = true }))
	reject("unused bound", invalid, l.recordVersions(6, 9, func(x *stateproof.Extract) { x.End = []byte("z") }))
	reject("nested prefixes", invalid, l.recordVersions(6, 9, func(x *stateproof.Extract) { x.Scope = stateproof.Scope{"a", "a/"} }))
	forged := l.recordVersions(6, 9)
	forged.record.Principal = "tenant"
	reject("written by a client", invalid, forged)
	forged = l.recordVersions(6, 9)
	forged.record.Key = append(forged.record.Key, '\n')
	reject("another spelling", invalid, forged)
}
