package verify

import (
	"bytes"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// wireRun holds records of one segment and proves their positions in its tree.
type wireRun struct {
	Records []string `json:"records"`
	// In the default form, the records are consecutive.
	First      *uint64  `json:"first"`
	FirstProof wirePath `json:"first_proof"`
	LastProof  wirePath `json:"last_proof"`
	// In the compact form, they may have gaps.
	Ordinals []uint64 `json:"ordinals"`
	Hashes   wirePath `json:"hashes"`
}

// isCompact reports whether the run has a field of the compact form.
func (w *wireRun) isCompact() bool { return w.Ordinals != nil || w.Hashes != nil }

// hasOneForm reports whether the run has all fields of one form, and none of the other.
func (w *wireRun) hasOneForm() bool {
	if w.isCompact() {
		return w.Ordinals != nil && w.Hashes != nil && w.First == nil && w.FirstProof == nil && w.LastProof == nil
	}
	return w.First != nil && w.FirstProof != nil && w.LastProof != nil
}

// verify checks that the run consists of leaves of a segment, in order. It returns their records
// and ordinals, at least one of each.
func (w *wireRun) verify(d *tlog.Descriptor) (records []tlog.Record, ordinals []uint64, err error) {
	if len(w.Records) == 0 || !w.hasOneForm() {
		return nil, nil, invalidProof("document", "a segment field is missing, or belongs to the other form of proof")
	}
	records, leaves := make([]tlog.Record, len(w.Records)), make([]merkle.Hash, len(w.Records))
	for i, text := range w.Records {
		if records[i], leaves[i], err = parseSegmentLeaf(text, d); err != nil {
			return nil, nil, err
		}
		if i > 0 && !inOrder(&records[i-1], &records[i]) {
			return nil, nil, invalidProof("leaf", "entry %d of segment %s is out of order", records[i].Seq, d.ID())
		}
	}
	if ordinals, err = w.verifyLeaves(leaves, d); err != nil {
		return nil, nil, invalidProof("leaf", "segment %s: %w", d.ID(), err)
	}
	return records, ordinals, nil
}

// verifyLeaves checks that leaves are in the segment's tree, and returns their ordinals.
func (w *wireRun) verifyLeaves(leaves []merkle.Hash, d *tlog.Descriptor) ([]uint64, error) {
	if w.isCompact() {
		proof, err := decodeHashes(w.Hashes)
		if err != nil {
			return nil, err
		}
		return w.Ordinals, merkle.VerifyMulti(leaves, w.Ordinals, d.Entries, proof, d.Root)
	}
	first, err := ParseHashes(w.FirstProof)
	if err != nil {
		return nil, err
	}
	last, err := ParseHashes(w.LastProof)
	if err != nil {
		return nil, err
	}
	ordinals := make([]uint64, len(leaves))
	for i := range ordinals {
		ordinals[i] = *w.First + uint64(i)
	}
	return ordinals, merkle.VerifyRun(leaves, *w.First, d.Entries, first, last, d.Root)
}

// inOrder reports whether a may precede b in a segment.
func inOrder(a, b *tlog.Record) bool {
	if a.Op == tlog.OpSegment || b.Op == tlog.OpSegment {
		return a.Op == tlog.OpSegment && (b.Op != tlog.OpSegment || a.Seq < b.Seq)
	}
	c := bytes.Compare(a.Key, b.Key)
	return c < 0 || (c == 0 && a.Seq > b.Seq)
}
