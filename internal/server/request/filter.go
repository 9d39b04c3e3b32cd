package request

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/tlog"
)

// Filter is a set of conditions that must all hold. The zero Filter matches every entry.
type Filter struct {
	// Prefix is the required key prefix. The ledger's own segment records match no non-empty
	// prefix.
	Prefix []byte
	Op     tlog.Op // 0 for any
	// From (inclusive) and To (exclusive) bound the time, in microseconds since the epoch. nil
	// means unbounded.
	From, To *int64
	Subject  *erasure.SubjectID // nil for any entry, with or without a subject
	Fields   jsonfilter.Set     // conditions on the value, which only a put can meet
}

// MatchesAll reports whether the filter has no conditions.
func (f *Filter) MatchesAll() bool {
	return len(f.Prefix) == 0 && f.Op == 0 && f.From == nil && f.To == nil && f.Subject == nil && len(f.Fields) == 0
}

// MatchesRecord reports whether r meets the conditions that can be checked without the value.
func (f *Filter) MatchesRecord(r *tlog.Record) bool {
	switch {
	case f.Op != 0 && r.Op != f.Op, len(f.Fields) > 0 && r.Op != tlog.OpPut:
		return false
	case f.IsBeforeStart(r), f.IsPastEnd(r):
		return false
	case f.Subject != nil:
		if e, ok := erasure.ParseEnvelope(r.ContentType); !ok || e.Key.Subject != *f.Subject {
			return false
		}
	}
	return len(f.Prefix) == 0 || (r.Op != tlog.OpSegment && bytes.HasPrefix(r.Key, f.Prefix))
}

// IsBeforeStart reports whether r, and therefore every earlier entry, precedes the time range.
func (f *Filter) IsBeforeStart(r *tlog.Record) bool { return f.From != nil && r.Time < *f.From }

// IsPastEnd reports whether r, and therefore every later entry, is beyond the time range.
func (f *Filter) IsPastEnd(r *tlog.Record) bool { return f.To != nil && r.Time >= *f.To }
