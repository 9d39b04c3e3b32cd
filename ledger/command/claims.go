package command

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A Claim states that some ops of a write are a request of their own: an operation of a stream, or
// a request that a former cluster accepted. Applying the write gives those ops the request's
// idempotency key, so a later retry of the request appends nothing. If the key of any claim is
// already in use, the write appends nothing.
//
// FirstSeq is the index of the first op that the claim covers. Time and Leaf are ignored.
type Claim = manifest.KeyedWrite

// LevelClaims is the feature level that added claims. The log of an older directory has none.
const LevelClaims = 5

// ErrClaims is the error of ValidateClaims.
var ErrClaims = errors.New("ledger: claims must have distinct idempotency keys and cover disjoint ops in order")

// ValidateClaims checks that the claims have distinct keys and cover disjoint ops in order.
func (w *Write) ValidateClaims() error {
	next, ops := uint64(0), uint64(len(w.Ops))
	seen := make(map[string]struct{}, len(w.Claims))
	for i, c := range w.Claims {
		seen[c.Key] = struct{}{}
		if len(seen) <= i || c.Key == w.IdempotencyKey || c.Key == "" || len(c.Key) > 255 ||
			c.FirstSeq < next || c.FirstSeq >= ops || c.Count == 0 || c.Count > ops-c.FirstSeq {
			return ErrClaims
		}
		next = c.FirstSeq + c.Count
	}
	return nil
}

// ParseClaims decodes the output of manifest.EncodeKeyedWrites. The caller must validate the claims.
func ParseClaims(b []byte) ([]*Claim, error) { return manifest.DecodeKeyedList(b) }

func appendClaims(b []byte, claims []*Claim) []byte {
	encoded := manifest.EncodeKeyedWrites(claims)
	return append(binary.BigEndian.AppendUint32(b, uint32(len(encoded))), encoded...)
}

func decodeClaims(d *wire.Decoder) []*Claim {
	claims, err := ParseClaims(d.Take(uint64(d.BE32())))
	if err != nil || len(claims) == 0 {
		d.Fail()
	}
	return claims
}
