package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// call is one request of the contract, whichever endpoint it goes to.
type call struct {
	method string
	target string // path and query, percent-encoded
	header map[string]string
	body   []byte
	key    string // idempotency key; empty for reads
	change bool   // it changes something without an idempotency key, and can be repeated
	limit  int64  // of the answer's body; 0 is MaxResponseBytes
	status int    // that is an answer beside 2xx; 0 for none
	unread bool   // the body of a 2xx is left to the caller
	probe  bool   // it goes without the key, and any cluster may answer it
	// check looks into an answer of 2xx. Its error is that of the attempt. nil takes every such answer.
	check func(*answer) error

	upload *upload // in place of body; nil for none
}

// answer is a response whose body was read to its end.
type answer struct {
	endpoint string
	status   int
	header   http.Header
	body     []byte
	unread   io.ReadCloser // in place of body, for a call that asks for it
}

// do sends a call until an endpoint gives a final answer, which is a 2xx or an *Error, or the rounds are used up.
func (c *Client) do(ctx context.Context, r *call) (*answer, error) {
	if read := localOf(ctx); read != nil {
		return c.doLocally(ctx, r, read)
	}
	if err := r.sendable(ctx); err != nil {
		return nil, err
	}
	defer c.measure(ctx, r)()
	order := c.round(r, c.preferred.Load())
	n := uint32(len(c.endpoints))
	maybe := false         // an attempt may have been applied
	strangers := uint32(0) // endpoints of this round with which no TLS connection comes about
	rounds := uint32(c.opts.Rounds)
	var limited time.Duration // waits that a rate limit has asked for
	var hanging []string      // endpoints that this call has left; never all of them
	var err, said error
	for attempt := uint32(0); attempt < rounds*n; attempt++ {
		if attempt > 0 && attempt%n == 0 {
			if strangers == n {
				break // waiting mends no certificate
			}
			strangers = 0
			wait := c.backoff(int(attempt/n), err)
			if asked := rateLimit(err); asked > 0 {
				if !c.hasTime(ctx, limited, asked) {
					break
				}
				wait = max(wait, asked)
				limited += asked
				rounds++
			}
			if waitErr := c.opts.Sleep(ctx, wait); waitErr != nil {
				err = fmt.Errorf("client: %w, after %w", waitErr, err)
				break
			}
			order = c.nextRound(ctx, r, order)
		} else if attempt > 0 {
			order = c.reorder(r, order, attempt%n)
		}
		at := order.at(attempt)
		if outdated := c.admit(at); outdated != nil {
			err = cmp.Or(err, outdated)
			continue
		}
		endpoint := c.endpoints[at]
		spare := c.spare(endpoint, hanging)
		if slices.Contains(hanging, endpoint) {
			// The last round asks it again if it is back, and stays with it: no other endpoint has served the call.
			if attempt/n < rounds-1 || c.probe(ctx, endpoint, probeTime(ctx, len(spare))) != nil {
				continue
			}
			spare = nil
		}
		var a *answer
		a, err = c.attempt(ctx, endpoint, spare, r)
		c.record(ctx, at, r, err)
		if err == nil {
			c.preferred.Store(at)
			return a, nil
		}
		again, applied := c.judge(ctx, err)
		repeatable, readErr := r.upload.detach()
		if readErr != nil {
			err, applied = readErr, false
		}
		maybe = maybe || applied
		if again && !repeatable || ctx.Err() == context.DeadlineExceeded {
			c.preferred.Store((at + 1) % n) // for the caller's own retry
			break
		}
		if !again {
			c.preferred.Store(at) // it did answer, or the caller gave up
			break
		}
		switch {
		case isHandshake(err):
			strangers++
		case errors.Is(err, errHangs):
			hanging, err = append(hanging, endpoint), cmp.Or(said, err)
		case errors.Is(err, errUnfit):
			err = cmp.Or(said, err)
		case errors.As(err, new(*Error)):
			said = err
		case isDial(err) && said != nil:
			err = said // a node that answers knows more than one that is not there
		}
	}
	if maybe {
		err = r.unknown(err)
	}
	return nil, err
}

// sendable refuses what net/http would not send, whose own error does not tell that nothing has left.
func (r *call) sendable(ctx context.Context) error {
	if ctx.Err() != nil {
		return withCause(ctx, "nothing was sent", ctx.Err())
	}
	for _, field := range [][2]string{{"Content-Type", r.header["Content-Type"]}, {"Idempotency-Key", r.key}} {
		if strings.ContainsFunc(field[1], func(c rune) bool { return c < ' ' && c != '\t' || c == 0x7f }) {
			return fmt.Errorf("client: the %s %q has a control character", field[0], field[1])
		}
	}
	return nil
}

// unknown is the error of a call that may have taken effect. For a read that is err itself.
func (r *call) unknown(err error) error {
	if err == nil || r.key == "" && !r.change {
		return err
	}
	return &OutcomeUnknownError{IdempotencyKey: r.key, Err: err}
}

// judge says of a failed attempt whether another one can help, and whether a write may have been applied by it.
func (c *Client) judge(ctx context.Context, err error) (again, maybe bool) {
	var e *Error
	if errors.As(err, &e) {
		switch e.Status {
		case http.StatusTooManyRequests, http.StatusServiceUnavailable:
			return true, !e.notApplied()
		case http.StatusBadGateway, http.StatusGatewayTimeout: // a cold read, or the word of a proxy
			return true, !e.notApplied()
		}
		return false, e.Status >= 500 && !e.notApplied()
	}
	if isDial(err) || isHandshake(err) || errors.As(err, new(*unsentError)) {
		return ctx.Err() == nil, false // nothing was sent, or nothing of it was read
	}
	return ctx.Err() == nil && !errors.Is(err, errTooLarge), true
}

// rateLimit is how long a server that limits this client asks it to wait; 0 where it does not say.
func rateLimit(err error) time.Duration {
	var e *Error
	if errors.As(err, &e) && e.Status == http.StatusTooManyRequests {
		return e.retryAfter
	}
	return 0
}

// hasTime says whether a call can wait for a rate limit, after such waits before.
func (c *Client) hasTime(ctx context.Context, before, more time.Duration) bool {
	if end, ok := ctx.Deadline(); ok {
		return more < time.Until(end)
	}
	return before+more <= c.opts.AttemptTimeout
}

// isDial says that there was no connection to send anything on.
func isDial(err error) bool {
	var dial *net.OpError
	return errors.As(err, &dial) && dial.Op == "dial"
}

// backoff is the wait before round n, which counts from 1.
func (c *Client) backoff(n int, err error) time.Duration {
	d := backoff.Delay(c.opts.MinBackoff, c.opts.MaxBackoff, n, c.opts.Rand())
	var e *Error
	if errors.As(err, &e) {
		d = max(d, min(e.retryAfter, c.opts.MaxBackoff))
	}
	return d
}
