package client

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Limits of a proof document. The longest record is under 5 KiB, and a path has one hash per level.
const (
	maxProofBytes  = 512 << 10
	maxProofHashes = 64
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
	LeafHash  wireHash `json:"leaf_hash"`
	ValueHash wireHash `json:"value_sha256"`
	Ledger    *struct {
		Index      *uint64    `json:"index"`
		TreeSize   *uint64    `json:"tree_size"`
		Root       wireHash   `json:"root"`
		Proof      []wireHash `json:"proof"`
		Checkpoint *string    `json:"checkpoint"`
	} `json:"ledger"`
	Segment *struct {
		ID      *string    `json:"id"`
		Ordinal *uint64    `json:"ordinal"`
		Entries *uint64    `json:"entries"`
		Root    wireHash   `json:"root"`
		Proof   []wireHash `json:"proof"`
	} `json:"segment"`
}

// A wireHash is 64 lower-case hex digits, or empty if the field is missing.
type wireHash string

func (w wireHash) toHash() (h merkle.Hash, err error) {
	// Decoding accepts upper case, and encoding the result again is the cheapest way to detect it.
	var text [2 * merkle.HashSize]byte
	if copy(text[:], w) == len(text) {
		if _, err := hex.Decode(h[:], text[:]); err == nil && string(hex.AppendEncode(text[:0], h[:])) == string(w) {
			return h, nil
		}
	}
	return h, fmt.Errorf("expected a hash of %d lower-case hex digits, got %.80q", len(text), string(w))
}

// ParseProof parses a proof document. It ignores unknown fields but is otherwise strict: every
// known field must be present (segment may be null), hex must be lower case, base64 must be
// canonical, and sizes must be within those of a real proof. Errors are of type *ProofError.
func ParseProof(data []byte) (*Proof, error) {
	if len(data) > maxProofBytes {
		return nil, invalidProof("document", "document has %d bytes, want at most %d", len(data), maxProofBytes)
	}
	var w wireProof
	if err := json.Unmarshal(data, &w); err != nil {
		return nil, invalidProof("document", "invalid JSON: %w", err)
	}
	key, hasKey, err := joinBytes(w.Key, w.KeyB64)
	if err != nil {
		return nil, invalidProof("document", "key: %w", err)
	}
	if !hasKey || w.Seq == nil || w.Record == nil || w.Ledger == nil ||
		w.Ledger.Index == nil || w.Ledger.TreeSize == nil || w.Ledger.Proof == nil || w.Ledger.Checkpoint == nil {
		return nil, invalidProof("document", "a required field is missing: key, seq, record or a field of the ledger object")
	}
	p := &Proof{Key: key, Seq: *w.Seq}
	if p.Record, err = decodeRecord(*w.Record); err != nil {
		return nil, invalidProof("document", "record: %w", err)
	}
	if p.LeafHash, err = w.LeafHash.toHash(); err != nil {
		return nil, invalidProof("document", "leaf_hash: %w", err)
	}
	if p.ValueHash, err = w.ValueHash.toHash(); err != nil {
		return nil, invalidProof("document", "value_sha256: %w", err)
	}
	p.Ledger = LedgerProof{Index: *w.Ledger.Index, TreeSize: *w.Ledger.TreeSize, Checkpoint: *w.Ledger.Checkpoint}
	if p.Ledger.Root, p.Ledger.Proof, err = parsePath(w.Ledger.Root, w.Ledger.Proof); err != nil {
		return nil, invalidProof("document", "ledger: %w", err)
	}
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

func decodeRecord(s string) ([]byte, error) {
	if len(s) > tlog.MaxRecordBytes/3*4+4 {
		return nil, errors.New("too long")
	}
	return decodeBase64(s)
}

func parsePath(root wireHash, proof []wireHash) (r merkle.Hash, hashes []merkle.Hash, err error) {
	if r, err = root.toHash(); err != nil {
		return r, nil, fmt.Errorf("root: %w", err)
	}
	if len(proof) > maxProofHashes {
		return r, nil, fmt.Errorf("proof has %d hashes, want at most %d", len(proof), maxProofHashes)
	}
	hashes = make([]merkle.Hash, len(proof))
	for i, w := range proof {
		if hashes[i], err = w.toHash(); err != nil {
			return r, nil, fmt.Errorf("proof: %w", err)
		}
	}
	return r, hashes, nil
}
