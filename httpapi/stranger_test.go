package httpapi

// The stranger is a verifier of newest-version, absence and range proofs that
// was written from docs/guides/proofs.md alone and imports only the standard library.
// Its rules bear the numbers that they have on that page. When the stranger and
// the product disagree, the page decides which of them is mended.

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// strangerRefusal names the rule that an answer breaks.
type strangerRefusal string

// strangerRequire is the page's "require". It unwinds to strangerVerdict.
func strangerRequire(holds bool, rule string) {
	if !holds {
		panic(strangerRefusal(rule))
	}
}

// strangerVerdict turns a refusal into an error. Any other panic goes on, so
// that a bug of the verifier never counts as a refusal.
func strangerVerdict(err *error) {
	switch r := recover().(type) {
	case nil:
	case strangerRefusal:
		*err = fmt.Errorf("does not hold: %s", r)
	default:
		panic(r)
	}
}

// strangerSegment is a link of the chain of segments.
type strangerSegment struct {
	firstSeq, lastSeq uint64
	tree              strangerTree
	members           strangerObject // those that the chain has no use for
}

// strangerChain checks "The chain of segments", but for rule 6.
func strangerChain(answer strangerObject, publicKey string) (asOf uint64, chain []strangerSegment, whole bool) {
	ledger := strangerCheckpoint(answer.text("checkpoint"), publicKey)
	asOf = answer.number("as_of")
	strangerRequire(asOf <= ledger.size, "as_of is within the checkpoint")
	rest := asOf
	for _, members := range strangerList[strangerObject](answer, "segments") {
		descriptor := strangerBase64(members.text("value"))
		strangerRequire(len(descriptor) == 56, "a descriptor has 56 bytes")
		s := strangerSegment{
			firstSeq: binary.BigEndian.Uint64(descriptor),
			lastSeq:  binary.BigEndian.Uint64(descriptor[8:]),
			tree:     strangerTree{binary.BigEndian.Uint64(descriptor[16:]), strangerHash(descriptor[24:])},
			members:  members,
		}
		entry := strangerTake[strangerObject](members, "entry")
		r, index, proof := strangerParse(entry.text("record")), entry.number("index"), entry.hashes("proof")
		entry.done()

		strangerRequire(r.op == strangerOpSegment && r.seq == index && r.valueLen == 56 && r.valueHash == sha256.Sum256(descriptor),
			"chain 1: the entry records the descriptor")
		strangerRequire(r.key == fmt.Sprintf("%016x-%016x", s.firstSeq, s.lastSeq), "chain 2: the entry's key names the seqs")
		ledger.included(r.leaf, index, proof)
		strangerRequire(s.firstSeq <= s.lastSeq && s.lastSeq < index && s.tree.size == s.lastSeq-s.firstSeq+1,
			"chain 4: the descriptor's numbers agree")
		strangerRequire(s.lastSeq+1 == rest, "chain 5: the segments join")
		rest = s.firstSeq
		chain = append(chain, s)
	}
	return asOf, chain, rest == 0
}

// record parses a record that is shown from the segment's tree.
func (s strangerSegment) record(text string) strangerRecord {
	r := strangerParse(text)
	strangerRequire(s.firstSeq <= r.seq && r.seq <= s.lastSeq, "chain 6: a record's seq is in its segment")
	return r
}

// strangerLatest checks "Newest version and absence". The result ok says that
// the key has a version, and live that the newest one is a put.
func strangerLatest(body []byte, key, publicKey string) (asOf, seq uint64, ok, live bool, err error) {
	defer strangerVerdict(&err)
	answer := strangerJSON(body)
	named, there := answer.key("key")
	strangerRequire(there && named == key, "newest 1: the key is the one asked for")
	asOf, chain, whole := strangerChain(answer, publicKey)
	for _, s := range chain {
		strangerRequire(!ok, "newest 4: no segment follows the newest version")
		if r := s.neighbours(key); r.versionOf(key) {
			seq, ok, live = r.seq, true, r.op == strangerOpPut
		}
	}
	strangerRequire(ok || whole, "newest 5: the chain of an absent key is whole")
	strangerRequire(strangerTake[bool](answer, "found") == live, "newest 6: found is true for a put")
	strangerRequire(answer.has("seq") == ok && (!ok || answer.number("seq") == seq), "newest 6: seq is the newest version's")
	answer.done()
	return asOf, seq, ok, live, nil
}

// neighbours checks rules 2 and 3 of a newest-version proof, and returns the last leaf.
func (s strangerSegment) neighbours(key string) strangerRecord {
	var records []strangerRecord
	var ordinals []uint64
	for _, leaf := range strangerList[strangerObject](s.members, "leaves") {
		r, ordinal := s.record(leaf.text("record")), leaf.number("ordinal")
		s.tree.included(r.leaf, ordinal, leaf.hashes("proof"))
		leaf.done()
		records, ordinals = append(records, r), append(ordinals, ordinal)
	}
	s.members.done()
	n := len(records)
	pair := n == 2 && ordinals[0]+1 == ordinals[1] && records[0].before(key) && !records[1].before(key)
	leftmost := n == 1 && ordinals[0] == 0 && !records[0].before(key)
	rightmost := n == 1 && ordinals[0] == s.tree.size-1 && records[0].before(key)
	strangerRequire(pair || leftmost || rightmost, "newest 3: the leaves enclose the key")
	return records[n-1]
}

// strangerRange checks one page of "Range". The page must begin at start, and
// the whole range ends at rangeEnd. The argument n is the as_of of the first
// page, or 0 if this is the first. The newest versions come in key order.
func strangerRange(body []byte, start, rangeEnd string, n uint64, publicKey string) (asOf uint64, end string, newest []strangerRecord, next string, err error) {
	defer strangerVerdict(&err)
	answer := strangerJSON(body)
	asOf, chain, whole := strangerChain(answer, publicKey)
	if n == 0 {
		n = asOf
	}
	from, there := answer.key("start")
	end, bounded := answer.key("end")
	strangerRequire(there && from == start && (!bounded || end > start), "range 1: the page begins at start and ends after it")
	if answer.has("next") {
		next = answer.text("next")
		strangerRequire(next != "" && bounded && (rangeEnd == "" || end < rangeEnd) && n != 0, "range 2: a page with next ends inside the range")
	} else {
		strangerRequire(end == rangeEnd, "range 2: the last page ends with the range")
	}
	strangerRequire(asOf >= n && whole, "range 3: the chain covers the first N entries")
	answer.done()

	byKey := map[string]strangerRecord{}
	for _, s := range chain {
		for _, r := range s.span(start, end, n) {
			if r.before(start) || bounded && r.key >= end || r.seq >= n {
				continue
			}
			if other, ok := byKey[r.key]; !ok || r.seq > other.seq {
				byKey[r.key] = r
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		newest = append(newest, byKey[key])
	}
	return asOf, end, newest, next, nil
}

// span checks rules 4 to 6 of a range proof, and returns the segment's records.
func (s strangerSegment) span(start, end string, n uint64) (records []strangerRecord) {
	var leaves []strangerHash
	for i, text := range strangerList[string](s.members, "records") {
		r := s.record(text)
		strangerRequire(i == 0 || records[i-1].precedes(r), "range 4: the records are in order")
		records, leaves = append(records, r), append(leaves, r.leaf)
	}
	strangerRequire(len(records) > 0, "range 4: a segment shows a record")
	first := s.members.number("first")
	s.tree.run(leaves, first, s.members.hashes("first_proof"), s.members.hashes("last_proof"))
	s.members.done()

	left, right := records[0], records[len(records)-1]
	strangerRequire(first == 0 || left.before(start) || left.versionOf(start) && left.seq >= n, "range 5: nothing is missing to the left")
	closed := end != "" && right.op != strangerOpSegment && (right.key >= end || right.key+"\x00" == end && right.seq < n)
	strangerRequire(first+uint64(len(records)) == s.tree.size || closed, "range 6: nothing is missing to the right")
	return records
}
