package httpapi

// This file is the stranger's reading of "Records", "Trees" and "Checkpoints" in docs/guides/proofs.md.

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math/bits"
	"slices"
	"strings"
)

const (
	strangerOpPut     = 1
	strangerOpSegment = 3
)

type strangerHash = [32]byte

type strangerRecord struct {
	op              byte
	seq, valueLen   uint64
	key             string
	valueHash, leaf strangerHash
}

// strangerParse reads a record from its base64.
func strangerParse(text string) (r strangerRecord) {
	rest := strangerBase64(text)
	r.leaf = sha256.Sum256(append([]byte{0}, rest...))
	take := func(n int) (field []byte) {
		strangerRequire(n <= len(rest), "a record has all its fields")
		field, rest = rest[:n], rest[n:]
		return field
	}
	strangerRequire(take(1)[0] == 1, "a record has version 1")
	r.op = take(1)[0]
	r.seq = binary.BigEndian.Uint64(take(8))
	take(8) // time
	r.key = string(take(int(binary.BigEndian.Uint16(take(2)))))
	take(int(take(1)[0])) // content type
	take(int(take(1)[0])) // principal
	r.valueLen = binary.BigEndian.Uint64(take(8))
	r.valueHash = strangerHash(take(32))
	strangerRequire(strangerOpPut <= r.op && r.op <= strangerOpSegment, "an op is 1, 2 or 3")
	strangerRequire(1 <= len(r.key) && len(r.key) <= 4096, "a key has 1 to 4,096 bytes")
	strangerRequire(len(rest) == 0, "a record has no bytes left over")
	return r
}

func (r strangerRecord) versionOf(key string) bool { return r.op != strangerOpSegment && r.key == key }

func (r strangerRecord) before(key string) bool { return r.op == strangerOpSegment || r.key < key }

// precedes is the order of a segment tree.
func (r strangerRecord) precedes(next strangerRecord) bool {
	if next.op == strangerOpSegment {
		return r.op == strangerOpSegment && r.seq < next.seq
	}
	return r.before(next.key) || r.key == next.key && r.seq > next.seq
}

type strangerTree struct {
	size uint64
	root strangerHash
}

func strangerNode(left, right strangerHash) strangerHash {
	return sha256.Sum256(slices.Concat([]byte{1}, left[:], right[:]))
}

// included requires that leaf stands at index.
func (t strangerTree) included(leaf strangerHash, index uint64, proof []strangerHash) {
	strangerRequire(index < t.size, "an index is within its tree")
	hash, last := leaf, t.size-1
	for _, p := range proof {
		strangerRequire(last > 0, "a proof ends at the root")
		if index%2 == 1 || index == last {
			hash = strangerNode(p, hash)
			for index%2 == 0 && index > 0 {
				index, last = index/2, last/2
			}
		} else {
			hash = strangerNode(hash, p)
		}
		index, last = index/2, last/2
	}
	strangerRequire(last == 0 && hash == t.root, "a proof leads to the root")
}

// run requires that leaves are the tree's leaves from first on.
func (t strangerTree) run(leaves []strangerHash, first uint64, firstProof, lastProof []strangerHash) {
	n := uint64(len(leaves))
	strangerRequire(first < t.size && n <= t.size-first, "a run is within its tree")
	t.included(leaves[0], first, firstProof)
	t.included(leaves[n-1], first+n-1, lastProof)
	var subtree func(lo, width uint64, depth int) strangerHash
	subtree = func(lo, width uint64, depth int) strangerHash {
		switch {
		case lo+width <= first:
			return firstProof[len(firstProof)-depth]
		case lo >= first+n:
			return lastProof[len(lastProof)-depth]
		case width == 1:
			return leaves[lo-first]
		}
		k := uint64(1) << (bits.Len64(width-1) - 1)
		return strangerNode(subtree(lo, k, depth+1), subtree(lo+k, width-k, depth+1))
	}
	strangerRequire(subtree(0, t.size, 0) == t.root, "a run leads to the root")
}

// strangerPublicKey takes a public key apart.
func strangerPublicKey(text string) (origin string, id []byte, key ed25519.PublicKey) {
	parts := strings.SplitN(text, "+", 3)
	strangerRequire(len(parts) == 3, "a public key has three parts")
	raw := strangerBase64(parts[2])
	strangerRequire(len(raw) == 33 && raw[0] == 1, "a public key is an Ed25519 key")
	sum := sha256.Sum256(append([]byte(parts[0]+"\n"), raw...))
	strangerRequire(parts[1] == hex.EncodeToString(sum[:4]), "a public key bears its own id")
	return parts[0], sum[:4], raw[1:]
}

// strangerCheckpoint returns the ledger tree of a note that publicKey has signed.
func strangerCheckpoint(note, publicKey string) strangerTree {
	origin, id, key := strangerPublicKey(publicKey)
	note, ended := strings.CutSuffix(note, "\n")
	lines := strings.Split(note, "\n")
	strangerRequire(ended && len(lines) >= 5 && lines[3] == "", "a checkpoint has three lines, a blank one and signatures")
	strangerRequire(lines[0] == origin, "a checkpoint has the key's origin")
	root := strangerBase64(lines[2])
	strangerRequire(len(root) == 32, "a root has 32 bytes")

	message, signed := []byte(strings.Join(lines[:3], "\n")+"\n"), false
	for _, line := range lines[4:] {
		fields := strings.Split(line, " ")
		strangerRequire(len(fields) == 3 && fields[0] == "\u2014", "a signature line has a dash, a name and a signature")
		if signature, ours := bytes.CutPrefix(strangerBase64(fields[2]), id); ours && fields[1] == origin {
			signed = signed || ed25519.Verify(key, message, signature)
		}
	}
	strangerRequire(signed, "the key has signed the checkpoint")
	return strangerTree{strangerDecimal(lines[1]), strangerHash(root)}
}
