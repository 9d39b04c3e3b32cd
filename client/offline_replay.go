package client

import (
	"context"
	"crypto/sha256"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Replay is the result of [Client.ReplayRoot].
type Replay struct {
	Size uint64 // entries read
	Root merkle.Hash
}

// ReplayRoot reads the ledger's first size entries, or all entries if size is 0. It hashes every
// value, record and leaf locally and returns the root of the resulting tree, for comparison with a
// checkpoint of that size. If progress is not nil, it is called after each entry. It receives the
// entry as stored; see EntriesOptions.Stored.
//
// If an entry's leaf_hash does not match its record, the server has returned an entry that it did
// not commit to, and ReplayRoot returns a *ProofError.
func (c *Client) ReplayRoot(ctx context.Context, size uint64, progress func(*Entry)) (Replay, error) {
	var tree tlog.Frontier
	for e, err := range c.Entries(ctx, EntriesOptions{Limit: size, Stored: true}) {
		if err != nil {
			return Replay{}, err
		}
		leaf, err := e.computeLeaf()
		if err != nil {
			return Replay{}, invalidProof(fmt.Sprintf("entry %d", e.Seq), "%w", err)
		}
		tree.Append(leaf)
		if progress != nil {
			progress(e)
		}
	}
	if size != 0 && tree.Size() != size {
		return Replay{}, invalidProof("ledger", "ledger has %d entries, want %d", tree.Size(), size)
	}
	return Replay{Size: tree.Size(), Root: tree.Root()}, nil
}

// computeLeaf recomputes the entry's leaf hash from its value and metadata.
func (e *Entry) computeLeaf() (merkle.Hash, error) {
	if uint64(len(e.Value)) != e.Size {
		return merkle.Hash{}, fmt.Errorf("value has %d bytes, want %d", len(e.Value), e.Size)
	}
	r := tlog.Record{Seq: e.Seq, Time: e.Time.UnixMicro(), Key: []byte(e.Key), ContentType: e.ContentType,
		Principal: e.Principal, ValueSize: e.Size, ValueHash: sha256.Sum256(e.Value)}
	switch e.Op {
	case OpPut:
		r.Op = tlog.OpPut
	case OpDelete:
		r.Op = tlog.OpDelete
	case OpSegment:
		r.Op = tlog.OpSegment
	}
	record, err := tlog.AppendRecord(nil, &r)
	if err != nil {
		return merkle.Hash{}, err
	}
	leaf := merkle.LeafHash(record)
	if leaf != e.LeafHash {
		return merkle.Hash{}, fmt.Errorf("record has leaf hash %s, but the server reports %s", leaf, e.LeafHash)
	}
	return leaf, nil
}
