package verify

import (
	"encoding/json"

	"github.com/scribe-ledger/scribe/merkle"
)

// A Proof is a parsed but unverified response from /verify/<key>. It omits the server's own
// verification result.
type Proof struct {
	Key       string
	Seq       uint64
	Record    []byte // canonical record
	LeafHash  merkle.Hash
	ValueHash merkle.Hash
	Ledger    LedgerProof
	Segment   *SegmentProof // nil until the entry is in a sealed segment
}

// A LedgerProof is the inclusion proof of a leaf in the ledger tree.
type LedgerProof struct {
	Index      uint64
	TreeSize   uint64
	Root       merkle.Hash
	Proof      []merkle.Hash // leaf to root, RFC 6962 §2.1.1
	Checkpoint string        // note text
}

// A SegmentProof is the inclusion proof of a leaf in its segment's tree.
type SegmentProof struct {
	ID      string
	Ordinal uint64
	Entries uint64
	Root    merkle.Hash
	Proof   []merkle.Hash
}

type wireProof struct {
	Key       *string  `json:"key"`
	KeyB64    *string  `json:"key_b64"`
	Seq       *uint64  `json:"seq"`
	Record    *string  `json:"record"`
	LeafHash  WireHash `json:"leaf_hash"`
	ValueHash WireHash `json:"value_sha256"`
	Ledger    *struct {
		Index      *uint64    `json:"index"`
		TreeSize   *uint64    `json:"tree_size"`
		Root       WireHash   `json:"root"`
		Proof      []WireHash `json:"proof"`
		Checkpoint *string    `json:"checkpoint"`
	} `json:"ledger"`
	Segment *struct {
		ID      *string    `json:"id"`
		Ordinal *uint64    `json:"ordinal"`
		Entries *uint64    `json:"entries"`
		Root    WireHash   `json:"root"`
		Proof   []WireHash `json:"proof"`
	} `json:"segment"`
}

// ParseProof parses a proof document. It ignores unknown fields but is otherwise strict: every
// known field must be present, hex must be lower case, base64 must be canonical, and sizes must be
// within those of a real proof. The key is in either key or key_b64, and segment may be null or
// absent. Errors are of type *ProofError.
// See "JSON" and "Inclusion" in docs/reference/format/verifier.md.
func ParseProof(data []byte) (*Proof, error) {
	if len(data) > MaxProofBytes {
		return nil, invalidProof("document", "document has %d bytes, want at most %d", len(data), MaxProofBytes)
	}
	var w wireProof
	if err := json.Unmarshal(data, &w); err != nil {
		return nil, invalidProof("document", "invalid JSON: %w", err)
	}

	// A missing index would be read as 0 and a missing path as empty. Both are valid in the proof
	// of a ledger's only entry, so no later check would notice.
	key, hasKey, err := JoinBytes(w.Key, w.KeyB64)
	if err != nil {
		return nil, invalidProof("document", "key: %w", err)
	}
	hasEntry := hasKey && w.Seq != nil && w.Record != nil
	hasLedger := w.Ledger != nil &&
		w.Ledger.Index != nil && w.Ledger.TreeSize != nil && w.Ledger.Proof != nil && w.Ledger.Checkpoint != nil
	if !hasEntry || !hasLedger {
		return nil, invalidProof("document", "a required field is missing: key, seq, record or a field of the ledger object")
	}

	// Only the encodings are checked here. Proof.Check compares the fields with one another.
	p := &Proof{Key: key, Seq: *w.Seq}
	if p.Record, err = decodeRecord(*w.Record); err != nil {
		return nil, invalidProof("document", "record: %w", err)
	}
	if p.LeafHash, err = w.LeafHash.Decode(); err != nil {
		return nil, invalidProof("document", "leaf_hash: %w", err)
	}
	if p.ValueHash, err = w.ValueHash.Decode(); err != nil {
		return nil, invalidProof("document", "value_sha256: %w", err)
	}
	p.Ledger = LedgerProof{Index: *w.Ledger.Index, TreeSize: *w.Ledger.TreeSize, Checkpoint: *w.Ledger.Checkpoint}
	if p.Ledger.Root, p.Ledger.Proof, err = parsePath(w.Ledger.Root, w.Ledger.Proof); err != nil {
		return nil, invalidProof("document", "ledger: %w", err)
	}

	// An entry has no segment until it is sealed.
	if w.Segment == nil {
		return p, nil
	}
	s := w.Segment
	if s.ID == nil || s.Ordinal == nil || s.Entries == nil || s.Proof == nil {
		return nil, invalidProof("document", "a segment field is missing")
	}
	p.Segment = &SegmentProof{ID: *s.ID, Ordinal: *s.Ordinal, Entries: *s.Entries}
	if p.Segment.Root, p.Segment.Proof, err = parsePath(s.Root, s.Proof); err != nil {
		return nil, invalidProof("document", "segment: %w", err)
	}
	return p, nil
}
