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
// signed time within the bound, and returns a context with a localRead. It returns ctx unchanged
// for any other kind of read, or if the ledger has no signed times.
func (c *Client) startBoundedRead(ctx context.Context, want Consistency) (context.Context, error) {
	if !want.Stale || want.MaxStaleness <= 0 || localOf(ctx) != nil || !c.verifiesReads() {
		return ctx, nil
	}
	var q query
	want.addTo(&q)
	began := c.opts.Now()
	required := c.times.seen.Load()
	a, err := c.do(ctx, &call{method: http.MethodGet, target: "/checkpoint" + q.String(), limit: tlog.MaxCheckpointBytes})
	if IsCode(err, CodeNoRoute) && !required {
		return ctx, nil
	}
	if err != nil {
		return ctx, proofRequestError("fetching the signed time", err)
	}
	header := a.header.Get("X-Scribe-Signed-Time")
	if header == "" {
		if required || a.header.Get("X-Scribe-Staleness") != "" {
			return ctx, fmt.Errorf("%w: %s returned no signed time, so the age of its state is not proven; only a ledger with "+
				"regions (node.region) signs times", ErrInconclusive, a.endpoint)
		}
		return ctx, nil
	}
	read := &localRead{want: want, endpoint: a.endpoint}
	ctx = read.attachTo(ctx)
	under, err := c.acceptCosigned(ctx, string(a.body))
	if err == nil {
		read.signed, err = c.checkTime(ctx, header, under)
	}
	if err != nil {
		return ctx, err
	}
	stale := &StaleError{Checkpoint: under, Signed: read.signed.At, MaxAge: want.MaxStaleness}
	switch {
	case began.Sub(stale.Signed) > want.MaxStaleness:
		return ctx, stale
	case stale.Signed.Sub(c.opts.Now()) > min(want.MaxStaleness, maxAhead):
		stale.Err = errors.New("that time is in the future, so the ledger's clock or the local clock is wrong")
		return ctx, stale
	}
	return ctx, nil
}

// maxAhead is how far a signed time may be ahead of the local clock.
const maxAhead = 5 * time.Second

// RequireSignedTime turns on Options.RequireSignedTime.
func (c *Client) RequireSignedTime() { c.times.seen.Store(true) }

// checkTime checks that the ledger has signed a time, and that an accepted checkpoint covers it.
func (c *Client) checkTime(ctx context.Context, header string, under tlog.Checkpoint) (sign.Time, error) {
	_, era := c.history.currentPin()
	if last := c.times.last.Load(); last != nil && last.header == header && last.era == era && last.Checkpoint.Origin == under.Origin {
		return last.Time, nil
	}
	note, err := base64.StdEncoding.DecodeString(header)
	if err != nil {
		return sign.Time{}, invalidProof("time", "%w", err)
	}
	t, err := sign.OpenTime(string(note), c.Verifiers()...)
	if errors.Is(err, sign.ErrUnsigned) {
		_ = c.followKeys(ctx) // The retry below decides, even if a concurrent call applied the changes.
		t, err = sign.OpenTime(string(note), c.Verifiers()...)
	}
	if err != nil || t.Checkpoint.Origin != under.Origin {
		return t, invalidProof("time", "the time is not signed by a trusted key for %s", under.Origin)
	}
	c.times.seen.Store(true)
	if t.Checkpoint.Size > under.Size {
		return t, invalidProof("time", "signed time covers %d entries, but the checkpoint has %d", t.Checkpoint.Size, under.Size)
	}
	if err := c.checkConsistent(ctx, under, t.Checkpoint); err != nil {
		return t, fmt.Errorf("checking the signed time: %w", err)
	}
	c.times.last.Store(&checkedTime{t, header, era})
	return t, nil
}
