package vectors

// optionalFieldVectors adds the vectors for the optional fields of a newest-version proof.
func optionalFieldVectors(s *suite, l *ledger) {
	s.rule = "Optional fields: tail"
	accept := func(name string, l *ledger, key string) {
		s.accept("tail: "+name, keyRequest(key).with("min_as_of", decimal(l.size())), l.latestWithTail(key), l.latestResult(key, l.size()))
	}
	accept("two versions", l, "t")
	accept("tombstone", l, "k")
	accept("newest version in a segment", l, "m")
	accept("absent", l, "e")
	accept("key of a segment record", l, string(l.entries[18].Key))
	accept("no segments", new(ledger).put("a", "b", "c"), "b")
	accept("one entry", new(ledger).put("a"), "b")
	accept("seqs beyond 2^53", huge(), "g")

	tail := l.tail()
	reject := func(name, key string, proof object, reason string) {
		s.reject("tail: "+name, keyRequest(key), proof, reason)
	}
	reject("ends before the checkpoint", "k", l.latest("k").with("tail", l.run(tail[:4])), "the tail has 4 records")
	reject("starts after as_of", "d", l.latest("d").with("tail", l.run(tail[3:])), "the tail has 2 records")
	reject("no records", "d", l.latest("d").with("tail", l.run(tail)).with("tail.records", []any{}), "the tail has 0 records")
	hidden := *l.entries[20]
	hidden.Key = []byte("x")
	reject("altered inner record", "d", l.latest("d").with("tail", l.run(tail)).with("tail.records.2", hidden.base64()), "run of 5 leaves")
	reject("wrong first_proof", "t", l.latestWithTail("t").with("tail.first_proof.0", otherHash.String()), "index 18 of 23")
	reject("wrong last_proof", "t", l.latestWithTail("t").with("tail.last_proof.0", otherHash.String()), "index 22 of 23")
	reject("malformed first_proof", "t", l.latestWithTail("t").with("tail.first_proof.0", "00"), "lower-case hex")
	reject("malformed last_proof", "t", l.latestWithTail("t").with("tail.last_proof.0", "00"), "lower-case hex")
	reject("record is not base64", "t", l.latestWithTail("t").with("tail.records.2", "!"), "record: illegal base64")
	invalid := sample()
	invalid.entries[20].Op = 4
	reject("invalid record", "t", invalid.latestWithTail("t"), "op 4")
	misplaced := sample()
	misplaced.entries[20].Seq = 19
	reject("record is at another index than its seq", "t", misplaced.latestWithTail("t"), "got entry 19, want 20")
	reject("the earlier of two versions", "t", l.latestWithTail("t").with("seq", 19), "contradicts the proof")
	reject("version from a segment despite a newer one", "d", l.latest("d").with("tail", l.run(tail)), "continues past")
	reject("segments despite a version", "t", l.latestWithTail("t").with("segments", l.latest("t")["segments"]), "continues past")
	reject("false absence without segments", "h", l.claimLatest("h", nil).with("tail", l.run(tail)), "no segment covers")
	forgeFields(s, "", keyRequest("b"), new(ledger).put("a").latestWithTail("b"), "tail.")

	s.rule = "Optional fields: value"
	value := b64(l.entries[13].value)
	s.accept("data", keyRequest("m"), l.latest("m").with("data", value), l.latestResult("m", 18).with("value_b64", value))
	blank, _ := onlyEntry(func(e *entry) { e.setValue(nil) })
	s.accept("data: empty", keyRequest("a"), blank.latestWithTail("a").with("data", ""), blank.latestResult("a", 1).with("value_b64", ""))
	const notTheValue = "not the value of the newest version"
	s.reject("data: an older value", keyRequest("m"), l.latest("m").with("data", b64(l.entries[12].value)), notTheValue)
	s.reject("data: for a tombstone", keyRequest("f"), l.latest("f").with("data", ""), notTheValue)
	s.reject("data: for an absent key", keyRequest("e"), l.latest("e").with("data", ""), notTheValue)
	long, e := onlyEntry(func(e *entry) { e.ValueSize++ })
	s.reject("data: the right hash and another length", keyRequest("a"), long.latestWithTail("a").with("data", b64(e.value)), notTheValue)
	s.reject("data: an empty subject_id", keyRequest("m"), l.latest("m").with("data", value).with("subject_id", ""), "must be omitted")
	secrets := new(ledger)
	encrypted := secrets.encrypt("a", alice, 1, "secret", "")
	opened := secrets.latestWithTail("a").with("data", b64("secret")).
		with("subject_id", alice.hexID()).with("subject", string(alice)).with("salt", b64(encrypted.secret.salt))
	s.reject("data: of a value that is called erased", keyRequest("a"), opened.with("erased", true), notTheValue)
	s.reject("data: stray bits", keyRequest("m"), l.latest("m").with("data", withStrayBits(value)), "base64")

	s.rule = "Optional fields: since"
	since := func(t *tree) object { return keyRequest("m").with("since", t.checkpoint()) }
	proof, later := l.latest("m").with("consistency", l.consistencyFrom(7)), sample().put("x", "y")
	s.accept("since: a smaller checkpoint", since(l.prefix(7)), proof, l.latestResult("m", 18))
	s.accept("since: the same checkpoint", since(&l.tree), proof.with("consistency", []any{}), l.latestResult("m", 18))
	s.accept("since: a larger checkpoint", since(&later.tree), proof.with("consistency", later.consistencyFrom(23)), l.latestResult("m", 18))
	s.reject("since: wrong hash", since(l.prefix(7)), proof.with("consistency.0", otherHash.String()), "give root")
	s.reject("since: malformed hash", since(l.prefix(7)), proof.with("consistency.0", "00"), "lower-case hex")
	s.reject("since: another origin", keyRequest("m").with("since", l.prefix(7).signedBy(witnessKey)), proof,
		"the origins differ").trusting(ledgerKey, witnessKey)
	s.reject("since: a fork", since(fork(2).prefix(7)), proof, "give root")
}
