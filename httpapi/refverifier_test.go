package httpapi

// The reference verifier checks newest-version, absence and range proofs. It was written from
// docs/reference/format/verifier.md alone and imports only the standard library. Its rules are numbered as on
// that page. If it disagrees with the implementation, the page determines which one is wrong.

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// refRejection names the rule that a response violates.
type refRejection string

// refRequire implements the page's "require". On failure it unwinds to refVerdict.
func refRequire(holds bool, rule string) {
	if !holds {
		panic(refRejection(rule))
	}
}

// refVerdict converts a rejection to an error. Other panics propagate, so that a bug in the
// verifier is never mistaken for a rejection.
func refVerdict(err *error) {
	switch r := recover().(type) {
	case nil:
	case refRejection:
		*err = fmt.Errorf("rule violated: %s", r)
	default:
		panic(r)
	}
}

// refSegment is one link in the chain of segments.
type refSegment struct {
	firstSeq, lastSeq uint64
	tree              refTree
	members           refObject // members that the chain does not use
}

// refChain checks "The chain of segments", except for rule 6.
func refChain(response refObject, publicKey string) (asOf uint64, chain []refSegment, whole bool) {
	ledger := refCheckpoint(response.text("checkpoint"), publicKey)
	asOf = response.number("as_of")
	refRequire(asOf <= ledger.size, "as_of is within the checkpoint")
	rest := asOf
	for _, members := range refList[refObject](response, "segments") {
		descriptor := refBase64(members.text("value"))
		refRequire(len(descriptor) == 56, "a descriptor has 56 bytes")
		s := refSegment{
			firstSeq: binary.BigEndian.Uint64(descriptor),
			lastSeq:  binary.BigEndian.Uint64(descriptor[8:]),
			tree:     refTree{binary.BigEndian.Uint64(descriptor[16:]), refHash(descriptor[24:])},
			members:  members,
		}
		entry := refTake[refObject](members, "entry")
		r, index, proof := refParse(entry.text("record")), entry.number("index"), entry.hashes("proof")
		entry.requireEmpty()

		refRequire(r.op == refOpSegment && r.seq == index && r.valueLen == 56 && r.valueHash == sha256.Sum256(descriptor),
			"chain 1: the entry records the descriptor")
		refRequire(r.key == fmt.Sprintf("%016x-%016x", s.firstSeq, s.lastSeq), "chain 2: the entry's key names the seqs")
		ledger.requireIncluded(r.leaf, index, proof)
		refRequire(s.firstSeq <= s.lastSeq && s.lastSeq < index && s.tree.size == s.lastSeq-s.firstSeq+1,
			"chain 4: the descriptor's numbers agree")
		refRequire(s.lastSeq+1 == rest, "chain 5: the segments join")
		rest = s.firstSeq
		chain = append(chain, s)
	}
	return asOf, chain, rest == 0
}

// parseRecord parses a record from the segment's tree.
func (s refSegment) parseRecord(text string) refRecord {
	r := refParse(text)
	refRequire(s.firstSeq <= r.seq && r.seq <= s.lastSeq, "chain 6: a record's seq is in its segment")
	return r
}

// refLatest checks "Newest version and absence". ok reports whether the key has a version, and live
// whether the newest version is a put.
func refLatest(body []byte, key, publicKey string) (asOf, seq uint64, ok, live bool, err error) {
	defer refVerdict(&err)
	response := refJSON(body)
	named, there := response.key("key")
	refRequire(there && named == key, "newest 1: the key is the one requested")
	asOf, chain, whole := refChain(response, publicKey)
	for _, s := range chain {
		refRequire(!ok, "newest 4: no segment follows the newest version")
		if r := s.checkNeighbors(key); r.versionOf(key) {
			seq, ok, live = r.seq, true, r.op == refOpPut
		}
	}
	refRequire(ok || whole, "newest 5: the chain of an absent key is whole")
	refRequire(refTake[bool](response, "found") == live, "newest 6: found is true for a put")
	refRequire(response.has("seq") == ok && (!ok || response.number("seq") == seq), "newest 6: seq is the newest version's")
	response.requireEmpty()
	return asOf, seq, ok, live, nil
}

// checkNeighbors checks rules 2 and 3 of a newest-version proof, and returns the last leaf.
func (s refSegment) checkNeighbors(key string) refRecord {
	var records []refRecord
	var ordinals []uint64
	for _, leaf := range refList[refObject](s.members, "leaves") {
		r, ordinal := s.parseRecord(leaf.text("record")), leaf.number("ordinal")
		s.tree.requireIncluded(r.leaf, ordinal, leaf.hashes("proof"))
		leaf.requireEmpty()
		records, ordinals = append(records, r), append(ordinals, ordinal)
	}
	s.members.requireEmpty()
	n := len(records)
	pair := n == 2 && ordinals[0]+1 == ordinals[1] && records[0].before(key) && !records[1].before(key)
	leftmost := n == 1 && ordinals[0] == 0 && !records[0].before(key)
	rightmost := n == 1 && ordinals[0] == s.tree.size-1 && records[0].before(key)
	refRequire(pair || leftmost || rightmost, "newest 3: the leaves enclose the key")
	return records[n-1]
}

// refRange checks one page of "Range". The page must begin at start, and the whole range ends at
// rangeEnd. n is the as_of of the first page, or 0 for the first page itself. The newest versions
// are returned in key order.
func refRange(body []byte, start, rangeEnd string, n uint64, publicKey string) (asOf uint64, end string, newest []refRecord, next string, err error) {
	defer refVerdict(&err)
	response := refJSON(body)
	asOf, chain, whole := refChain(response, publicKey)
	if n == 0 {
		n = asOf
	}
	from, there := response.key("start")
	end, bounded := response.key("end")
	refRequire(there && from == start && (!bounded || end > start), "range 1: the page begins at start and ends after it")
	if response.has("next") {
		next = response.text("next")
		refRequire(next != "" && bounded && (rangeEnd == "" || end < rangeEnd) && n != 0, "range 2: a page with next ends inside the range")
	} else {
		refRequire(end == rangeEnd, "range 2: the last page ends with the range")
	}
	refRequire(asOf >= n && whole, "range 3: the chain covers the first N entries")
	response.requireEmpty()

	byKey := map[string]refRecord{}
	for _, s := range chain {
		for _, r := range s.checkSpan(start, end, n) {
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

// checkSpan checks rules 4 to 7 of a range proof, and returns the segment's records.
func (s refSegment) checkSpan(start, end string, n uint64) (records []refRecord) {
	var leaves []refHash
	for i, text := range refList[string](s.members, "records") {
		r := s.parseRecord(text)
		refRequire(i == 0 || records[i-1].precedes(r), "range 4: the records are in order")
		records, leaves = append(records, r), append(leaves, r.leaf)
	}
	refRequire(len(records) > 0, "range 4: a segment shows a record")
	var ordinals []uint64
	if s.members.has("ordinals") {
		ordinals = s.members.numbers("ordinals")
		s.tree.requireMulti(leaves, ordinals, s.members.hashes("hashes"))
	} else {
		first := s.members.number("first")
		s.tree.requireRun(leaves, first, s.members.hashes("first_proof"), s.members.hashes("last_proof"))
		for i := range leaves {
			ordinals = append(ordinals, first+uint64(i))
		}
	}
	s.members.requireEmpty()

	left, right := records[0], records[len(records)-1]
	refRequire(ordinals[0] == 0 || left.before(start) || left.versionOf(start) && left.seq >= n, "range 5: nothing is missing to the left")
	closed := end != "" && right.op != refOpSegment && (right.key >= end || right.key+"\x00" == end && right.seq < n)
	refRequire(ordinals[len(ordinals)-1]+1 == s.tree.size || closed, "range 6: nothing is missing to the right")
	for i := 1; i < len(records); i++ {
		a, b := records[i-1], records[i]
		skippable := a.versionOf(b.key) && b.versionOf(a.key) && (a.seq < n || b.seq >= n)
		refRequire(ordinals[i] == ordinals[i-1]+1 || skippable, "range 7: nothing is missing in a gap")
	}
	return records
}
