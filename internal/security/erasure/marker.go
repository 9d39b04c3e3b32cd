package erasure

import (
	"crypto/sha256"
	"strings"
)

// A marker is an ID that belongs to no subject. Its status records a fact that must be ordered with
// the erasures. Older verifiers accept any status, and would report a new kind of entry as tampering.
//
// The ID is markerPrefix, a byte for its kind, and the start of a hash.
const markerPrefix = "\xff\xff\xff\xff\xff\xff"

type markerKind byte

const (
	lossMarker   markerKind = 0xff
	periodMarker markerKind = 0xfe
	holdMarker   markerKind = 0xfd
	resumeMarker markerKind = 0xfc
)

// PeriodMarker is the ID whose status is expired through the last closed period.
var PeriodMarker = newMarker(periodMarker, "scribe-periods-v1\n")

// SavedRetentionsMarker is the ID of the line that has the tenants' retentions in an otherwise empty list.
// It never gets a status. It has the kind of a ResumeMarker, because a replay by an older version ignores those.
var SavedRetentionsMarker = newMarker(resumeMarker, "scribe-retentions-v1\n")

// HoldMarker returns the ID whose status has the legal hold of a whole tenant.
func HoldMarker(tenant string) SubjectID { return newMarker(holdMarker, "scribe-hold-v1\n"+tenant) }

// ResumeMarker returns the ID that gets the zero Status when an admin resumes expiry in a cluster.
func ResumeMarker(clusterID string) SubjectID {
	return newMarker(resumeMarker, "scribe-resume-v1\n"+clusterID)
}

func newMarker(kind markerKind, text string) (id SubjectID) {
	sum := sha256.Sum256([]byte(text))
	copy(id[:], markerPrefix)
	id[len(markerPrefix)] = byte(kind)
	copy(id[len(markerPrefix)+1:], sum[:])
	return id
}

// IsRetentionMarker reports whether id is one of the markers that Retention summarizes.
func (id SubjectID) IsRetentionMarker() bool {
	return id.isMarkerOf(periodMarker) || id.isMarkerOf(holdMarker) || id.isMarkerOf(resumeMarker)
}

// IsLossMarker reports whether id has the form of a loss marker.
func (id SubjectID) IsLossMarker() bool { return id.isMarkerOf(lossMarker) }

// IsHoldMarker reports whether id has the form of a HoldMarker.
func (id SubjectID) IsHoldMarker() bool { return id.isMarkerOf(holdMarker) }

func (id SubjectID) isMarkerOf(kind markerKind) bool {
	return strings.HasPrefix(string(id[:]), markerPrefix) && markerKind(id[len(markerPrefix)]) == kind
}
