package vectors

// The pages that release 0.7.0 writes. The hashes cover all of a page except its document, so they
// include the looks. They must never change.
var (
	page3  = object{"version": "3", "sha256": "adfde7eba1b9147b803382c4c643c43d9b4c6938f88eb1e712c69fb9ed66e2f7"}
	page11 = object{"version": "11", "sha256": "a5d84f44df2268f677e2d7eb419ca8bd848bc76a2111ab06d7c6a907e4c90ae4"}
)

// Values of erased_through around the end of the first period.
const (
	expiredOnly         = 1<<20 - 2
	expiredAfterErasure = 1<<20 - 1
	erasedAfterExpiry   = 1 << 20
)

// evidencePageVectors tests which page a client writes for a valid evidence file.
func evidencePageVectors(s *suite) {
	s.rule = "Evidence: choice of the page"
	page13 := object{"version": "13"}
	add := func(name string, file, page object) *vector {
		return s.accept(name, object{}, file, object{"page": page})
	}
	addExtract := func(name string, x extractFile, page object) {
		file, _ := x.build()
		add(name, file, page)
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
	addExtract("readable values", erasedThrough().extracted(), page11)
	addExtract("erased value", erasedThrough(1).extracted(), page11)
	addExtract("erased through the last generation of a period", erasedThrough(expiredOnly-1).extracted(), page11)
	addExtract("erased after an expiry", erasedThrough(erasedAfterExpiry).extracted(), page11)
	addExtract("expired record without values", withoutValues.extracted(), page11)
	addExtract("expired value", erasedThrough(expiredOnly).extracted(), page13)
	addExtract("expired after an erasure", erasedThrough(expiredAfterErasure).extracted(), page13)
	addExtract("erased and expired values", erasedThrough(1, expiredOnly).extracted(), page13)
	readable, _ := erasedThrough().extracted().build()
	add("total of a field", readable.with("totals", []any{"n"}), page11)
	add("total of whole values", readable.with("totals", []any{"n", "$"}), page13)
	add("readable values with neighbors", erasedThrough().file(), page11).Want["go_page"] = page3
	add("erased value with neighbors", erasedThrough(1).file(), page11).Want["go_page"] = page3
	add("expired value with neighbors", erasedThrough(expiredOnly).file(), page13)

	d := define(1, "by-name", "name", "text")
	q := new(ledger).put("a").fence().define(d, true).write(d, "d/1", `{"name":"x"}`).seal().query(d, "x")
	uncovered := func(q answer, count uint64) extractFile {
		return q.extracted().changed(func(x *extractFile) { x.Uncovered = count })
	}
	claim := func(x *extractFile) { x.OnlyErased = true }
	atLeast := uncovered(q, 100).changed(func(x *extractFile) { x.Exact = false })
	addExtract("complete query", q.extracted(), page11)
	add("query with neighbors", q.file(), page11)
	addExtract("uncovered documents", uncovered(q, 2), page11)
	addExtract("nonce of the claim without uncovered documents", q.extracted().changed(claim), page11)
	addExtract("nonce of the claim in a key range", erasedThrough().extracted().changed(claim), page11)
	addExtract("only erased documents are uncovered", uncovered(q, 2).changed(claim), page13)
	addExtract("only erased documents, beyond the count", atLeast.changed(claim), page13)
	addExtract("only erased documents, and no results", uncovered(q.l.query(d, "z"), 1).changed(claim), page13)
}
