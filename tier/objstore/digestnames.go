package objstore

import (
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
)

// DigestListPrefix starts the names of the segments' digest lists. They are derived data, and an archive
// is complete without them.
const DigestListPrefix = "digests/"

const digestListSuffix = ".digests"

// DigestListName returns the object name of a segment's digest list.
func DigestListName(firstSeq, lastSeq uint64, root merkle.Hash) string {
	stem := strings.TrimPrefix(SegmentName(firstSeq, lastSeq, root), SegmentPrefix)
	return DigestListPrefix + strings.TrimSuffix(stem, segmentSuffix) + digestListSuffix
}

// IsDigestListName reports whether name is a result of DigestListName.
func IsDigestListName(name string) bool {
	stem, hasPrefix := strings.CutPrefix(name, DigestListPrefix)
	stem, hasSuffix := strings.CutSuffix(stem, digestListSuffix)
	if !hasPrefix || !hasSuffix {
		return false
	}
	segment := SegmentPrefix + stem + segmentSuffix
	p, err := ParseSegmentName(segment)
	return err == nil && p.First() == segment
}
