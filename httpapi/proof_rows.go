package httpapi

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/tlog"
)

// Index rows hold field values, and subject statuses show who was erased. Neither may appear as a
// neighboring record in an evidence file of a key range, or in a proof for a caller with prefixes.
// Fences, which are empty entries that sort between the client keys and the rows, prevent that. The
// checks here reject the proof if such a neighbor appears nevertheless.

var errRevealsRow = errors.New("the proof would reveal an index row, because a segment lacks its fence; run scribe audit")

// isRowRecord reports whether a record is a row or a status, or is malformed.
func isRowRecord(record []byte) bool {
	r, err := tlog.ParseRecord(record)
	return err != nil || (system.IsRecord(&r) && string(r.Key) > system.FenceKey)
}

// endsWithRow reports whether a run has a row. Rows sort last.
func endsWithRow(s prove.RunOfSegment) bool { return isRowRecord(s.Records[len(s.Records)-1]) }

// checkNeighbors returns an error if the caller must not see the right neighbors in p.
func (az *authorization) checkNeighbors(p *prove.RangeProof) error {
	if az.hasPrefixes() && slices.ContainsFunc(p.Segments, endsWithRow) {
		return errRevealsRow
	}
	return nil
}

// checkLeaves is like checkNeighbors for a newest-version proof.
func (az *authorization) checkLeaves(p *prove.LatestProof) error {
	hasRow := func(s prove.PlaceInSegment) bool { return isRowRecord(s.Leaves[len(s.Leaves)-1].Record) }
	if az.hasPrefixes() && slices.ContainsFunc(p.Segments, hasRow) {
		return errRevealsRow
	}
	return nil
}

// parseProofRequest is like parseVersionRequest, but also accepts the keys of index entries,
// because those can be proven.
func parseProofRequest(c *call) (key []byte, q query, sel ledger.Selector, err error) {
	if key, q, sel, err = c.parseVersionRequest(); err == nil && c.auth.hasPrefixes() && c.auth.isIndexKey(key) {
		err = forbidden("the key belongs to the indexes, which an access key with prefixes cannot read")
	}
	return key, q, sel, err
}
