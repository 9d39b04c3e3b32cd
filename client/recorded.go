package client

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Proofs of absence stand on the segments of a ledger: each has all entries of a range of seqs, sorted by key, in a tree of its own. The
// ledger has an entry with the root of that tree, so whoever has signed the ledger has signed the segment, too.

// wireRecorded is what all proofs say of a segment: the entry that records it, and the value of this entry.
type wireRecorded struct {
	Entry *struct {
		Record *string    `json:"record"`
		Index  *uint64    `json:"index"`
		Proof  []wireHash `json:"proof"`
	} `json:"entry"`
	Value *string `json:"value"`
}

// entryShape is the shape of wireRecorded.Entry.
func entryShape() shape { return shape{"record": nil, "index": nil, "proof": nil} }

// segments checks one segment of a proof after another, from the newest down.
type segments struct {
	checkpoint tlog.Checkpoint
	note       string
	next       uint64 // the segment that comes next ends before this entry
	recorded   time.Time
}

// openSegments begins with the checkpoint of a proof as of so many entries.
func openSegments(note *string, asOf *uint64, verifiers []string) (*segments, error) {
	if note == nil || asOf == nil {
		return nil, refuse("document", "checkpoint or as_of is missing")
	}
	c, _, err := tlog.ParseCheckpoint(*note)
	if err != nil {
		return nil, refuse("checkpoint", "%w", err)
	}
	if len(verifiers) > 0 {
		if err := openSigned(*note, c, verifiers); err != nil {
			return nil, err
		}
	}
	if *asOf > c.Size {
		return nil, refuse("checkpoint", "it is of %d entries, the proof as of %d", c.Size, *asOf)
	}
	return &segments{checkpoint: c, note: *note, next: *asOf}, nil
}

// take checks that the ledger has recorded a segment that ends where the one before began.
func (s *segments) take(w *wireRecorded) (d tlog.Descriptor, err error) {
	if w.Entry == nil || w.Entry.Record == nil || w.Entry.Index == nil || w.Entry.Proof == nil || w.Value == nil {
		return d, refuse("document", "a member of a segment is missing")
	}
	record, err := decodeRecord(*w.Entry.Record)
	if err != nil {
		return d, refuse("segment", "its record: %w", err)
	}
	r, err := tlog.ParseRecord(record)
	if err != nil {
		return d, refuse("segment", "%w", err)
	}
	value, err := decodeBase64(*w.Value)
	if err != nil {
		return d, refuse("segment", "its value: %w", err)
	}
	if d, err = tlog.ParseDescriptor(value); err != nil {
		return d, refuse("segment", "%w", err)
	}
	switch {
	case r.Op != tlog.OpSegment:
		return d, refuse("segment", "entry %d records none", r.Seq)
	case r.Seq != *w.Entry.Index:
		return d, refuse("segment", "its record is entry %d, the answer says %d", r.Seq, *w.Entry.Index)
	case merkle.Hash(sha256.Sum256(value)) != r.ValueHash || string(r.Key) != d.ID():
		return d, refuse("segment", "entry %d records another one", r.Seq)
	case s.next == 0 || d.LastSeq != s.next-1 || r.Seq <= d.LastSeq:
		return d, refuse("segment", "%s, recorded by entry %d, stands where one up to entry %d should end", d.ID(), r.Seq, s.next)
	}
	proof, err := parseHashes(w.Entry.Proof)
	if err != nil {
		return d, refuse("segment", "%w", err)
	}
	if err := merkle.VerifyInclusion(merkle.LeafHash(record), r.Seq, s.checkpoint.Size, proof, s.checkpoint.Root); err != nil {
		return d, refuse("segment", "%s: %w", d.ID(), err)
	}
	if s.recorded.IsZero() {
		s.recorded = time.UnixMicro(r.Time).UTC()
	}
	s.next = d.FirstSeq
	return d, nil
}

// parseMember reads a record of a segment, and checks that the segment can have it.
func parseMember(text string, d *tlog.Descriptor) (r tlog.Record, leaf merkle.Hash, err error) {
	record, err := decodeRecord(text)
	if err != nil {
		return r, leaf, refuse("leaf", "%w", err)
	}
	if r, err = tlog.ParseRecord(record); err != nil {
		return r, leaf, refuse("leaf", "%w", err)
	}
	if r.Seq < d.FirstSeq || r.Seq > d.LastSeq {
		return r, leaf, refuse("leaf", "entry %d is not of segment %s", r.Seq, d.ID())
	}
	return r, merkle.LeafHash(record), nil
}

func parseHashes(texts []wireHash) ([]merkle.Hash, error) {
	if len(texts) > maxProofHashes {
		return nil, fmt.Errorf("a proof of %d hashes, want at most %d", len(texts), maxProofHashes)
	}
	hashes := make([]merkle.Hash, len(texts))
	for i, w := range texts {
		var err error
		if hashes[i], err = w.hash(); err != nil {
			return nil, err
		}
	}
	return hashes, nil
}
