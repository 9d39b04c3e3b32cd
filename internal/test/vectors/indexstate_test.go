package vectors

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// stateProof returns the answer as a state proof.
func (a answer) stateProof() stateDraft {
	d := a.l.draft(a.l.asOf())
	for _, g := range a.chain {
		var ordinals []uint64
		for _, i := range a.positions(g) {
			ordinals = append(ordinals, uint64(i))
		}
		d = d.show(g, ordinals...)
	}
	if a.page != nil {
		d = d.span(string(a.page.Start), string(a.page.End))
	}
	definitionAt := slices.IndexFunc(a.l.entries, func(e *entry) bool { return string(e.value) == a.definition })
	d.values = []stateproof.Value{{Seq: uint64(definitionAt), Data: []byte(a.definition)}}
	return d
}

// stateQueryVectors tests what a state proof adds to the rules of index proofs.
func stateQueryVectors(s *suite) {
	a := colors().query(byColor, "green")
	request := object{"index": a.name, "eq": listOf(a.Eq, strings.Clone)}
	accept := func(name string, a answer) {
		want := object{"as_of": decimal(a.size), "records": listOf(a.selectFrom(a.l.entries), (*entry).describe)}
		s.accept(name, request, a.stateProof().text(), a.l.result(want))
	}
	reject := func(name, reason string, d stateDraft, tamper ...func(*stateproof.Proof)) {
		s.reject(name, request, d.text(tamper...), reason)
	}
	const inexact, notAPart = "do not cover exactly", "not a proper part"
	boundary := a.l.entries[17].Key
	page := a.paged(nil, boundary)

	s.rule = "Index queries"
	accept("whole query", a)
	accept("first page", page)
	reject("row removed", "may have more rows", a.hiding(6).stateProof())
	reject("definition altered", "definition differs", a.stateProof(), func(p *stateproof.Proof) { p.Values[0].Data[6]++ })
	reject("definition without its value", "definition differs", a.stateProof(), func(p *stateproof.Proof) { p.Values = nil })

	// The rules read only the segments, so a state with other entries could have other results.
	deleted := colors().delete("d/e").query(byColor, "green")
	withTail := deleted.stateProof()
	withTail.size = deleted.l.size()
	withTail.entries = slices.Concat(withTail.entries, deleted.l.entries[deleted.l.asOf():])
	reject("tail that deletes a result", inexact, withTail)
	reject("segments beyond the state", inexact, a.stateProof(), func(p *stateproof.Proof) { p.Size-- })
	redefined := single().define(byColor, true).seal().query(byColor, "green")
	newestOnly := redefined.changed(func(a *answer) { a.chain = a.chain[:1] })
	reject("oldest segment dropped", inexact, newestOnly.stateProof(), func(p *stateproof.Proof) { p.Values[0].Seq = 5 })

	reject("two pages", inexact, page.stateProof(), func(p *stateproof.Proof) { p.Spans = slices.Repeat(p.Spans, 2) })
	reject("page that is the whole span", notAPart, a.paged(nil, nil).stateProof())
	reject("page that begins before the span", notAPart, a.paged(a.l.entries[2].Key, boundary).stateProof())
}
