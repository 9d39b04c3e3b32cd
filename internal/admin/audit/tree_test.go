package audit

import (
	"bytes"
	"context"
	"encoding/binary"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// leafTree is a Tree over leaves in memory.
type leafTree []merkle.Hash

func (l leafTree) node(level uint, index uint64) (merkle.Hash, error) {
	return merkle.RootOf(l[index<<level : (index+1)<<level]), nil
}

func (l leafTree) Consistency(_ context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	proof, err := merkle.ConsistencyProof(from, to, l.node)
	return merkle.RootOf(l[:from]), proof, err
}

func testLeaves(n int) leafTree {
	out := make(leafTree, n)
	for i := range out {
		out[i] = merkle.LeafHash(binary.BigEndian.AppendUint64(nil, uint64(i)))
	}
	return out
}

// The frontier extracted from a proof must equal the one built by appending, for all pairs of
// sizes.
func TestFrontierOfProof(t *testing.T) {
	leaves := testLeaves(70)
	for to := 2; to <= len(leaves); to++ {
		p := treeCursor{tree: leaves, to: tlog.Checkpoint{Size: uint64(to), Root: merkle.RootOf(leaves[:to])}}
		var f tlog.Frontier
		for from := 1; from < to; from++ {
			f.Append(leaves[from-1])
			if err := p.jumpTo(t.Context(), uint64(from)); err != nil || !bytes.Equal(p.frontier.Marshal(), f.Marshal()) {
				t.Fatalf("from %d to %d: %v", from, to, err)
			}
		}
	}
}
