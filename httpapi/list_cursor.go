package httpapi

import (
	"encoding/base64"
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/security/position"
)

// A cursor identifies a range scan and the start of its next page. In a URL it is the unpadded
// URL-safe base64 of
//
//	version u8 = 1 · flags u8 · pinned seq u64 · bounds hash u64 · [tag] · last key · xxhash64 of the above
//
// with big-endian integers. The tag identifies the last entry that the scan sees. The checksum detects corruption. No signature is needed, because a
// cursor grants no access that a query could not request directly.
type cursor struct {
	reverse bool
	clamped bool   // as_of_seq was past the end of the ledger and was clamped to it
	tagged  bool   // tag is set
	pinned  uint64 // the scan sees the ledger as of this seq
	tag     position.Tag
	bounds  uint64 // hash of the scan's bounds
	last    []byte // last key of the previous page
}

const (
	cursorVersion  = 1
	cursorReverse  = 1 << 0
	cursorClamped  = 1 << 1
	cursorTagged   = 1 << 2
	cursorHead     = 1 + 1 + 8 + 8
	cursorChecksum = 8
)

func (k *cursor) encode() string {
	b := make([]byte, 0, cursorHead+len(k.tag)+len(k.last)+cursorChecksum)
	var flags byte
	if k.reverse {
		flags |= cursorReverse
	}
	if k.clamped {
		flags |= cursorClamped
	}
	if k.tagged {
		flags |= cursorTagged
	}
	b = append(b, cursorVersion, flags)
	b = binary.BigEndian.AppendUint64(b, k.pinned)
	b = binary.BigEndian.AppendUint64(b, k.bounds)
	if k.tagged {
		b = append(b, k.tag[:]...)
	}
	b = append(b, k.last...)
	b = binary.BigEndian.AppendUint64(b, xxhash.Sum64(b))
	return base64.RawURLEncoding.EncodeToString(b)
}

// decodeCursor parses the output of encode and rejects any other input.
func decodeCursor(s string) (cursor, error) {
	bad := badRequest("the cursor is corrupt or has an unsupported version")
	b, err := base64.RawURLEncoding.Strict().DecodeString(s)
	if err != nil || len(b) <= cursorHead+cursorChecksum {
		return cursor{}, bad
	}
	body, sum := b[:len(b)-cursorChecksum], b[len(b)-cursorChecksum:]
	if binary.BigEndian.Uint64(sum) != xxhash.Sum64(body) {
		return cursor{}, bad
	}
	flags := body[1]
	// The decoder skips line breaks, which encode never writes. The length check detects them.
	if body[0] != cursorVersion || flags&^(cursorReverse|cursorClamped|cursorTagged) != 0 ||
		len(s) != base64.RawURLEncoding.EncodedLen(len(b)) {
		return cursor{}, bad
	}
	k := cursor{
		reverse: flags&cursorReverse != 0,
		clamped: flags&cursorClamped != 0,
		tagged:  flags&cursorTagged != 0,
		pinned:  binary.BigEndian.Uint64(body[2:]),
		bounds:  binary.BigEndian.Uint64(body[10:]),
		last:    body[cursorHead:],
	}
	if k.tagged {
		if len(k.last) <= len(k.tag) {
			return cursor{}, bad
		}
		k.last = k.last[copy(k.tag[:], k.last):]
	}
	return k, nil
}

// resumePoint returns the point to check before a scan of the first size entries continues.
func (k *cursor) resumePoint(size uint64) *resumePoint {
	return &resumePoint{Position: position.Position{Size: size, Tag: k.tag}, tagged: k.tagged}
}

// setHistory ties the cursor to the history that at belongs to.
func (k *cursor) setHistory(at resumePoint) { k.tag, k.tagged = at.Tag, at.tagged }

// boundsHash identifies the key range of a scan. A nil end means no upper bound; an empty end means
// an empty range.
func boundsHash(start, end []byte) uint64 {
	b := binary.BigEndian.AppendUint64(nil, uint64(len(start)))
	b = append(b, start...)
	if end != nil {
		b = append(b, 1)
		b = append(b, end...)
	}
	return xxhash.Sum64(b)
}
