package client

import (
	"encoding/hex"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestAnchorVectors(t *testing.T) {
	var table struct {
		Successors []struct {
			Origin string
			Want   bool
		}
		Leaves []struct {
			Name, Root, Want string
			Size, Seq, From  uint64
			FromRoot         string `json:"from_root"`
			Proof            []string
		}
	}
	readTable(t, "anchors.json", &table)
	for _, v := range table.Successors {
		if sign.IsSuccessor(v.Origin) != v.Want {
			t.Errorf("%s: want %t", v.Origin, v.Want)
		}
	}
	toHash := func(text string) merkle.Hash {
		decoded, err := hex.DecodeString(text)
		testkit.NoError(t, err)
		return merkle.Hash(decoded)
	}
	for _, v := range table.Leaves {
		var proof []merkle.Hash
		for _, text := range v.Proof {
			proof = append(proof, toHash(text))
		}
		leaf, err := leafInConsistency(v.Seq, toHash(v.FromRoot), proof, tlog.Checkpoint{Size: v.Size, Root: toHash(v.Root)})
		isRight := (v.Want == "" && Refused(err)) || (v.Want != "" && err == nil && leaf == toHash(v.Want))
		if !isRight || splitNextTo(v.Seq, v.Size) != v.From {
			t.Errorf("%s: got %v and %v from size %d", v.Name, leaf, err, splitNextTo(v.Seq, v.Size))
		}
	}
}

func TestEveryLeafIsInAConsistencyProof(t *testing.T) {
	leaves := []merkle.Hash{merkle.LeafHash(nil)}
	for size := uint64(2); size <= 70; size++ {
		leaves = append(leaves, merkle.LeafHash([]byte{byte(size)}))
		root, err := merkle.RootAt(size, nodes(leaves))
		testkit.NoError(t, err)
		for seq := range size {
			from := splitNextTo(seq, size)
			fromRoot, err := merkle.RootAt(from, nodes(leaves))
			testkit.NoError(t, err)
			proof, err := merkle.ConsistencyProof(from, size, nodes(leaves))
			testkit.NoError(t, err)
			if leaf, err := leafInConsistency(seq, fromRoot, proof, tlog.Checkpoint{Size: size, Root: root}); err != nil || leaf != leaves[seq] {
				t.Fatalf("entry %d of %d: got %v and %v", seq, size, leaf, err)
			}
		}
	}
}
