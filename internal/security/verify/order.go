package verify

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// isBefore reports whether r sorts before all versions of key. Segment records sort before all
// keys.
func isBefore(r *tlog.Record, key string) bool { return r.Op == tlog.OpSegment || string(r.Key) < key }

// isSystemRecord reports whether r is a definition, a fence, a row or the status of a subject. Only
// other such records can follow it in a segment.
func isSystemRecord(r *tlog.Record) bool { return system.IsRecord(r) && r.Op != tlog.OpSegment }

// IsVersionIn reports whether r is a version of a key in [start, end). An empty end is unbounded.
func IsVersionIn(r *tlog.Record, start, end string) bool {
	return r.Op != tlog.OpSegment && string(r.Key) >= start && (end == "" || string(r.Key) < end)
}

// IsClientVersionIn is like IsVersionIn, but excludes index entries, which no range contains.
func IsClientVersionIn(r *tlog.Record, start, end string) bool {
	return IsVersionIn(r, start, end) && !isSystemRecord(r)
}

// NewestByKey sorts the versions and keeps only the newest of each key.
func NewestByKey(versions []tlog.Record) []tlog.Record {
	slices.SortFunc(versions, func(a, b tlog.Record) int {
		return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(b.Seq, a.Seq))
	})
	return slices.CompactFunc(versions, func(a, b tlog.Record) bool { return bytes.Equal(a.Key, b.Key) })
}

// KeyRange returns the bounds of the keys in [start, end) that have the prefix.
func KeyRange(prefix, start, end string) (string, string) {
	if after := string(access.After(prefix)); after != "" && (end == "" || end >= after) {
		end = after
	}
	return max(prefix, start), end
}
