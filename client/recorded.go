package client

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Absence proofs are built on segments. A segment holds all entries of a seq range, sorted by key,
// in its own Merkle tree. A ledger entry records the root of that tree, so a signature on the
// ledger also covers the segment.

// wireRecorded is the part of a proof that identifies a segment: the entry that records it, and
// that entry's value.
type wireRecorded struct {
	Entry *struct {
		Record *string    `json:"record"`
		Index  *uint64    `json:"index"`
		Proof  []wireHash `json:"proof"`
	} `json:"entry"`
	Value *string `json:"value"`
}

// A segmentChain verifies the segments of a proof in order, from newest to oldest.
type segmentChain struct {
	checkpoint tlog.Checkpoint
	note       string
	next       uint64 // the next segment must end just before this seq
	recorded   time.Time
}

// openSegments parses and verifies the checkpoint of a proof that covers asOf entries.
func openSegments(note *string, asOf *uint64, verifiers []string) (*segmentChain, error) {
	if note == nil || asOf == nil {
		return nil, invalidProof("document", "checkpoint or as_of is missing")
	}
	c, _, err := tlog.ParseCheckpoint(*note)
	if err != nil {
		return nil, invalidProof("checkpoint", "%w", err)
	}
	if len(verifiers) > 0 {
		if err := openSigned(*note, c, verifiers); err != nil {
			return nil, err
		}
	}
	if *asOf > c.Size {
		return nil, invalidProof("checkpoint", "checkpoint has %d entries, but the proof is as of %d", c.Size, *asOf)
	}
	return &segmentChain{checkpoint: c, note: *note, next: *asOf}, nil
}

// verifyNext checks that the ledger has recorded the segment, and that the segment ends just before
// s.next. Segments are verified from newest to oldest.
func (s *segmentChain) verifyNext(w *wireRecorded) (d tlog.Descriptor, err error) {
	if w.Entry == nil || w.Entry.Record == nil || w.Entry.Index == nil || w.Entry.Proof == nil || w.Value == nil {
		return d, invalidProof("document", "a segment field is missing")
	}
	record, err := decodeRecord(*w.Entry.Record)
	if err != nil {
		return d, invalidProof("segment", "record: %w", err)
	}
	r, err := tlog.ParseRecord(record)
	if err != nil {
		return d, invalidProof("segment", "%w", err)
	}
	value, err := decodeBase64(*w.Value)
	if err != nil {
		return d, invalidProof("segment", "value: %w", err)
	}
	if d, err = tlog.ParseDescriptor(value); err != nil {
		return d, invalidProof("segment", "%w", err)
	}
	switch {
	case r.Op != tlog.OpSegment:
		return d, invalidProof("segment", "entry %d is not a segment record", r.Seq)
	case r.Seq != *w.Entry.Index:
		return d, invalidProof("segment", "record has seq %d, but the response names %d", r.Seq, *w.Entry.Index)
	case merkle.Hash(sha256.Sum256(value)) != r.ValueHash || string(r.Key) != d.ID():
		return d, invalidProof("segment", "entry %d records a different segment", r.Seq)
	case s.next == 0 || d.LastSeq != s.next-1 || r.Seq <= d.LastSeq:
		return d, invalidProof("segment", "got %s, recorded by entry %d, want a segment that ends before entry %d", d.ID(), r.Seq, s.next)
	}
	proof, err := parseHashes(w.Entry.Proof)
	if err != nil {
		return d, invalidProof("segment", "%w", err)
	}
	if err := merkle.VerifyInclusion(merkle.LeafHash(record), r.Seq, s.checkpoint.Size, proof, s.checkpoint.Root); err != nil {
		return d, invalidProof("segment", "%s: %w", d.ID(), err)
	}
	if s.recorded.IsZero() {
		s.recorded = time.UnixMicro(r.Time).UTC()
	}
	s.next = d.FirstSeq
	return d, nil
}

// parseSegmentLeaf parses a record of a segment, and checks that its seq is in the segment's range.
func parseSegmentLeaf(text string, d *tlog.Descriptor) (r tlog.Record, leaf merkle.Hash, err error) {
	record, err := decodeRecord(text)
	if err != nil {
		return r, leaf, invalidProof("leaf", "%w", err)
	}
	if r, err = tlog.ParseRecord(record); err != nil {
		return r, leaf, invalidProof("leaf", "%w", err)
	}
	if r.Seq < d.FirstSeq || r.Seq > d.LastSeq {
		return r, leaf, invalidProof("leaf", "entry %d is not in segment %s", r.Seq, d.ID())
	}
	return r, merkle.LeafHash(record), nil
}

func parseHashes(texts []wireHash) ([]merkle.Hash, error) {
	if len(texts) > maxProofHashes {
		return nil, fmt.Errorf("proof has %d hashes, want at most %d", len(texts), maxProofHashes)
	}
	return decodeHashes(texts)
}

func decodeHashes(texts []wireHash) ([]merkle.Hash, error) {
	hashes := make([]merkle.Hash, len(texts))
	for i, w := range texts {
		var err error
		if hashes[i], err = w.toHash(); err != nil {
			return nil, err
		}
	}
	return hashes, nil
}
