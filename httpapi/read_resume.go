package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

// A resumePoint is where a list or watch continues: after the first Size entries.
type resumePoint struct {
	position.Position
	tagged bool // false for a plain seq, which does not identify a history
}

func plainPoint(size uint64) resumePoint { return resumePoint{Position: position.Position{Size: size}} }

// parseResumePoint parses a position or a plain seq. For a plain seq, the point's Size is the seq
// plus offset.
func parseResumePoint(name, text string, offset uint64) (resumePoint, error) {
	if p, ok := position.Parse(text); ok {
		return resumePoint{Position: p, tagged: true}, nil
	}
	seq, err := strconv.ParseUint(text, 10, 64)
	if err != nil || seq+offset < seq {
		return resumePoint{}, badRequest(name + " must be a seq, or a position such as 12-0123456789abcdef")
	}
	return plainPoint(seq + offset), nil
}

// getResumePoint returns the cursor of a read in seq order, or nil if there is none.
func (q *query) getResumePoint(offset uint64) (*resumePoint, error) {
	text, ok, err := q.get("cursor")
	if !ok || err != nil {
		return nil, err
	}
	at, err := parseResumePoint("the query parameter cursor", text, offset)
	return &at, err
}

// checkResumePoint returns an error unless the read can continue from at without a gap. It must be
// called after awaitConsistency. A nil point always passes.
func (rs *readState) checkResumePoint(at *resumePoint) error {
	if at == nil {
		return nil
	}
	l := position.Ledger{Size: rs.backend.Reads.NextSeq(), MayLag: rs.canLag(), LeafFor: rs.readLeafHash}
	if l.Size == 0 {
		if err := rs.checkAvailable(); err != nil {
			return err
		}
	}
	if at.tagged {
		return at.Check(l)
	}
	return l.CheckSize(at.Size)
}

// ifPosition names the header that makes a read or write depend on the ledger's history. The seqs
// in such a request come from an earlier read, and could refer to different entries after a restore
// or a failover.
const ifPosition = "X-Scribe-If-Position"

// awaitRequiredPosition returns nil once this node has applied the position in the request's
// ifPosition header, if it has one. Applied entries are committed, and a backend never changes its
// cluster, so the result also holds for a write that the request proposes afterwards.
func (rs *readState) awaitRequiredPosition() error {
	lines := rs.req.Header[ifPosition]
	if lines == nil {
		return nil
	}
	at, ok := position.Parse(lines[0])
	if !ok || len(lines) > 1 {
		return badRequest(ifPosition + " must be one position, such as 12-0123456789abcdef")
	}
	if rs.backend.Reads.NextSeq() < at.Size {
		if err := rs.backend.Replica.Barrier(rs.req.deadlineContext()); err != nil {
			return err
		}
	}
	return rs.checkResumePoint(&resumePoint{Position: at, tagged: true})
}

// resumeProblem returns the problem for an error of package position, or nil for any other error.
func resumeProblem(err error) *problem {
	switch {
	case errors.Is(err, position.ErrAhead):
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
			detail: "this node has not yet applied the entry that the cursor refers to; try again, or use another node"}
	case errors.Is(err, position.ErrOtherHistory):
		return &problem{status: http.StatusConflict, code: codeHistoryChanged, detail: err.Error() +
			"; the ledger was restored, failed over or replaced, so resume from an earlier position or start again"}
	}
	return nil
}

// noticeBeyondEnd adds the X-Scribe-Beyond-End header if from is past the next seq, and reports
// whether it did. Such a request is valid, but skips the entries in between when they are written.
func (rs *readState) noticeBeyondEnd(from uint64) bool {
	size := rs.backend.Reads.NextSeq()
	if from <= size || rs.canLag() {
		return false
	}
	rs.head.addUint("X-Scribe-Beyond-End", size)
	return true
}

// pointAt returns the point after the first size entries. The point has no tag if the last of those
// entries is unreadable. One unreadable entry must not make a read of other entries fail.
func (rs *readState) pointAt(size uint64) resumePoint {
	if size > rs.backend.Reads.NextSeq() {
		return plainPoint(size)
	}
	if size == 0 {
		return resumePoint{tagged: true}
	}
	leaf, err := rs.readLeafHash(size - 1)
	if err != nil {
		return plainPoint(size)
	}
	return resumePoint{Position: position.After(size-1, leaf), tagged: true}
}

func (rs *readState) readLeafHash(seq uint64) (merkle.Hash, error) {
	it, err := rs.backend.Reads.Entries(ledger.EntriesOptions{From: seq, KeysOnly: true})
	if err != nil {
		return merkle.Hash{}, err
	}
	defer it.Close()
	if !it.Next() {
		return merkle.Hash{}, cmp.Or(it.Err(), position.ErrAhead)
	}
	return it.Entry().Leaf, nil
}
