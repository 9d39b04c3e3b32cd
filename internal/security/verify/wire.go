package verify

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Limits of a proof document. The longest record is under 5 KiB, and a path has one hash per level.
const (
	MaxProofBytes  = 512 << 10
	MaxProofHashes = 64
)

// A WireHash is 64 lower-case hex digits, or empty if the field is missing.
type WireHash string

// Decode returns the hash.
func (w WireHash) Decode() (h merkle.Hash, err error) {
	// Decoding accepts upper case, and encoding the result again is the cheapest way to detect it.
	var text [2 * merkle.HashSize]byte
	if copy(text[:], w) == len(text) {
		if _, err := hex.Decode(h[:], text[:]); err == nil && string(hex.AppendEncode(text[:0], h[:])) == string(w) {
			return h, nil
		}
	}
	return h, fmt.Errorf("expected a hash of %d lower-case hex digits, got %.80q", len(text), string(w))
}

func decodeRecord(s string) ([]byte, error) {
	if len(s) > tlog.MaxRecordBytes/3*4+4 {
		return nil, errors.New("too long")
	}
	return decodeBase64(s)
}

func parsePath(root WireHash, proof []WireHash) (r merkle.Hash, hashes []merkle.Hash, err error) {
	if r, err = root.Decode(); err != nil {
		return r, nil, fmt.Errorf("root: %w", err)
	}
	if len(proof) > MaxProofHashes {
		return r, nil, fmt.Errorf("proof has %d hashes, want at most %d", len(proof), MaxProofHashes)
	}
	hashes = make([]merkle.Hash, len(proof))
	for i, w := range proof {
		if hashes[i], err = w.Decode(); err != nil {
			return r, nil, fmt.Errorf("proof: %w", err)
		}
	}
	return r, hashes, nil
}

// ParseHashes decodes a path in a tree.
func ParseHashes(texts []WireHash) ([]merkle.Hash, error) {
	if len(texts) > MaxProofHashes {
		return nil, fmt.Errorf("proof has %d hashes, want at most %d", len(texts), MaxProofHashes)
	}
	return decodeHashes(texts)
}

func decodeHashes(texts []WireHash) ([]merkle.Hash, error) {
	hashes := make([]merkle.Hash, len(texts))
	for i, w := range texts {
		var err error
		if hashes[i], err = w.Decode(); err != nil {
			return nil, err
		}
	}
	return hashes, nil
}

var errBothForms = errors.New("both the text and the base64 form are given")

// JoinBytes returns the bytes of a field that is text or base64, and reports whether it is present.
func JoinBytes(text, b64 *string) (s string, ok bool, err error) {
	switch {
	case text != nil && b64 != nil:
		return "", false, errBothForms
	case text != nil:
		return *text, true, nil
	case b64 != nil:
		b, err := decodeBase64(*b64)
		return string(b), err == nil, err
	}
	return "", false, nil
}

// decodeBase64 accepts only the canonical encoding of RFC 4648 §4: padded, without line breaks or
// trailing bits.
func decodeBase64(s string) ([]byte, error) {
	if strings.Contains(s, "\r") || strings.Contains(s, "\n") { // The decoder would skip them.
		return nil, errors.New("line break in base64")
	}
	return base64.StdEncoding.Strict().DecodeString(s)
}

func valueOrZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
