package client

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// signedTimes is the client's state for signed times.
type signedTimes struct {
	seen atomic.Bool // the ledger signs times, so every response must have one
	last atomic.Pointer[checkedTime]
}

// A checkedTime is a signed time that is consistent with the pin.
type checkedTime struct {
	sign.Time
	header string
	era    uint64
}

// startBoundedRead starts a verified read with MaxStaleness. It pins a checkpoint that covers a
// signed time within the bound, and returns a sender with a localRead. It returns via unchanged
// for any other kind of read, or if the ledger has no signed times.
func (ca *checkpointAcceptor) startBoundedRead(ctx context.Context, via sender, want Consistency) (sender, error) {
	isBounded := want.Stale && want.MaxStaleness > 0
	hasStarted := via.isLocal()
	if !isBounded || hasStarted || !ca.verifiesReads() {
		return via, nil
	}
	var q query
	want.addTo(&q)
	began := ca.now()
	required := ca.times.seen.Load()
	a, err := via.do(ctx, &call{
		method: http.MethodGet,
		target: "/checkpoint" + q.String(),
		limit:  tlog.MaxCheckpointBytes,
	})
	if IsCode(err, CodeNoRoute) && !required {
		return via, nil
	}
	if err != nil {
		return via, proofRequestError("fetching the signed time", err)
	}
	header := a.header.Get("X-Scribe-Signed-Time")
	if header == "" {
		if required || a.header.Get("X-Scribe-Staleness") != "" {
			return via, fmt.Errorf("%w: %s returned no signed time, so the age of its state is not proven; only a ledger with "+
				"regions (node.region) signs times", ErrInconclusive, a.endpoint)
		}
		return via, nil
	}

	// The requests that verify the time must not need the leader either.
	via = via.locally(localRead{want: want})
	under, err := ca.acceptCosigned(ctx, via, string(a.body))
	if err != nil {
		return via, err
	}
	signed, err := ca.checkTime(ctx, via, header, under)
	if err != nil {
		return via, err
	}
	stale := &StaleError{Checkpoint: under, Signed: signed.At, MaxAge: want.MaxStaleness}
	switch {
	case began.Sub(signed.At) > want.MaxStaleness:
		return via, stale
	case signed.At.Sub(ca.now()) > min(want.MaxStaleness, maxAhead):
		stale.Err = errors.New("that time is in the future, so the ledger's clock or the local clock is wrong")
		return via, stale
	}
	return via.locally(localRead{want: want, signed: signed}), nil
}

// maxAhead is how far a signed time may be ahead of the local clock.
const maxAhead = 5 * time.Second

// RequireSignedTime turns on Options.RequireSignedTime.
func (c *Client) RequireSignedTime() { c.checkpoints.times.seen.Store(true) }

// checkTime checks that the ledger has signed a time, and that an accepted checkpoint covers it.
func (ca *checkpointAcceptor) checkTime(
	ctx context.Context, via sender, header string, under tlog.Checkpoint,
) (sign.Time, error) {
	_, era := ca.history.currentPin()
	if last := ca.times.last.Load(); last != nil && last.header == header && last.era == era && last.Checkpoint.Origin == under.Origin {
		return last.Time, nil
	}
	note, err := base64.StdEncoding.DecodeString(header)
	if err != nil {
		return sign.Time{}, invalidProof("time", "%w", err)
	}
	t, err := ca.keyCache.OpenTime(string(note), ca.validVerifiers()...)
	if errors.Is(err, sign.ErrUnsigned) {
		_ = ca.followKeys(ctx, via) // The retry below decides, even if a concurrent call applied the changes.
		t, err = ca.keyCache.OpenTime(string(note), ca.validVerifiers()...)
	}
	if errors.Is(err, sign.ErrUnsigned) && ca.isTimeOfFormerKey(string(note), under.Origin) {
		// A rotation can overtake a response, so this is no violation.
		return t, fmt.Errorf("%w: %w", ErrInconclusive, errRetiredSigner)
	}
	if err != nil || t.Checkpoint.Origin != under.Origin {
		return t, invalidProof("time", "the time is not signed by a trusted key for %s", under.Origin)
	}
	ca.times.seen.Store(true)
	if t.Checkpoint.Size > under.Size {
		return t, invalidProof("time", "signed time covers %d entries, but the checkpoint has %d", t.Checkpoint.Size, under.Size)
	}
	if err := ca.checkConsistent(ctx, via, under, t.Checkpoint); err != nil {
		return t, fmt.Errorf("checking the signed time: %w", err)
	}
	ca.times.last.Store(&checkedTime{t, header, era})
	return t, nil
}

// isTimeOfFormerKey reports whether note is a time of the origin that any known key has signed,
// including a retired one.
func (ca *checkpointAcceptor) isTimeOfFormerKey(note, origin string) bool {
	t, err := ca.keyCache.OpenTime(note, ca.currentKeys().Known()...)
	return err == nil && t.Checkpoint.Origin == origin
}
