package httpapi

// This file implements the "Records", "Trees" and "Checkpoints" sections of docs/reference/format/verifier.md
// for the reference verifier.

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
	refOpPut     = 1
	refOpSegment = 3
)

type refHash = [32]byte

type refRecord struct {
	op              byte
	seq, valueLen   uint64
	key             string
	valueHash, leaf refHash
}

// refParse parses a base64-encoded record.
func refParse(text string) (r refRecord) {
	rest := refBase64(text)
	r.leaf = sha256.Sum256(append([]byte{0}, rest...))
	take := func(n int) (field []byte) {
		refRequire(n <= len(rest), "a record has all its fields")
		field, rest = rest[:n], rest[n:]
		return field
	}
	refRequire(take(1)[0] == 1, "a record has version 1")
	r.op = take(1)[0]
	r.seq = binary.BigEndian.Uint64(take(8))
	take(8) // time
	r.key = string(take(int(binary.BigEndian.Uint16(take(2)))))
	take(int(take(1)[0])) // content type
	take(int(take(1)[0])) // principal
	r.valueLen = binary.BigEndian.Uint64(take(8))
	r.valueHash = refHash(take(32))
	refRequire(refOpPut <= r.op && r.op <= refOpSegment, "an op is 1, 2 or 3")
	refRequire(1 <= len(r.key) && len(r.key) <= 4096, "a key has 1 to 4,096 bytes")
	refRequire(len(rest) == 0, "a record has no bytes left over")
	return r
}

func (r refRecord) versionOf(key string) bool { return r.op != refOpSegment && r.key == key }

func (r refRecord) before(key string) bool { return r.op == refOpSegment || r.key < key }

// precedes reports whether r sorts before next in a segment tree.
func (r refRecord) precedes(next refRecord) bool {
	if next.op == refOpSegment {
		return r.op == refOpSegment && r.seq < next.seq
	}
	return r.before(next.key) || r.key == next.key && r.seq > next.seq
}

type refTree struct {
	size uint64
	root refHash
}

func refNode(left, right refHash) refHash {
	return sha256.Sum256(slices.Concat([]byte{1}, left[:], right[:]))
}

// requireIncluded requires that leaf is at index.
func (t refTree) requireIncluded(leaf refHash, index uint64, proof []refHash) {
	refRequire(index < t.size, "an index is within its tree")
	hash, last := leaf, t.size-1
	for _, p := range proof {
		refRequire(last > 0, "a proof ends at the root")
		if index%2 == 1 || index == last {
			hash = refNode(p, hash)
			for index%2 == 0 && index > 0 {
				index, last = index/2, last/2
			}
		} else {
			hash = refNode(hash, p)
		}
		index, last = index/2, last/2
	}
	refRequire(last == 0 && hash == t.root, "a proof leads to the root")
}

// requireRun requires that leaves are the tree's consecutive leaves starting at first.
func (t refTree) requireRun(leaves []refHash, first uint64, firstProof, lastProof []refHash) {
	n := uint64(len(leaves))
	refRequire(first < t.size && n <= t.size-first, "a run is within its tree")
	t.requireIncluded(leaves[0], first, firstProof)
	t.requireIncluded(leaves[n-1], first+n-1, lastProof)
	var subtree func(lo, width uint64, depth int) refHash
	subtree = func(lo, width uint64, depth int) refHash {
		switch {
		case lo+width <= first:
			return firstProof[len(firstProof)-depth]
		case lo >= first+n:
			return lastProof[len(lastProof)-depth]
		case width == 1:
			return leaves[lo-first]
		}
		k := uint64(1) << (bits.Len64(width-1) - 1)
		return refNode(subtree(lo, k, depth+1), subtree(lo+k, width-k, depth+1))
	}
	refRequire(subtree(0, t.size, 0) == t.root, "a run leads to the root")
}

// requireMulti requires that leaves are the tree's leaves at ordinals.
func (t refTree) requireMulti(leaves []refHash, ordinals []uint64, hashes []refHash) {
	refRequire(len(ordinals) == len(leaves), "each record has an ordinal")
	for i, ordinal := range ordinals {
		refRequire(ordinal < t.size && (i == 0 || ordinals[i-1] < ordinal), "ordinals ascend within their tree")
	}
	var subtree func(lo, width uint64) refHash
	subtree = func(lo, width uint64) (hash refHash) {
		switch i := slices.IndexFunc(ordinals, func(o uint64) bool { return lo <= o && o < lo+width }); {
		case i < 0:
			refRequire(len(hashes) > 0, "no hash is missing")
			hash, hashes = hashes[0], hashes[1:]
			return hash
		case width == 1:
			return leaves[i]
		}
		k := uint64(1) << (bits.Len64(width-1) - 1)
		return refNode(subtree(lo, k), subtree(lo+k, width-k))
	}
	root := subtree(0, t.size)
	refRequire(root == t.root && len(hashes) == 0, "the leaves and all hashes lead to the root")
}

// refPublicKey parses a public key.
func refPublicKey(text string) (origin string, id []byte, key ed25519.PublicKey) {
	parts := strings.SplitN(text, "+", 3)
	refRequire(len(parts) == 3, "a public key has three parts")
	raw := refBase64(parts[2])
	refRequire(len(raw) == 33 && raw[0] == 1, "a public key is an Ed25519 key")
	sum := sha256.Sum256(append([]byte(parts[0]+"\n"), raw...))
	refRequire(parts[1] == hex.EncodeToString(sum[:4]), "a public key has the matching id")
	return parts[0], sum[:4], raw[1:]
}

// refCheckpoint returns the ledger tree from a note that is signed by publicKey.
func refCheckpoint(note, publicKey string) refTree {
	origin, id, key := refPublicKey(publicKey)
	note, ended := strings.CutSuffix(note, "\n")
	lines := strings.Split(note, "\n")
	refRequire(ended && len(lines) >= 5 && lines[3] == "", "a checkpoint has three lines, a blank one and signatures")
	refRequire(lines[0] == origin, "a checkpoint has the key's origin")
	root := refBase64(lines[2])
	refRequire(len(root) == 32, "a root has 32 bytes")

	message, signed := []byte(strings.Join(lines[:3], "\n")+"\n"), false
	for _, line := range lines[4:] {
		fields := strings.Split(line, " ")
		refRequire(len(fields) == 3 && fields[0] == "\u2014", "a signature line has a dash, a name and a signature")
		if signature, ours := bytes.CutPrefix(refBase64(fields[2]), id); ours && fields[1] == origin {
			signed = signed || ed25519.Verify(key, message, signature)
		}
	}
	refRequire(signed, "the key has signed the checkpoint")
	return refTree{refDecimal(lines[1]), refHash(root)}
}
