package trust

import (
	"encoding/binary"
	"math/bits"
	"os"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// SharedHashes is the file of tree hashes beside a state file. See "Shared hashes" in
// docs/reference/format/trust.md.
//
// A response links its checkpoint only to the pin of its request, but another process has usually
// stored another pin by then. The proofs of all processes together tend to have the hashes that link
// those two, which saves a request. The hashes are only hints. A path is used only if it leads to the
// roots of both checkpoints, so a missing or forged file costs a request and nothing else. The file is
// therefore neither locked nor synced, and its errors are ignored. It is safe for concurrent use.
type SharedHashes struct {
	StateFile string
}

const (
	nodeBytes        = 16 + merkle.HashSize
	recentNodesBytes = 2048 * nodeBytes
	maxHashFileBytes = 1 << 20
)

// A subtree is a node of the ledger's tree, named by its first leaf and its number of leaves.
type subtree struct{ low, width uint64 }

// children returns the two halves of a subtree that has several leaves.
func (s subtree) children() (left, right subtree) {
	k := uint64(1) << (bits.Len64(s.width-1) - 1)
	return subtree{s.low, k}, subtree{s.low + k, s.width - k}
}

func (h SharedHashes) open(flag int) (*os.File, error) {
	target, err := userfile.ResolveState(h.StateFile)
	if err != nil {
		return nil, err
	}
	return target.OpenSibling(".hashes", flag)
}

// Publish appends the hashes of a multi-proof of records in a tree of the given size. The proof need
// not be verified.
func (h SharedHashes) Publish(size uint64, records [][]byte, proof []merkle.Hash) {
	var seqs []uint64
	var leaves []byte
	for _, encoded := range records {
		r, err := tlog.ParseRecord(encoded)
		if err != nil {
			return
		}
		seqs = append(seqs, r.Seq)
		leaves = appendNode(leaves, subtree{r.Seq, 1}, merkle.LeafHash(encoded))
	}
	gaps := appendGaps(nil, subtree{0, size}, seqs)
	if len(seqs) == 0 || len(gaps) != len(proof) {
		return
	}
	var nodes []byte
	for i, gap := range gaps {
		nodes = appendNode(nodes, gap, proof[i])
	}
	nodes = append(nodes, leaves...)
	h.appendToFile(nodes[max(0, len(nodes)-recentNodesBytes):])
}

// FindPath returns a valid consistency proof between two checkpoints, given in either order. It
// reports whether the recent hashes have one.
func (h SharedHashes) FindPath(a, b tlog.Checkpoint) ([]merkle.Hash, bool) {
	if a.Size > b.Size {
		a, b = b, a
	}
	if a.Size == 0 || a.Size == b.Size {
		return nil, false
	}
	known := h.readRecent()
	var path []merkle.Hash
	for _, s := range listConsistencySubtrees(a.Size, b.Size) {
		hash, isCovered := computeHash(known, s)
		if !isCovered {
			return nil, false
		}
		path = append(path, hash)
	}
	return path, merkle.VerifyConsistency(a.Size, b.Size, a.Root, b.Root, path) == nil
}

func (h SharedHashes) appendToFile(nodes []byte) {
	f, err := h.open(os.O_WRONLY | os.O_CREATE | os.O_APPEND)
	if err != nil {
		return
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return
	}
	isTorn := info.Size()%nodeBytes != 0
	if isTorn || info.Size() > maxHashFileBytes {
		err = h.truncate()
	}
	if err == nil {
		_, _ = f.Write(nodes)
	}
}

// truncate empties the file. Windows cannot do that through a handle that only appends.
func (h SharedHashes) truncate() error {
	f, err := h.open(os.O_WRONLY | os.O_TRUNC)
	if err != nil {
		return err
	}
	return f.Close()
}

func (h SharedHashes) readRecent() map[subtree]merkle.Hash {
	f, err := h.open(os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	end := info.Size() - info.Size()%nodeBytes
	nodes := make([]byte, min(end, recentNodesBytes))
	// Another process may have truncated the file, so a short read is expected.
	n, _ := f.ReadAt(nodes, end-int64(len(nodes)))
	known := make(map[subtree]merkle.Hash, n/nodeBytes)
	for node := range slices.Chunk(nodes[:n-n%nodeBytes], nodeBytes) {
		s := subtree{binary.BigEndian.Uint64(node), binary.BigEndian.Uint64(node[8:])}
		known[s] = merkle.Hash(node[16:])
	}
	return known
}

func appendNode(b []byte, s subtree, hash merkle.Hash) []byte {
	b = binary.BigEndian.AppendUint64(b, s.low)
	b = binary.BigEndian.AppendUint64(b, s.width)
	return append(b, hash[:]...)
}

// computeHash returns the hash of a subtree, and reports whether known covers all of its leaves.
func computeHash(known map[subtree]merkle.Hash, s subtree) (merkle.Hash, bool) {
	hash, isKnown := known[s]
	if isKnown || s.width == 1 {
		return hash, isKnown
	}
	left, right := s.children()
	leftHash, isCovered := computeHash(known, left)
	if !isCovered {
		return merkle.Hash{}, false
	}
	rightHash, isCovered := computeHash(known, right)
	return merkle.NodeHash(leftHash, rightHash), isCovered
}

// appendGaps appends the subtrees of s whose hashes a multi-proof of the leaves seqs has, in its order.
func appendGaps(gaps []subtree, s subtree, seqs []uint64) []subtree {
	if len(seqs) == 0 {
		return append(gaps, s)
	}
	if s.width <= 1 {
		return gaps
	}
	left, right := s.children()
	i, _ := slices.BinarySearch(seqs, right.low)
	gaps = appendGaps(gaps, left, seqs[:i])
	return appendGaps(gaps, right, seqs[i:])
}

// listConsistencySubtrees returns the subtrees whose hashes a consistency proof has, in its order
// (RFC 6962 §2.1.2). It requires 0 < from < to.
func listConsistencySubtrees(from, to uint64) []subtree {
	var path []subtree
	s := subtree{0, to}
	for s.low+s.width != from {
		left, right := s.children()
		if from <= right.low {
			path = append(path, right)
			s = left
		} else {
			path = append(path, left)
			s = right
		}
	}
	if s.low > 0 { // Otherwise s is the earlier tree, whose root the verifier has.
		path = append(path, s)
	}
	slices.Reverse(path)
	return path
}
