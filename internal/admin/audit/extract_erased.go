package audit

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
)

// maxExaminedSpans limits examinedMarkers.
const maxExaminedSpans = 1 << 12

// examinedMarkers lets the queries of one audit share the lookups for their uncovered documents, which
// can be half of a tenant's. Its keys identify a span of rows and a scope.
type examinedMarkers map[string]*examinedSpan

// An examinedSpan states that each document before end that has a row in the span is one of the suspects,
// or is erased by a status before statusesEnd.
type examinedSpan struct {
	end, statusesEnd uint64
	suspects         []uint64
}

// checkOnlyErased describes an uncovered document that is not erased, or returns "".
func (c *extractCheck) checkOnlyErased(ctx context.Context, d *index.Definition, spans []rowSpan) (string, error) {
	for _, rows := range spans {
		suspects, err := c.findSuspects(ctx, d, rows)
		if err != nil {
			return "", err
		}
		for _, seq := range suspects {
			isReadable, err := c.isReadableResult(seq)
			if err != nil {
				return "", err
			}
			if isReadable {
				return fmt.Sprintf("states that all uncovered documents are erased, but entry %d is not", seq), nil
			}
		}
	}
	return "", nil
}

func (c *extractCheck) isReadableResult(seq uint64) (bool, error) {
	if isResult, err := c.isResult(seq); !isResult {
		return false, err
	}
	_, isErased, err := c.findErasure(seq)
	return !isErased, err
}

// findSuspects returns at least those documents of the rows that are not erased.
func (c *extractCheck) findSuspects(ctx context.Context, d *index.Definition, rows rowSpan) ([]uint64, error) {
	if *c.markers == nil || len(*c.markers) == maxExaminedSpans {
		*c.markers = make(examinedMarkers)
	}
	key := fmt.Sprintf("%q %q", rows, c.Scope)
	known := (*c.markers)[key]
	if known == nil || known.statusesEnd > c.statusesEnd {
		known = new(examinedSpan)
		(*c.markers)[key] = known
	}
	if c.Size <= known.end {
		return known.suspects, nil
	}
	err := visitMerged(ctx, c.openRows(ctx, d, []rowSpan{rows}, c.seq), func(row *item) (bool, error) {
		_, seq, _ := index.RowHeader(row.key)
		if seq < known.end || seq >= c.seq {
			return true, nil
		}
		statusSeq, isErased, err := c.findErasure(seq)
		if isErased {
			known.statusesEnd = max(known.statusesEnd, statusSeq+1)
		} else {
			known.suspects = append(known.suspects, seq)
		}
		return true, err
	})
	if err != nil {
		return nil, err
	}
	known.end = c.seq
	return known.suspects, nil
}

// findErasure returns the seq of a status before c.statusesEnd that erases the value of an entry.
func (c *extractCheck) findErasure(seq uint64) (statusSeq uint64, isErased bool, _ error) {
	key, isEncrypted, err := c.entries.encryptionKey(seq)
	if err != nil || !isEncrypted {
		return 0, false, err
	}
	e, found, err := c.entries.newest(erasure.StatusKey(key.Subject), 0, c.statusesEnd)
	if err != nil || !found {
		return 0, false, err
	}
	status, malformed := erasure.ParseStatus(e.Value)
	return e.Seq, malformed == nil && status.IsErased(key), nil
}
