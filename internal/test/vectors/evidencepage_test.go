package vectors

// Values of erased_through around the end of the first period.
const (
	expiredOnly         = 1<<20 - 2
	expiredAfterErasure = 1<<20 - 1
	erasedAfterExpiry   = 1 << 20
)

// evidencePageVectors has valid evidence files that the page describes in different ways.
func evidencePageVectors(s *suite) {
	s.rule = "Evidence: HTML form"
	add := func(name string, file object) { s.accept(name, object{}, file, object{}) }
	addExtract := func(name string, x extractFile) {
		file, _ := x.build()
		add(name, file)
	}

	// erasedThrough returns the statement of a ledger in which alice, and then bob, have these statuses.
	erasedThrough := func(generations ...uint64) statement {
		l := new(ledger).put("a")
		values := []*entry{l.encrypt("b", alice, 1, "secret", ""), l.encrypt("c", bob, 1, "secret", "")}
		l.fence().seal()
		var statuses []*entry
		for i, generation := range generations {
			statuses = append(statuses, l.status([]subject{alice, bob}[i], generation, 0, false))
		}
		return l.state("a", "e").withErased(statuses, values[:len(statuses)]...)
	}
	withoutValues := erasedThrough(expiredOnly).withErased(nil).changed(func(s *statement) { s.values = false })
	addExtract("readable values", erasedThrough().extracted())
	addExtract("erased value", erasedThrough(1).extracted())
	addExtract("erased through the last generation of a period", erasedThrough(expiredOnly-1).extracted())
	addExtract("erased after an expiry", erasedThrough(erasedAfterExpiry).extracted())
	addExtract("expired record without values", withoutValues.extracted())
	addExtract("expired value", erasedThrough(expiredOnly).extracted())
	addExtract("expired after an erasure", erasedThrough(expiredAfterErasure).extracted())
	addExtract("erased and expired values", erasedThrough(1, expiredOnly).extracted())
	readable, _ := erasedThrough().extracted().build()
	add("total of a field", readable.with("totals", []any{"n"}))
	add("total of whole values", readable.with("totals", []any{"n", "$"}))
	add("readable values with neighbors", erasedThrough().file())
	add("erased value with neighbors", erasedThrough(1).file())
	add("expired value with neighbors", erasedThrough(expiredOnly).file())

	d := define(1, "by-name", "name", "text")
	q := new(ledger).put("a").fence().define(d, true).write(d, "d/1", `{"name":"x"}`).seal().query(d, "x")
	uncovered := func(q answer, count uint64) extractFile {
		return q.extracted().changed(func(x *extractFile) { x.Uncovered = count })
	}
	claim := func(x *extractFile) { x.OnlyErased = true }
	atLeast := uncovered(q, 100).changed(func(x *extractFile) { x.Exact = false })
	addExtract("complete query", q.extracted())
	add("query with neighbors", q.file())
	addExtract("uncovered documents", uncovered(q, 2))
	addExtract("nonce of the claim without uncovered documents", q.extracted().changed(claim))
	addExtract("nonce of the claim in a key range", erasedThrough().extracted().changed(claim))
	addExtract("only erased documents are uncovered", uncovered(q, 2).changed(claim))
	addExtract("only erased documents, beyond the count", atLeast.changed(claim))
	addExtract("only erased documents, and no results", uncovered(q.l.query(d, "z"), 1).changed(claim))
}
