package client

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Each attempt of a write states how many rejections of its idempotency key precede it, and the
// ledger cancels an attempt whose number is out of date. See docs/reference/api.md#final-rejections.

const rejectionsHeader = "X-Scribe-Rejections"

// maxCancellations is how often a call sends its write again after CodeAttemptCancelled.
const maxCancellations = 16

// A keyState is what a client knows about the earlier attempts with an idempotency key.
type keyState struct {
	rejections uint64
	isUnknown  bool // one of them may be applied
	// first is that of the earliest call that has given its caller the key to repeat it with.
	first firstAttempt
}

// keyStates holds the state of the recent idempotency keys whose last call has failed.
type keyStates struct {
	mu    sync.Mutex
	byKey recentMap[string, keyState]
}

type callStartKey struct{}

// WithCallStart returns a context in which a write counts as begun at t, which must come from
// time.Now. A final rejection of its idempotency key since then cancels it. Use it if other requests
// precede the write, and can be delayed.
func WithCallStart(ctx context.Context, t time.Time) context.Context {
	return context.WithValue(ctx, callStartKey{}, t)
}

// A writeCall is one call of a put, a delete, a batch or a transaction, which can make several attempts.
type writeCall struct {
	keyState
	c             *Client
	key           string
	isGenerated   bool // no other call has the key
	isUntrimmed   bool // the ledger remembers a write under key, which has white space around it
	began         time.Time
	isRepeat      bool // first is an earlier call's, whose retention is still running
	isResend      bool // as in call
	isTransaction bool
	position      string // that of the transaction's reads, which the write requires
	hasChecks     bool   // for a batch
}

// beginWriteCall starts a call with a key from keyOr. The caller must pass its result to end.
func (c *Client) beginWriteCall(ctx context.Context, key string, isGenerated bool) *writeCall {
	w := &writeCall{c: c, key: key, isGenerated: isGenerated, began: time.Now()}
	if began, ok := ctx.Value(callStartKey{}).(time.Time); ok {
		w.began = began
	}
	if !isGenerated {
		c.keyStates.mu.Lock()
		w.keyState, _ = c.keyStates.byKey.get(key)
		c.keyStates.mu.Unlock()

		w.isRepeat = w.first.repeatUntil.After(c.opts.Now())
	}
	return w
}

// prepare gives r, the next request of the call, what it must know about the earlier ones.
func (w *writeCall) prepare(ctx context.Context, r *call) {
	// The ledger remembers an earlier call only for that call's retention, however late this one resends.
	if !w.isResend && !w.isRepeat {
		w.first = w.c.newFirstAttempt(ctx, w.isGenerated)
	}

	r.hasGeneratedKeys = w.isGenerated
	r.first = w.first
	r.isResend = w.isResend
}

// send is shareWrite for the call's write. It sends the write again if the ledger has cancelled it
// for a rejection that preceded the call.
func (w *writeCall) send(ctx context.Context, r call, key string, isEligible bool) writeResult {
	w.prepare(ctx, &r)
	if w.isUntrimmed {
		return w.c.replayUntrimmed(ctx, &r, key, w.hasChecks)
	}

	for cancellations := 0; ; cancellations++ {
		attempt := r // A list may still be reading the previous one.
		attempt.countsRejections, attempt.rejections = r.isRepeatable(), w.rejections
		result := w.c.shareWrite(ctx, &attempt, key, isEligible && w.rejections == 0 && !r.isResend)
		e := finalRejection(result.err)
		if e == nil {
			w.isResend = w.isResend || !result.isRejection() || mayFollowWrite(result.err)
			return result
		}

		result.err, w.isUnknown = e, false
		if e.Code != CodeAttemptCancelled || cancellations == maxCancellations {
			if e.Code != CodeAttemptCancelled && e.rejections == w.rejections+1 {
				w.rejections++ // No other call can have reported a rejection, so this one may try again.
			}
			return result
		}
		// The response's delay can hide that the rejection came first, so a repetition measures again.
		if w.isGenerated || e.rejectionAge >= time.Since(w.began) {
			w.rejections = e.rejections
		}
	}
}

// wireRejections is the fields that mark a problem as final.
type wireRejections struct {
	Rejections *uint64 `json:"rejections"`
	AgeMicros  int64   `json:"rejection_age_us"`
}

func (w *wireRejections) addTo(e *Error) *Error {
	e.Final = w.Rejections != nil
	if e.Final {
		e.rejections, e.rejectionAge = *w.Rejections, time.Duration(w.AgeMicros)*time.Microsecond
	}
	return e
}

// finalRejection returns the final rejection that err is or wraps, or nil.
func finalRejection(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok && e.Final {
		return e
	}
	return nil
}

// settleMismatch returns err, the result of the call's write, as a definite error if it is a mismatch.
// The idempotency key then belongs to another request, so no attempt of this write has been applied,
// and none can be while the ledger remembers the key.
func (w *writeCall) settleMismatch(err error) error {
	e, ok := errors.AsType[*Error](err)
	if !ok || e.Code != CodeIdempotencyMismatch || !e.isFromLedger {
		return err
	}
	if w.isGenerated {
		// The other request can only be this call's own attempt, as when its file has changed since.
		return err
	}
	w.isUnknown = false
	w.c.keyStates.mu.Lock()
	defer w.c.keyStates.mu.Unlock()
	w.c.keyStates.byKey.delete(trimKey(w.key))
	return e
}

// end returns the call's error, and remembers it for the next call with the idempotency key.
func (w *writeCall) end(err error) error {
	unknown, isUnknown := errors.AsType[*OutcomeUnknownError](err)
	if err != nil && !isUnknown && w.isUnknown {
		unknown = &OutcomeUnknownError{IdempotencyKey: w.key, Err: err}
		err, isUnknown = unknown, true
	}

	state, states := keyState{rejections: w.rejections, isUnknown: isUnknown}, &w.c.keyStates
	mayBeRepeated := isUnknown || mayFollowWrite(err)
	if mayBeRepeated {
		state.first = w.first
	}
	if isUnknown {
		unknown.RepeatUntil = w.first.repeatUntil
	}
	if isUnknown && unknown.isForgotten {
		// The node's retention may be shorter than the client has assumed.
		unknown.RepeatUntil = w.first.sent.wall
		state.first = firstAttempt{}
	}
	if w.isGenerated && !mayBeRepeated {
		return err
	}

	if e := finalRejection(err); e != nil {
		state.rejections = e.rejections
	}
	states.mu.Lock()
	defer states.mu.Unlock()
	if err == nil {
		states.byKey.delete(trimKey(w.key))
	} else if state != (keyState{}) {
		states.byKey.set(trimKey(w.key), state)
	}
	return err
}

// mayFollowWrite reports whether err is or wraps a response with Error.mayFollowWrite.
func mayFollowWrite(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.mayFollowWrite
}
