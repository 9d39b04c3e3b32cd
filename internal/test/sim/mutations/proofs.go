package mutations

import "strings"

// proofs are those of hash trees, and of what a proof is held against: 45 to 47, and 85 to 87.
func proofs() []Mutation {
	out := []Mutation{
		{Bug: 45, Name: "no-separation", What: "leaves and nodes are hashed alike",
			Edits: []Edit{{File: "merkle/node.go", Old: "nodePrefix = 0x01", New: "nodePrefix = 0x00"}},
			Tests: []string{"./merkle"}},
		{Bug: 45, Name: "odd-leaf-repeated", What: "a leaf without a neighbour is its own neighbour",
			Edits: []Edit{{File: "merkle/node.go", In: "func RootOf(", Old: "	k := split(",
				New: "	if n := len(leaves); n%2 == 1 {\n		leaves = append(leaves[:n:n], leaves[n-1])\n	}\n	k := split("}},
			Tests: []string{"./merkle"}},
		{Bug: 46, Name: "any-range", What: "a client takes the proof of a segment that does not cover the entry",
			Edits: []Edit{{File: "client/check.go", In: "func checkSegment(",
				Old: "e.Record.Seq < first || e.Record.Seq > last", New: "first > last"}},
			Tests: []string{"./client"}},
		{Bug: 46, Name: "any-count", What: "a client takes the proof of a segment whose count is not that of its range",
			Edits: []Edit{{File: "client/check.go", In: "func checkSegment(",
				Old: "case s.Entries == 0 || s.Entries-1 != last-first:", New: "case s.Entries == 0:"}},
			Tests: []string{"./client"}},
		{Bug: 46, Name: "any-descriptor", What: "the ledger records a segment whose count is not that of its range",
			Edits: []Edit{{File: "tlog/segment.go", In: "func ParseDescriptor(",
				Old: " || d.LastSeq-d.FirstSeq != d.Entries-1", New: ""}},
			Tests: []string{"./tlog"}},
		{Bug: 46, Name: "any-segment", What: "a file with another root than the manifest's is opened",
			Edits: []Edit{{File: "sstable/table.go", In: "func (t *Table) expect(",
				Old: "case got.Root != want.Root:", New: "case got.Entries == 0:"}},
			Tests: []string{"./sstable"}},
		{Bug: 46, Name: "blocks-of-another", What: "the blocks of one segment pass in the file of another",
			Edits: []Edit{{File: "sstable/info.go", Old: "func saltOf(id string) uint64 { return xxhash.Sum64String(id) }",
				New: "func saltOf(id string) uint64 { return xxhash.Sum64String(id[:0]) }"}},
			Tests: []string{"./sstable"}},
		{Bug: 47, Name: "no-history", What: "a client takes any checkpoint that is newer than the one it knows",
			Edits: []Edit{{File: "client/history.go", In: "func (c *Client) Accept(",
				Old: "if pin.Origin != \"\" {", New: "if pin.Origin != \"\" && seen.Size <= pin.Size {"}},
			Tests: []string{"./client"}},
		{Bug: 47, Name: "root-of-the-answer", What: "the root that a proof leads to is not held against the checkpoint",
			Edits: []Edit{{File: "client/check.go", In: "func checkCheckpoint(",
				Old: "case c.Root != p.Ledger.Root:", New: "case c.Size == 0:"}},
			Tests: []string{"./client"}},
		{Bug: 47, Name: "leaf-of-the-answer", What: "a client believes the leaf hash of the answer",
			Edits: []Edit{{File: "client/check.go", In: "func checkLeaf(",
				Old: "e.Leaf = merkle.LeafHash(p.Record)", New: "e.Leaf = p.LeafHash"},
				{File: "client/check.go", In: "func checkValue(", Old: "p.ValueHash != r.ValueHash", New: "p.ValueHash == merkle.LeafHash(nil)"}},
			Tests: []string{"./client"}},
	}
	out = append(out, trust()...)
	out = append(out, hiding()...)
	for i := range out {
		out[i].Unseen = besideClusters
	}
	return out
}

// trust are those of a client that holds answers against the ledger's key, and against what it has seen before.
func trust() []Mutation {
	one := func(name, what, file, in, old, new string) Mutation {
		m := Mutation{Bug: 47, Name: name, What: what, Edits: []Edit{{File: file, In: in, Old: old, New: new}}, Tests: []string{"./client"}}
		if strings.HasPrefix(file, "cmd/") {
			m.Tests = []string{"./cmd/scribe"}
		}
		return m
	}
	return []Mutation{
		one("any-signer", "a checkpoint that anybody has signed passes for the ledger's", "client/signature.go", "func openSigned(",
			"return &UnsignedError{Checkpoint: seen, By: by}", "if len(by) > 0 {\n		return nil\n	}\n	return &UnsignedError{Checkpoint: seen, By: by}"),
		one("policy-of-none", "checkpoints are taken whatever witnesses the policy wants", "client/signature.go", "func (c *Client) checkSignature(",
			"err = c.checkPolicy(text, seen)", "_ = c.checkPolicy(text, seen)"),
		one("unsigned-is-fine", "reads of a client that trusts a key pass with checkpoints that nobody has signed", "client/signature.go",
			"func (c *Client) checkSignature(", "	return err == nil, err\n", "	if errors.As(err, new(*UnsignedError)) {\n		return false, nil\n	}\n	return err == nil, err\n"),
		one("signed-by-the-pin", "a pin that nobody has signed vouches for unsigned answers", "client/proven.go",
			"func (c *Client) coverUnsigned(", "c.history.newestSigned()", "c.Pin()"),
		one("signed-once-for-all", "what was accepted without a key counts once there is one", "client/signature.go",
			"func (c *Client) SetVerifiers(", "c.history.forget()", "c.history.era++"),
		one("back-to-the-leaked-key", "a change by which a key has come in leads from it to the ones before", "sign/handover.go",
			"func HandOver(", "if stays || ", "if stays && k.Until != 0 || "),
		one("keys-of-anybody", "a new key is trusted that no trusted one has signed for", "sign/handover.go",
			"func HandOver(", " || !slices.Contains(signed, k.Verifier)", ""),
		one("successor-of-anybody", "a succession counts that the old key has not signed", "sign/succession.go",
			"func Succeed(", " && slices.Contains(signed, k.Verifier)", ""),
		one("origin-without-end", "checkpoints of the lost region count after a fail-over", "client/history.go",
			"func (c *Client) Accept(", "c.checkEnd(seen), ", ""),
		one("pin-left-behind", "a succession is followed whatever the pin says", "client/succession.go",
			"func (c *Client) consistentAcross(", "c.oneHistory(ctx, pin, seen)", "c.oneHistory(ctx, seen, seen)"),
		one("back-to-the-lost-region", "a client writes to the cluster before a fail-over when the new one refuses", "client/retry.go",
			"func (c *Client) do(", "outdated != nil", "outdated != nil && n == 0"),
		one("another-log", "a ledger that was restored under another name is taken for the one before", "sign/handover.go",
			"func HandOver(", "change.Origin+\"+\"", "\"\""),
		one("rollback-is-lag", "an older checkpoint passes without a proof that the newer one continues it", "client/consistency.go",
			"func (c *Client) oneHistory(", "	from, to := pin, seen\n", "	from, to := pin, seen\n	if seen.Size < pin.Size {\n		return nil\n	}\n"),
		one("two-heads", "two readers accept checkpoints that each continue the pin, and not each other", "client/history.go",
			"func (h *history) add(", "h.era != era || h.pin != pin && !prefix", "h.era != era"),
		one("frozen-view", "an old checkpoint counts as new because the client has seen newer entries", "client/age.go",
			"func (h *history) newestIn(", "if d.seq < size {", "if d.seq < size || d.time > newest.time {"),
		one("dated-ahead", "an entry dated in the future keeps a ledger new", "client/age.go", "func (c *Client) inTime(", ".Abs()", ""),
		one("any-version", "a read as of a moment takes a later version", "client/target.go", "func (s Selector) allows(",
			"return r.Seq <= s.seq", "return true"),
		one("any-time", "the time beside a proven value is not the record's", "client/proven.go", "func (v *Value) agrees(",
			"case r.Time != v.Time.UnixMicro():", "case r.Time == 0:"),
		one("portable-by-itself", "a portable proof is checked against no key", "client/portable.go", "func CheckPortable(",
			"if err := openSigned(p.Ledger.Checkpoint, c, verifiers); err != nil {", "if err := openSigned(p.Ledger.Checkpoint, c, verifiers); err != nil && len(verifiers) == 0 {"),
		one("older-state", "a command writes its checkpoint over the newer one of another command", "cmd/scribe/state.go",
			"func replaceState(", "err != nil || found != known", "err != nil"),
	}
}

// hiding are those by which a server could hide a version, a key or a part of a range. The tests of httpapi have such a server.
func hiding() []Mutation {
	one := func(bug int, name, what, file, in, old, new string) Mutation {
		return Mutation{Bug: bug, Name: name, What: what, Edits: []Edit{{File: file, In: in, Old: old, New: new}}, Tests: []string{"./httpapi"}}
	}
	return []Mutation{
		one(85, "no-neighbours", "any two leaves around a key show that it is absent", "client/latest.go", "func placeOf(",
			"last-first != 1", "last <= first"),
		one(85, "any-first-leaf", "one leaf behind a key shows that it is absent, wherever it stands", "client/latest.go", "func placeOf(",
			"len(leaves) == 1 && first != 0", "len(leaves) == 1 && first != last"),
		one(85, "gap-between-segments", "the segments of a proof need only descend", "client/recorded.go", "func (s *segments) take(",
			"d.LastSeq != s.next-1", "d.LastSeq >= s.next"),
		one(85, "range-ends-early", "a run of leaves may end inside the range", "client/checkcomplete.go", "func (p *Complete) endsBefore(",
			"return string(r.Key) >= p.End ||", "return string(r.Key) >= p.Start ||"),
		one(86, "sealed-is-now", "a proof as of old segments passes for one as of its checkpoint", "client/unsealed.go", "func (c *Client) extend(",
			"x.unsealed, err = c.provenRecords(", "_, err = c.provenRecords("),
		one(86, "any-as-of", "a proof is as of fewer entries than were asked for", "client/latest.go", "func CheckLatest(",
			"s.next < claim.AsOf", "s.checkpoint.Size < claim.AsOf"),
		one(87, "unknown-member", "a member of a proof that is not known is passed over", "client/strict.go", "func (s shape) check(",
			"!known || seen[name]", "known && seen[name]"),
		one(87, "bundles-believed", "the records of a bundle are not held against the checkpoint", "client/tiles.go", "func (c *Client) provenRecords(",
			"under.Root); err != nil", "under.Root); err != nil && from == 0"),
		one(87, "not-found-believed", "a client that checks takes the server's word that a key is missing", "client/absent.go",
			"func (c *Client) checkNotFound(", "return r.Seq, nil", "return 0, notFound"),
	}
}
