package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// An erasuresRequest asks for the statuses of some subjects among the ledger's first size entries.
type erasuresRequest struct {
	ids  []erasure.SubjectID
	size uint64
}

// proveErasures serves POST /v1/proof/erasure. The client already trusts the root at the requested
// size, so the response needs no checkpoint and no signer.
func (h subjectHandler) proveErasures(c *call) error {
	r, err := readErasuresRequest(c)
	if err != nil {
		return err
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	if size := h.backend.Reads.NextSeq(); r.size > size {
		return badRequest(fmt.Sprintf(`"size" must not exceed the size of the ledger, which is %d`, size))
	}
	if err := h.buildErasures(c, r); err != nil {
		return err
	}
	if err := c.resp.reserveOut(); err != nil {
		return err
	}
	c.resp.sendJSON(http.StatusOK, c.resp.out)
	return nil
}

func readErasuresRequest(c *call) (r erasuresRequest, _ error) {
	const bytesPerID = 64 // with room for indentation
	body, err := readJSONBody(c, (erasure.MaxProvenSubjects+1)*bytesPerID)
	if err != nil {
		return r, err
	}
	err = request.DecodeObject(body, func(s *request.Scanner, field string) (isKnown bool, err error) {
		switch field {
		case "size":
			r.size, err = s.Number("a number of entries")
			return true, err
		case "subject_ids":
			return true, s.Array(func(int) error { return r.scanID(s) })
		}
		return false, nil
	})
	switch {
	case err != nil:
		return r, err
	case len(r.ids) == 0 || len(r.ids) > erasure.MaxProvenSubjects:
		return r, badRequest(fmt.Sprintf(`"subject_ids" must have 1 to %d ids`, erasure.MaxProvenSubjects))
	case r.size == 0:
		return r, badRequest(`"size" must be the size of a checkpoint, and at least 1`)
	}
	return r, nil
}

func (r *erasuresRequest) scanID(s *request.Scanner) error {
	text, err := s.Text()
	if err != nil {
		return err
	}
	id, err := erasure.ParseSubjectID(text)
	if err != nil {
		return badRequest(err.Error())
	}
	r.ids = append(r.ids, id)
	return nil
}

// buildErasures puts the response into c.resp.out. The statuses are in the order of their ids.
func (h subjectHandler) buildErasures(c *call, r erasuresRequest) error {
	if err := c.admitScan(); err != nil {
		return err
	}
	defer c.turn.end()
	ids, err := newPrivacyService(c).SelectVisible(r.ids)
	if err != nil {
		return err
	}
	slices.SortFunc(ids, func(a, b erasure.SubjectID) int { return slices.Compare(a[:], b[:]) })

	// Only the size reaches the proofs. Without a note, the ledger would select its own size.
	tree := sign.Signed{Checkpoint: tlog.Checkpoint{Size: r.size}, Note: "the client's pin"}
	dst := append(c.resp.out[:0], `{"erasures":[`...)
	separator := ""
	for _, id := range slices.Compact(ids) {
		if err := c.turn.yield(); err != nil {
			return err
		}
		status, err := findErasureAsOf(h.backend.Reads, id, r.size)
		if err != nil {
			return err
		}
		if status == nil {
			continue
		}
		dst, err = appendProvenStatus(append(dst, separator...), h.backend.Proofs, status, tree)
		if err != nil {
			return err
		}
		separator = ","
	}
	c.resp.out = append(dst, "]}\n"...)
	return nil
}

// findErasureAsOf returns the entry with a subject's newest status among the first size entries, or
// nil if no such status records an erasure.
func findErasureAsOf(r EntryReader, id erasure.SubjectID, size uint64) (*ledger.Entry, error) {
	e, err := r.Get(erasure.StatusKey(id), ledger.Selector{Kind: ledger.AsOfSeq, Seq: size - 1})
	if errors.As(err, new(*ledger.NotFoundError)) {
		return nil, nil
	}
	if err != nil || !system.IsRecord(&e.Record) {
		return nil, err
	}
	status, err := erasure.ParseStatus(e.Value)
	if err != nil || status.Erased == 0 {
		return nil, err
	}
	return e, nil
}

// hasStatusesAfter reports whether the ledger has a status that a checkpoint lacks. A client that needs
// proofs of erasure would then send a request for each value, so its read gets a later checkpoint. Other
// reads do not wait for a signature because of an erasure.
func (c *call) hasStatusesAfter(checkpointSize uint64) bool {
	statuses := &ledger.Selection{Spans: []ledger.KeySpan{ledger.KeySpan(stateproof.PrefixSpan(system.StatusPrefix))}}
	it, err := c.backend.Reads.Entries(ledger.EntriesOptions{From: checkpointSize, Only: statuses, KeysOnly: true})
	if err != nil {
		return false
	}
	defer it.Close()
	return it.Next()
}
