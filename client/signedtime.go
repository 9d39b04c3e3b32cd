package client

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// signedTimes is what a client remembers of signed times.
type signedTimes struct {
	seen atomic.Bool // the ledger has them, so no answer may lack one
	last atomic.Pointer[checkedTime]
}

// checkedTime is a signed time that is of the pinned history.
type checkedTime struct {
	sign.Time
	header string
	era    uint64
}

// within begins a checked read with MaxStaleness: it pins a checkpoint that covers a signed time within the bound, and returns the context
// of a localRead. For other reads, and in a ledger without signed times, it returns ctx.
func (c *Client) within(ctx context.Context, want Consistency) (context.Context, error) {
	if !want.Stale || want.MaxStaleness <= 0 || localOf(ctx) != nil || !c.checks() {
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
		return ctx, unproven("the signed time", err)
	}
	header := a.header.Get("X-Scribe-Signed-Time")
	if header == "" {
		if required || a.header.Get("X-Scribe-Staleness") != "" {
			return ctx, refuse("time", "%s shows no signed time, so its age is not proven; only a ledger with regions (node.region) signs times", a.endpoint)
		}
		return ctx, nil
	}
	read := &localRead{want: want, endpoint: a.endpoint}
	ctx = read.in(ctx)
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
		stale.Err = errors.New("that lies ahead, so the ledger's clock or this one is wrong")
		return ctx, stale
	}
	return ctx, nil
}

// maxAhead is how far a signed time may lie ahead of this machine's clock.
const maxAhead = 5 * time.Second

// RequireSignedTime has the effect of Options.RequireSignedTime from now on.
func (c *Client) RequireSignedTime() { c.times.seen.Store(true) }

// checkTime checks that the ledger has signed a time, and that an accepted checkpoint covers it.
func (c *Client) checkTime(ctx context.Context, header string, under tlog.Checkpoint) (sign.Time, error) {
	_, era := c.history.newest()
	if last := c.times.last.Load(); last != nil && last.header == header && last.era == era && last.Checkpoint.Origin == under.Origin {
		return last.Time, nil
	}
	note, err := base64.StdEncoding.DecodeString(header)
	if err != nil {
		return sign.Time{}, refuse("time", "%w", err)
	}
	t, err := sign.OpenTime(string(note), c.Verifiers()...)
	if errors.Is(err, sign.ErrUnsigned) {
		_ = c.followKeys(ctx) // the second try tells, also where another call has followed first
		t, err = sign.OpenTime(string(note), c.Verifiers()...)
	}
	if err != nil || t.Checkpoint.Origin != under.Origin {
		return t, refuse("time", "it is no time that a trusted key has signed for %s", under.Origin)
	}
	c.times.seen.Store(true)
	if t.Checkpoint.Size > under.Size {
		return t, refuse("time", "the ledger had %d entries then, and the checkpoint has %d", t.Checkpoint.Size, under.Size)
	}
	if err := c.consistent(ctx, under, t.Checkpoint); err != nil {
		return t, fmt.Errorf("the signed time: %w", err)
	}
	c.times.last.Store(&checkedTime{t, header, era})
	return t, nil
}

// getNewest is Get of the newest version in a localRead. The proof says which version that is; the server is asked only for its bytes.
func (c *Client) getNewest(ctx context.Context, key string, read *localRead) (*Value, error) {
	l, err := c.VerifyLatest(ctx, key, LatestOptions{Consistency: read.want})
	if err != nil {
		return nil, unproven("which version is the newest", err)
	}
	r := l.Newest
	if !l.Live() {
		return nil, read.absent(r)
	}
	v, err := c.get(ctx, key, GetOptions{Version: AtSeq(r.Seq)})
	switch {
	case isNotFound(err):
		return nil, refuse("value", "entry %d is proven to be a put of the key: %v", r.Seq, err)
	case err != nil:
		return nil, err
	case v.Seq != r.Seq:
		return nil, refuse("record", "the answer is entry %d, and the newest version is entry %d", v.Seq, r.Seq)
	case sha256.Sum256(v.Data) != r.ValueHash:
		return nil, refuse("value", "it does not hash to %s, as the record says", r.ValueHash)
	}
	if err := v.agrees(r); err != nil {
		return nil, err
	}
	v.Principal, v.NewestAt = r.Principal, read.signed.At
	return v, nil
}

// absent is the error for a key that is proven to have no value. r is its tombstone, or nil.
func (l *localRead) absent(r *tlog.Record) error {
	absent := &Error{Endpoint: l.endpoint, Status: http.StatusNotFound, Code: CodeKeyNotFound,
		Detail: "the key is proven to have no value as of " + l.signed.At.Format(timeLayout)}
	if r != nil {
		absent.Seq, absent.HasSeq = r.Seq, true
	}
	return absent
}
