package bank

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"math/rand/v2"
	"net/http"
	"sync"
	"syscall"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// pay repeats a random payment under its idempotency key until it has a receipt or a final
// rejection. A client with verifier keys proves it.
func (b *Bank) pay(ctx context.Context, c *client.Client, r *rand.Rand, id string) {
	amount, send, isProven := 1+r.Int64N(openingBalance), c.Batch, len(c.Verifiers()) > 0
	if isProven {
		send = c.BatchProven
	}
	ops := []client.BatchOp{
		{Op: client.OpPut, Key: journalPrefix + id, Value: []byte("1")},
		{Op: client.OpAdd, Key: fmt.Sprint(accountPrefix, r.IntN(accounts)), Amount: big.NewInt(-amount), Min: new(big.Int)},
		// One payee in nine is mistyped.
		{Op: client.OpAdd, Key: fmt.Sprint(accountPrefix, r.IntN(accounts+1)), Amount: big.NewInt(amount), If: client.IfExists()},
	}
	for isDone := false; !isDone && ctx.Err() == nil; {
		receipt, err := send(ctx, ops, id)
		if isFinal(err) {
			err = errDeclined
		}
		isDone = err == nil || err == errDeclined
		b.locked(func() {
			switch {
			case err == nil && isProven && !receipt.Committed:
				b.anomaly = cmp.Or(b.anomaly, fmt.Errorf("the proof of payment %s does not commit to it", id))
			case err == nil:
				b.committed[id] = receipt.LastSeq
				b.counts.Committed++
			case isDone:
				b.declined[id] = true
				b.counts.Declined++
			case errors.As(err, new(*client.OutcomeUnknownError)):
				b.counts.Unknown++
			}
		})
		b.handleFailure(ctx, err)
	}
}

// isFinal reports whether err is a final rejection.
func isFinal(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Final && !errors.As(err, new(*client.OutcomeUnknownError))
}

// A delayer is a transport that keeps a copy of some batches, and delivers it after later ones.
type delayer struct {
	next http.RoundTripper
	bank *Bank

	mu   sync.Mutex
	rand *rand.Rand
	held []*http.Request
}

// DelayRequests returns a transport for one teller. It delays some batches until the client has
// given up on them, and duplicates others.
func (b *Bank) DelayRequests(next http.RoundTripper, seed uint64, number int) http.RoundTripper {
	return &delayer{next: next, bank: b, rand: rand.New(rand.NewPCG(^seed, uint64(number)))}
}

func (d *delayer) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path != "/v1/batch" {
		return d.next.RoundTrip(r)
	}
	body, err := io.ReadAll(r.Body)
	if err = cmp.Or(err, r.Body.Close()); err != nil {
		return nil, err
	}
	clone := func() *http.Request {
		c := r.Clone(r.Context())
		c.Body = io.NopCloser(bytes.NewReader(body))
		return c
	}
	var due *http.Request
	d.mu.Lock()
	if len(d.held) > 0 && d.rand.IntN(3) == 0 {
		due, d.held = d.held[0], d.held[1:]
	}
	fate := d.rand.IntN(8)
	if fate < 2 {
		d.held = append(d.held, clone())
	}
	d.mu.Unlock()
	if due != nil {
		d.deliver(r.Context(), due)
	}
	if fate == 0 {
		return nil, syscall.ECONNRESET
	}
	return d.next.RoundTrip(clone())
}

// deliver sends a request whose client is no longer waiting.
func (d *delayer) deliver(ctx context.Context, r *http.Request) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // A paused node keeps the request.
	defer cancel()
	resp, err := d.next.RoundTrip(r.WithContext(ctx))
	if err != nil {
		return
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); bytes.Contains(body, []byte(client.CodeAttemptCancelled)) {
		d.bank.locked(func() { d.bank.counts.Cancelled++ })
	}
}
