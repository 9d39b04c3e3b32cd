package verify

import (
	"crypto/sha256"
	"errors"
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
	Entry *wireIncluded `json:"entry"`
	Value *string       `json:"value"`
}

// wireIncluded is a record with its inclusion proof in the ledger tree.
type wireIncluded struct {
	Record *string  `json:"record"`
	Index  *uint64  `json:"index"`
	Proof  wirePath `json:"proof"`
}

// verify checks that the record is included in a checkpoint, and returns it.
func (w *wireIncluded) verify(c *tlog.Checkpoint) (r tlog.Record, err error) {
	if w.Record == nil || w.Index == nil || w.Proof == nil {
		return r, errors.New("a field is missing")
	}
	record, err := decodeRecord(*w.Record)
	if err != nil {
		return r, fmt.Errorf("record: %w", err)
	}
	if r, err = tlog.ParseRecord(record); err != nil {
		return r, err
	}
	if r.Seq != *w.Index {
		return r, fmt.Errorf("record has seq %d, but the response names %d", r.Seq, *w.Index)
	}
	proof, err := ParseHashes(w.Proof)
	if err != nil {
		return r, err
	}
	return r, merkle.VerifyInclusion(merkle.LeafHash(record), r.Seq, c.Size, proof, c.Root)
}

// A segmentChain verifies the segments of a proof in order, from newest to oldest.
type segmentChain struct {
	checkpoint tlog.Checkpoint
	note       string
	next       uint64 // the next segment must end just before this seq
	recorded   time.Time
	entries    []tlog.Record // that record the segments so far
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
		if err := CheckSignature(*note, c, verifiers); err != nil {
			return nil, err
		}
	}
	if *asOf > c.Size {
		return nil, invalidProof("checkpoint", "checkpoint has %d entries, but the proof is as of %d", c.Size, *asOf)
	}
	return &segmentChain{checkpoint: c, note: *note, next: *asOf}, nil
}

// verifyNext checks that the ledger has recorded the segment, and that the segment ends just before
// s.next. Segments are verified from newest to oldest. The numbered rules are those of "The segment
// chain" in docs/reference/format/verifier.md.
func (s *segmentChain) verifyNext(w *wireRecorded) (d tlog.Descriptor, err error) {
	if w.Entry == nil || w.Value == nil {
		return d, invalidProof("document", "a segment field is missing")
	}
	r, err := w.Entry.verify(&s.checkpoint)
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
		// Rule 1: any client can put a value that looks like a descriptor, with a root of its
		// choice.
		return d, invalidProof("segment", "entry %d is not a segment record", r.Seq)
	case merkle.Hash(sha256.Sum256(value)) != r.ValueHash || string(r.Key) != d.ID():
		// Rules 1 and 2: only the record is in the ledger tree, so it must commit to this
		// descriptor.
		return d, invalidProof("segment", "entry %d records a different segment", r.Seq)
	case s.next == 0 || d.LastSeq != s.next-1 || r.Seq <= d.LastSeq:
		// Rules 4 and 5: a gap between two segments could hide a newer version, and a segment is
		// recorded only after its last entry.
		return d, invalidProof("segment", "got %s, recorded by entry %d, want a segment that ends before entry %d", d.ID(), r.Seq, s.next)
	}
	if s.recorded.IsZero() {
		s.recorded = time.UnixMicro(r.Time).UTC()
	}
	s.next, s.entries = d.FirstSeq, append(s.entries, r)
	return d, nil
}

// verifyCompact verifies the next segment and its leaves, which must be in the compact form.
func (s *segmentChain) verifyCompact(w *wireSegment) (d tlog.Descriptor, records []tlog.Record, ordinals []uint64, err error) {
	if d, err = s.verifyNext(&w.wireRecorded); err != nil {
		return d, nil, nil, err
	}
	if !w.isCompact() {
		return d, nil, nil, invalidProof("document", "a field of the compact form is missing from segment %s", d.ID())
	}
	records, ordinals, err = w.verify(&d)
	return d, records, ordinals, err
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
