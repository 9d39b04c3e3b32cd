package objstore

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// SegmentMetadata describes the segment in an object, for operators and for uploaders that find an
// existing copy.
type SegmentMetadata struct {
	FirstSeq, LastSeq uint64
	Entries           uint64
	Root              merkle.Hash
	MetaOffset        int64
	// MinKey and MaxKey bound the segment's keys. Keys of up to 256 bytes are stored exactly, and
	// longer ones are replaced by a shorter bound. An empty MaxKey means no upper bound.
	MinKey, MaxKey []byte
}

const (
	maxBoundBytes = 256

	metaSegment    = "segment"
	metaEntries    = "entries"
	metaRoot       = "root"
	metaMetaOffset = "meta-offset"
	metaMinKey     = "min-key"
	metaMaxKey     = "max-key"
)

// Metadata encodes m.
func (m *SegmentMetadata) Metadata() Metadata {
	out := Metadata{
		metaSegment:    tlog.SegmentID(m.FirstSeq, m.LastSeq),
		metaEntries:    strconv.FormatUint(m.Entries, 10),
		metaRoot:       hex.EncodeToString(m.Root[:]),
		metaMetaOffset: strconv.FormatInt(m.MetaOffset, 10),
	}
	if low := m.MinKey[:min(len(m.MinKey), maxBoundBytes)]; len(low) > 0 {
		out[metaMinKey] = base64.RawURLEncoding.EncodeToString(low)
	}
	if high := shortBound(m.MaxKey); len(high) > 0 {
		out[metaMaxKey] = base64.RawURLEncoding.EncodeToString(high)
	}
	return out
}

// shortBound returns an upper bound for key of at most maxBoundBytes. That is key itself if it
// fits, and otherwise a shorter key that sorts after it. It returns nil if there is no such key.
func shortBound(key []byte) []byte {
	if len(key) <= maxBoundBytes {
		return key
	}
	for i, b := range slices.Backward(key[:maxBoundBytes]) {
		if b != 0xff {
			return append(bytes.Clone(key[:i]), b+1)
		}
	}
	return nil
}

// ParseSegmentMetadata is the inverse of SegmentMetadata.Metadata. It ignores unknown names and
// returns ErrInvalid for malformed input.
func ParseSegmentMetadata(in Metadata) (SegmentMetadata, error) {
	var m SegmentMetadata
	var errs [6]error
	m.FirstSeq, m.LastSeq, errs[0] = tlog.ParseSegmentID(in[metaSegment])
	m.Entries, errs[1] = strconv.ParseUint(in[metaEntries], 10, 64)
	var offset uint64
	offset, errs[2] = strconv.ParseUint(in[metaMetaOffset], 10, 63)
	m.MetaOffset = int64(offset)
	root, err := hex.DecodeString(in[metaRoot])
	errs[3] = err
	if (err == nil && copy(m.Root[:], root) != len(root)) || len(root) != len(m.Root) {
		errs[3] = fmt.Errorf("the root hash has an invalid length of %d bytes", len(root))
	}
	m.MinKey, errs[4] = parseBound(in[metaMinKey])
	m.MaxKey, errs[5] = parseBound(in[metaMaxKey])
	for _, err := range errs {
		if err != nil {
			return SegmentMetadata{}, fmt.Errorf("%w: invalid segment metadata: %v", ErrInvalid, err)
		}
	}
	return m, nil
}

func parseBound(s string) ([]byte, error) {
	b, err := base64.RawURLEncoding.Strict().DecodeString(s)
	if err != nil || len(b) > maxBoundBytes {
		return nil, fmt.Errorf("invalid key bound of %d characters", len(s))
	}
	if len(b) == 0 {
		return nil, nil
	}
	return b, nil
}
