package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/position"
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

// lastKey returns an encryption key of the last generation that e erases, and whether e is valid.
func (e Erasure) lastKey() (_ erasure.KeyID, isValid bool) {
	id, err := erasure.ParseSubjectID(e.SubjectID)
	return erasure.KeyID{Subject: id, Generation: e.ErasedThrough}, err == nil && e.ErasedThrough > 0
}

// erasedKeysIn yields the last key of each erasure in some unverified lines of a watch.
func erasedKeysIn(lines []byte) iter.Seq[erasure.KeyID] {
	return func(yield func(erasure.KeyID) bool) {
		for line := range bytes.Lines(lines) {
			var event struct{ Erasure Erasure }
			if !isErasureEvent(line) || json.Unmarshal(line, &event) != nil {
				continue
			}
			if key, isValid := event.Erasure.lastKey(); isValid && !yield(key) {
				return
			}
		}
	}
}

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
		if e, err = w.feed.checkErasure(ctx, e, event.Erasure.Status, erasedKeysIn(w.buffered)); err != nil {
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
// selected entry before it was omitted. It can be repeated like check. upcoming has the last keys of
// the erasures that follow.
func (f *feedChecker) checkErasure(
	ctx context.Context, claimed Erasure, status string, upcoming iter.Seq[erasure.KeyID],
) (Erasure, error) {
	seq := claimed.Seq
	r, err := f.seek(ctx, seq)
	if err == nil && r == nil {
		return claimed, f.checkSkippedErasure(ctx, claimed, upcoming)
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

// checkSkippedErasure is for a status that a signed answer has skipped. The subject's newest status proves
// the erasure and an upper bound of its seq, but not its exact seq and time.
func (f *feedChecker) checkSkippedErasure(ctx context.Context, e Erasure, upcoming iter.Seq[erasure.KeyID]) error {
	key, isValid := e.lastKey()
	if !isValid {
		// Every status covers generation 0, even the zero status of a subject that was never erased.
		return invalidProof("status", "no receipt covers the erasure in entry %d", e.Seq)
	}
	status, err := f.proveStatus(ctx, key, upcoming)
	switch {
	case err != nil:
		return err
	case !status.IsErased(key):
		// A false erasure would make the watcher drop values that are still readable.
		return invalidProof("status", "no receipt covers the erasure in entry %d", e.Seq)
	case e.status().WasErased() && !status.WasErased():
		// An expiry covers the claimed generation too, but it leaves the subject's newer values.
		return invalidProof("status", "the server calls entry %d an erasure, but the receipt shows only an expiry", e.Seq)
	case status.Seq < e.Seq:
		// A true event is the first status that erases its generation. A replay at a later seq would
		// make the watcher drop the values that were written in between.
		return invalidProof("status", "the server reports an erasure in entry %d, but the proven status precedes it, in entry %d", e.Seq, status.Seq)
	}
	f.advance()
	return nil
}

// proveStatus returns a proven status that erases key, if the server has one.
func (f *feedChecker) proveStatus(
	ctx context.Context, key erasure.KeyID, upcoming iter.Seq[erasure.KeyID],
) (verify.ProvenStatus, error) {
	status, err := f.erasures.findStatus(ctx, key, upcoming)
	if err != nil || status.IsErased(key) {
		return status, err
	}
	_, era := f.prover.checkpoints.history.currentPin()
	receipt, err := f.prover.values.fetchErasureReceipt(ctx, f.via, key.Subject.String())
	if IsCode(err, CodeSubjectNotFound) {
		return verify.ProvenStatus{}, nil
	}
	if err != nil {
		return verify.ProvenStatus{}, proofRequestError("proving the erasure", err)
	}
	f.prover.values.rememberReceipt(key.Subject, receipt, era)
	return receipt.provenStatus(), nil
}
