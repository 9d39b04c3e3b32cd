package vectors

import (
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
)

// prefix returns the tree of the first size leaves.
func (t *tree) prefix(size uint64) *tree { return &tree{t.skipped, t.entries[:size-t.skipped]} }

func (t *tree) consistencyFrom(size uint64) []any {
	return hexList(must(merkle.ConsistencyProof(size, t.size(), t.node)))
}

// consistency returns the request and the response for the proof that t extends its first from
// leaves.
func (t *tree) consistency(from uint64) (request, proof object) {
	old := t.prefix(from)
	return object{"from": old.checkpoint(), "to": t.checkpoint()}, object{"from": from, "to": t.size(),
		"from_root": old.root().String(), "to_root": t.root().String(), "proof": t.consistencyFrom(from)}
}

// fork returns sample with another value in the given entry.
func fork(seq int) *ledger {
	l := sample()
	l.entries[seq].setValue([]byte("forged"))
	return l
}

func consistencyVectors(s *suite) {
	s.rule = "Consistency"
	l, h := sample(), huge()
	for _, sizes := range [][2]uint64{{0, 0}, {0, 23}, {1, 2}, {1, 23}, {3, 7}, {4, 8}, {6, 8}, {7, 23}, {16, 23}, {22, 23}, {23, 23}} {
		t := l.prefix(sizes[1])
		request, proof := t.consistency(sizes[0])
		s.accept(fmt.Sprintf("from %d to %d", sizes[0], sizes[1]), request, proof, t.result(nil))
	}
	request, proof := h.consistency(h.skipped + 2)
	s.accept("sizes beyond 2^53", request, proof, h.result(nil))
	request, proof = l.consistency(7)
	s.accept("unknown fields are ignored", request, proof.with("more", 1), l.result(nil))

	const otherRoot = "give root"
	s.reject("wrong hash", request, proof.with("proof.1", otherHash.String()), otherRoot)
	s.reject("missing hash", request, proof.truncated("proof"), "got 5 hashes")
	s.reject("extra hash", request, proof.appended("proof", otherHash.String()), "got 7 hashes")
	s.reject("empty proof", request, proof.with("proof", []any{}), "got 0 hashes")
	s.reject("hash in upper case", request, proof.with("proof.0", strings.ToUpper(proof.at("proof.0").(string))), "lower-case hex")
	s.reject("the older checkpoint has another root", request.with("from", fork(2).prefix(7).checkpoint()), proof, "7 of 23 leaves give root")
	s.reject("the newer checkpoint has another root", request.with("to", fork(20).checkpoint()), proof, ": 23 leaves give root")
	s.reject("proof between other sizes", request.with("to", signNote(checkpointText(origin, 40, l.root()), ledgerKey)), proof, "not a proof from 7 to 40")
	s.reject("path ends below the root", request.with("to", signNote(checkpointText(origin, 40, l.root()), ledgerKey)), proof.with("to", 40), "got 6 hashes")
	above := func(t *tree) string {
		return signNote(checkpointText(origin, t.size(), merkle.NodeHash(otherHash, t.root())), ledgerKey)
	}
	s.reject("path continues above both roots", object{"from": above(l.prefix(7)), "to": above(&l.tree)},
		proof.appended("proof", otherHash.String()).with("from_root", merkle.NodeHash(otherHash, l.prefix(7).root()).String()).
			with("to_root", merkle.NodeHash(otherHash, l.root()).String()), "got 7 hashes")
	s.reject("the ledger shrinks", object{"from": l.checkpoint(), "to": l.prefix(7).checkpoint()},
		proof.with("from", 23).with("to", 7).with("proof", []any{}), "not a proof from 7 to 23")
	s.reject("response names another from", request, proof.with("from", 6), "not a proof from 7 to 23")
	s.reject("response names another to", request, proof.with("to", 24), "not a proof from 7 to 23")
	s.reject("to plus 2^64", request, proof.with("to", plus2To64(23)), "invalid response")
	s.reject("checkpoints of two origins", request.with("to", signNote(checkpointText(witnessKey.name, l.size(), l.root()), witnessKey)), proof,
		"the origins differ").trusting(ledgerKey, witnessKey)
	s.reject("checkpoint signed by an unknown key", request.with("to", signNote(l.unsigned(), otherKey)), proof, untrusted)

	request, proof = l.consistency(16)
	s.reject("another root at a power of two", request.with("from", fork(2).prefix(16).checkpoint()), proof, otherRoot)
	request, proof = l.consistency(23)
	s.reject("two roots for one size", request.with("from", fork(2).checkpoint()), proof, "two different roots")
	s.reject("hashes between equal sizes", request, proof.appended("proof", otherHash.String()), "needs none")
	request, proof = l.consistency(0)
	s.reject("hashes from size 0", request, proof.appended("proof", otherHash.String()), "needs none")
	s.reject("size 0 with a root", request.with("from", signNote(checkpointText(origin, 0, otherHash), ledgerKey)), proof, "not the root of the empty tree")
}
