package httpapi

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// Each page of a filtered list reads and sorts index rows and their documents' keys, up to these
// limits. If a filter selects more, the list scans the entries instead.
const (
	maxCandidateRows  = 10_000
	maxCandidateBytes = 1 << 20
)

// maxPlansTried limits the indexes that are read for one page.
const maxPlansTried = 2

// candidates are the versions that an index selects for a filter. They include every version that
// can match the filter.
type candidates struct {
	index    string // empty if no index fits
	versions []feed.Lookup
}

// findCandidates returns the candidates for f among the keys in [start, end) and the seqs in
// [from, to). The caller must have determined those seqs before the call.
//
// An index is used only if the caller can see all of its documents. Otherwise the choice between
// index and scan, which the response shows, would reveal how many hidden documents have a value.
func findCandidates(c *call, r EntryReader, f *listFilter, start, end []byte, from, to uint64) (candidates, error) {
	if len(f.Fields) == 0 || f.showsIndexEntries {
		return candidates{}, nil
	}
	size := r.NextSeq() // before the table, whose counts must include every document
	var plans []index.Plan
	for _, x := range r.Indexes().All() {
		after := access.After(x.Prefix)
		hasAllKeys := string(start) >= x.Prefix && (after == nil || (end != nil && bytes.Compare(end, after) <= 0))
		if hasAllKeys && max(x.Completed, x.Declared) < size && c.auth.checkSpan([]byte(x.Prefix), after) == nil {
			if plan, ok := index.NewPlan(&x, f.Fields); ok {
				plans = append(plans, plan)
			}
		}
	}
	slices.SortStableFunc(plans, func(a, b index.Plan) int { return cmp.Compare(b.Score, a.Score) })
	for _, plan := range plans[:min(len(plans), maxPlansTried)] {
		versions, ok, err := readCandidates(c, r, plan, size)
		if ok || err != nil {
			return candidates{plan.Index.Name, slices.DeleteFunc(versions, func(v feed.Lookup) bool {
				return v.AsOf < from || v.AsOf >= to || bytes.Compare(v.Key, start) < 0 || (end != nil && bytes.Compare(v.Key, end) >= 0)
			})}, err
		}
	}
	return candidates{}, nil
}

// readCandidates returns the versions that the rows of a plan name. ok is false if there are too
// many, or if a marker lacks its document's key.
func readCandidates(c *call, r EntryReader, plan index.Plan, size uint64) (versions []feed.Lookup, ok bool, err error) {
	if err := c.admitScan(); err != nil {
		return nil, false, err
	}
	spans := make([]access.Span, len(plan.Spans))
	for i, s := range plan.Spans {
		spans[i] = access.Span(s)
	}
	rows := feed.Scan(r, ledger.ScanOptions{KeysOnly: true, AsOf: size - 1, Yield: c.turn.yield}, spans)
	defer rows.Close()
	for held := 0; rows.Next(); {
		row, isRow := plan.Index.ParseRow(rows.Entry().Key)
		held += len(row.Key)
		isFull := c.thresholds().IsReached("httpapi.maxCandidateRows", len(versions), maxCandidateRows) ||
			c.thresholds().IsExceeded("httpapi.maxCandidateBytes", held, maxCandidateBytes)
		if !isRow || len(row.Key) == 0 || isFull {
			return nil, false, nil
		}
		versions = append(versions, feed.Lookup{Key: bytes.Clone(row.Key), AsOf: row.Seq})
	}
	return versions, rows.Err() == nil, rows.Err()
}

// byKey walks the versions as of asOf of the candidates' keys.
func (cs candidates) byKey(r EntryReader, asOf uint64, reverse bool) *feed.Walk {
	slices.SortFunc(cs.versions, func(a, b feed.Lookup) int { return bytes.Compare(a.Key, b.Key) })
	keys := slices.CompactFunc(cs.versions, func(a, b feed.Lookup) bool { return bytes.Equal(a.Key, b.Key) })
	for i := range keys {
		keys[i].AsOf = asOf
	}
	if reverse {
		slices.Reverse(keys)
	}
	return feed.Lookups(r, keys)
}

// bySeq walks the candidates in seq order.
func (cs candidates) bySeq(r EntryReader) *feed.Walk {
	slices.SortFunc(cs.versions, func(a, b feed.Lookup) int { return cmp.Compare(a.AsOf, b.AsOf) })
	return feed.Lookups(r, slices.CompactFunc(cs.versions, func(a, b feed.Lookup) bool { return a.AsOf == b.AsOf }))
}
