package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/position"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/verify"
)

// An Erasure tells a watcher to drop the values with this Entry.SubjectID that it has received so far.
// One that is passed to WatchOptions.Expired covers only the older of those values.
type Erasure struct {
	SubjectID     string    `json:"subject_id"`
	ErasedThrough uint32    `json:"erased_through"` // as in SubjectStatus
	Seq           uint64    `json:"seq"`            // of the entry that records the erasure
	Time          time.Time `json:"time"`
	Position      string    `json:"position"`          // for WatchOptions.After
	Expired       bool      `json:"expired,omitempty"` // as in SubjectStatus
}

func (e Erasure) status() erasure.Status { return erasure.Status{Erased: e.ErasedThrough} }

// isErasureEvent reports whether a line of a watch is an erasure.
func isErasureEvent(line []byte) bool { return bytes.HasPrefix(line, []byte(`{"erasure":`)) }

// handleErasure verifies an erasure, and passes it to the caller.
func (w *watch) handleErasure(ctx context.Context, line []byte) error {
	var event struct {
		Erasure struct {
			Erasure
			Status string `json:"status"`
		} `json:"erasure"`
	}
	err := json.Unmarshal(line, &event)
	e := event.Erasure.Erasure
	if next, invalid := seqAfter(e.Position); err != nil || invalid != nil || next != e.Seq+1 || e.Seq < *w.o.From {
		return &ProtocolError{Path: watchPath, Problem: fmt.Sprintf("got an invalid erasure, want one in entry %d or later", *w.o.From)}
	}
	if w.feed != nil {
		if e, err = w.feed.checkErasure(ctx, e, event.Erasure.Status); err != nil {
			return err
		}
	}
	w.markDelivered(e.Seq, e.Position)
	e.Expired = e.status().IsExpiry()
	switch {
	case e.Expired && w.o.Expired != nil:
		w.callbackErr = w.o.Expired(e)
	case e.status().WasErased() && w.o.Erased != nil:
		// This includes an expiry with which a replay has restored a lost erasure.
		w.callbackErr = w.o.Erased(e)
	}
	return w.callbackErr
}

// checkErasure returns the erasure that the claimed entry proves with this status, and verifies that no
// selected entry before it was omitted. It can be repeated like check.
func (f *feedChecker) checkErasure(ctx context.Context, claimed Erasure, status string) (Erasure, error) {
	seq := claimed.Seq
	r, err := f.seek(ctx, seq)
	if err == nil && r == nil {
		return f.checkErasureByReceipt(ctx, claimed)
	}
	if err != nil {
		return Erasure{}, err
	}
	id, s, err := verify.CheckStatus(r, status)
	if err != nil {
		return Erasure{}, convertError(err)
	}
	f.advance()
	return Erasure{SubjectID: id.String(), ErasedThrough: s.Erased, Seq: seq, Time: time.UnixMicro(r.Time).UTC(),
		Position: position.After(seq, r.LeafHash()).String()}, nil
}

// checkErasureByReceipt is for a status that a signed answer has skipped. The receipt proves the erasure, but
// not its seq and time.
func (f *feedChecker) checkErasureByReceipt(ctx context.Context, e Erasure) (Erasure, error) {
	receipt, err := f.prover.values.fetchErasureReceipt(ctx, f.via, e.SubjectID)
	switch {
	case IsCode(err, CodeSubjectNotFound), err == nil && (e.ErasedThrough == 0 || receipt.ErasedThrough < e.ErasedThrough):
		return e, invalidProof("status", "no receipt covers the erasure in entry %d", e.Seq)
	case err == nil && e.status().WasErased() && receipt.Expired && !receipt.WasErased:
		return e, invalidProof("status", "the server calls entry %d an erasure, but the receipt shows only an expiry", e.Seq)
	case err == nil:
		f.advance()
	}
	return e, proofRequestError("proving the erasure", err)
}
