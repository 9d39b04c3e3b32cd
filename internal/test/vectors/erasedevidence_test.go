package vectors

import (
	"bytes"
	"slices"
)

// withErased marks entries as erased, and proves that with statuses.
func (s statement) withErased(statuses []*entry, erased ...*entry) statement {
	s.statuses = slices.SortedFunc(slices.Values(statuses), func(a, b *entry) int { return bytes.Compare(a.Key, b.Key) })
	s.erased = erased
	return s
}

// addSecret completes the row of an encrypted entry.
func (s statement) addSecret(row object, e *entry) object {
	p := e.secret
	row = row.without("content_type").withOptional("content_type", p.contentType).with("subject_id", p.subject.hexID())
	switch {
	case !s.values:
		return row
	case slices.Contains(s.erased, e):
		return row.with("erased", true)
	}
	return row.with("subject", string(p.subject)).with("salt", b64(p.salt)).withBytes("value", p.value)
}

// describeSecret returns what a verifier reports about the plaintext of e.
func (s statement) describeSecret(e *entry) object {
	p, erased := e.secret, slices.Contains(s.erased, e)
	out := object{"seq": decimal(e.Seq), "subject_id": p.subject.hexID(), "content_type": p.contentType, "erased": erased}
	if s.values && !erased {
		return out.with("subject", string(p.subject)).with("value_b64", b64(p.value))
	}
	return out
}

func erasedEvidenceVectors(s *suite) {
	l := new(ledger).put("a")
	old, ofBob := l.encrypt("b", alice, 1, "secret", "text/plain"), l.encrypt("c", bob, 1, "\xff\x00", "")
	first := l.fence().status(alice, 1, 1, false)
	again := l.encrypt("d", alice, 2, "again", "text/plain")
	l.seal()
	bobErased, second := l.status(bob, 1, 0, false), l.status(alice, 2, 2, true)
	live := l.state("a", "e")
	st := live.withErased([]*entry{first}, old)
	all := live.withErased([]*entry{second, bobErased}, old, ofBob, again)
	noValues := live.changed(func(s *statement) { s.values = false })

	s.rule = "Evidence 8"
	s.acceptStatement("encrypted values", live)
	s.acceptStatement("encrypted records without values", noValues)
	s.acceptStatement("erased and live values", st)
	s.acceptStatement("two subjects erased after the period", all)
	s.acceptStatement("fence and status as right neighbors", l.state("d", ""))
	s.acceptStatement("encrypted neighbor", l.state("a", "b"))

	const altered, unproven = "does not match the record's commitment", "does not prove that"
	file := st.file()
	s.rejectFile("plaintext altered", file.with("records.3.value", "other"), altered)
	s.rejectFile("subject altered", file.with("records.3.subject", "carol"), altered)
	s.rejectFile("salt altered", file.with("records.3.salt", b64(old.secret.salt)), altered)
	s.rejectFile("subject_id altered", file.with("records.3.subject_id", bob.hexID()), "differs")
	s.rejectFile("subject_id removed", noValues.file().without("records.3.subject_id"), "differs")
	s.rejectFile("plaintext's content type altered", file.with("records.3.content_type", "text/html"), "differs")
	s.rejectFile("salt removed", file.without("records.3.salt"), "salt")
	s.rejectFile("subject removed", file.without("records.3.subject"), "subject")
	s.rejectFile("plaintext removed", file.without("records.3.value").without("records.3.salt").without("records.3.subject"), "missing or unexpected")
	s.rejectFile("ciphertext as a plain value", file.without("records.3.salt").without("records.3.subject").without("records.3.subject_id").
		with("records.3.content_type", again.ContentType).with("records.3.value", string(again.value)), "differs")
	s.rejectFile("plain record with a subject_id", file.with("records.0.subject_id", alice.hexID()), "differs")
	s.rejectFile("plain record with a subject", file.with("records.0.subject", "alice").with("records.0.salt", b64(old.secret.salt)), "missing or unexpected")
	s.rejectFile("plain record marked as erased", file.without("records.0.value").with("records.0.erased", true), "missing or unexpected")
	s.rejectFile("erased record with a value", file.with("records.1", live.row(old).with("erased", true)), "missing or unexpected")
	s.rejectFile("erased record with a subject", file.with("records.1.subject", "carol"), "missing or unexpected")
	s.rejectFile("erased is false", file.with("records.3.erased", false), "missing or unexpected")
	s.rejectFile("erased record in a file without values", noValues.withErased(st.statuses).file().with("records.1.erased", true), "missing or unexpected")

	s.rule = "Evidence 9"
	s.rejectFile("erased without a status", file.without("erasures"), unproven)
	s.rejectFile("erased with the status of another subject", live.withErased([]*entry{first}, old, ofBob).file(), unproven)
	s.rejectFile("erased with the status of an earlier generation", live.withErased([]*entry{first}, old, again).file(), unproven)
	s.rejectFile("status without an erased record", live.withErased([]*entry{first, bobErased}, old).file(), "no erased record")
	s.rejectFile("two statuses of a subject", live.withErased([]*entry{first, second}, old).file(), "out of order")
	statuses := all.file().at("erasures").([]any)
	s.rejectFile("statuses reordered", all.file().with("erasures", []any{statuses[1], statuses[0]}), "out of order")
	s.rejectFile("empty erasures", live.file().with("erasures", []any{}), "must be omitted")
	s.rejectFile("status altered", file.with("erasures.0.status", string(second.value)), "status differs")
	s.rejectFile("status with a wrong proof", file.with("erasures.0.proof.0", otherHash.String()), wrongRoot)
	for _, f := range forgedStatuses() {
		l := new(ledger)
		e := l.encrypt("a", alice, 1, "secret", "")
		status := l.seal().status(alice, 1, 1, false)
		f.change(status)
		reason := f.reason
		if f.name == "of another subject" {
			reason = unproven
		}
		s.rejectFile("status "+f.name, l.state("", "").withErased([]*entry{status}, e).file(), reason)
	}
	forgeFields(s, "", object{}, file, "erasures.")
}
