package client

import (
	"context"
	"iter"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A pageReader turns the records of a state proof or a signed answer into entries. It fetches
// nothing for a record that the read's filter rejects, or whose erasure is proven.
type pageReader struct {
	state    *provenState
	erasures *erasureFinder
	values   bool // values were requested

	// list fetches the entries that no proof completes. It gets one record at a time, unless
	// canListRuns is set.
	list        func([]tlog.Record) iter.Seq2[*Entry, error]
	canListRuns bool
}

// entriesOf yields the entries of records.
func (p pageReader) entriesOf(ctx context.Context, records []tlog.Record) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		for len(records) > 0 {
			e, err := p.completeFirst(ctx, records)
			if err != nil {
				return err
			}
			if e != nil {
				if !yield(e) {
					return nil
				}
				records = records[1:]
				continue
			}
			run := p.selectRun(records)
			for e, err := range p.list(run) {
				if err != nil || !yield(e) {
					return err
				}
			}
			records = records[len(run):]
		}
		return nil
	})
}

// completeFirst returns the entry of the first record, or nil if the server must list it.
func (p pageReader) completeFirst(ctx context.Context, records []tlog.Record) (*Entry, error) {
	r := &records[0]
	if !p.isIncomplete(r) {
		return p.state.entryOf(r, p.values)
	}
	if !p.values && p.canListRuns {
		// Nothing suggests an erasure yet, and one list shows whether the page has any.
		return nil, nil
	}
	c, err := p.erasures.findErased(ctx, r, p.erasures.keysOf(records, p.state))
	if err != nil || !p.erasures.completes(c, p.values) {
		return nil, err
	}
	e, err := p.state.entryOf(r, false)
	e.Erased, e.Expired = c.Erased, c.Expired
	return e, err
}

// isIncomplete reports whether the caller needs more of r's entry than the page's proof has.
func (p pageReader) isIncomplete(r *tlog.Record) bool {
	lacksContent := verify.IsEncrypted(r) // A record does not show whether its value is erased.
	if p.values {
		lacksContent = p.state.ClaimedValue(r.Seq) == nil
	}
	return r.Op == tlog.OpPut && lacksContent && !p.erasures.via.filter.rejects(r)
}

// selectRun returns the leading records to list together, which end with the last incomplete one.
func (p pageReader) selectRun(records []tlog.Record) []tlog.Record {
	if !p.canListRuns {
		return records[:1]
	}
	end := len(records)
	for end > 1 && !p.isIncomplete(&records[end-1]) {
		end--
	}
	return records[:end]
}
