package witness

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// Options configures a Cosigner. Zero fields take their defaults.
type Options struct {
	Policy *Policy
	// Timeout limits both the wait for a checkpoint's cosignatures and each request. The default is
	// 5 s.
	Timeout time.Duration
	// Required allows publishing only checkpoints that satisfy the policy.
	Required bool
	// Proof returns the consistency proof between the ledger's trees of the sizes from and to.
	Proof func(from, to uint64) ([]merkle.Hash, error)
	// Published, if set, returns the ledger's published checkpoint. If another member is the one
	// that queries the witnesses, Status uses this checkpoint to learn which of them have cosigned.
	Published func() sign.Signed

	Logger     *slog.Logger          // optional
	Registerer prometheus.Registerer // optional
	Transport  http.RoundTripper     // optional; by default the Cosigner creates its own
}

// linger is how long a checkpoint that satisfies the policy waits for the remaining witnesses.
// Monitors may want more cosignatures than the policy requires.
const linger = 200 * time.Millisecond

// A Cosigner collects cosignatures. It is safe for concurrent use.
type Cosigner struct {
	o        Options
	client   *http.Client
	ctx      context.Context // context for requests, which may outlive the round that started them
	stop     context.CancelFunc
	requests sync.WaitGroup

	round   sync.Mutex    // serializes Cosign; taken before mu
	updated chan struct{} // capacity 1; signaled when a response is processed

	mu             sync.Mutex
	scheduler      *scheduler // guarded by mu
	policyMismatch error      // why the policy does not match the ledger's checkpoints; guarded by mu
	lastNote       string     // last note examined by Status; guarded by mu
	metrics        *metrics
}

// New returns a Cosigner. The policy must pass [Policy.Askable].
func New(o Options) *Cosigner {
	o.Timeout = cmp.Or(o.Timeout, 5*time.Second)
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	if o.Published == nil {
		o.Published = func() sign.Signed { return sign.Signed{} }
	}
	if o.Transport == nil {
		o.Transport = dial.ProxyNamer{Transport: newTransport()}
	}
	c := &Cosigner{o: o, client: &http.Client{Transport: o.Transport, CheckRedirect: noRedirects}, updated: make(chan struct{}, 1),
		scheduler: newScheduler(o.Policy)}
	c.ctx, c.stop = context.WithCancel(context.Background())
	c.metrics = newMetrics(c)
	c.metrics.set.MustRegister(o.Registerer)
	return c
}

// Close cancels the requests in flight and waits for them. Cosign must not be called afterward.
func (c *Cosigner) Close() {
	c.stop()
	c.requests.Wait()
	c.metrics.set.Unregister()
	c.client.CloseIdleConnections()
}

// Cosign asks the witnesses to cosign a checkpoint that the ledger has signed, and returns the note
// with the cosignatures that arrived in time. enough reports whether it may be published; if not,
// err explains why. Cosign takes at most Options.Timeout and returns earlier if there is nothing
// left to wait for. Concurrent calls are serialized.
func (c *Cosigner) Cosign(ctx context.Context, signed sign.Signed) (note string, enough bool, err error) {
	c.round.Lock()
	defer c.round.Unlock()
	began := time.Now()
	if err := c.beginRound(signed, began); err != nil {
		return signed.Note, false, err
	}
	end := time.NewTimer(c.o.Timeout)
	defer end.Stop()
	var satisfied <-chan time.Time // nil until the policy is satisfied
	for {
		lacks, wait := c.sendDueRequests(began.Add(c.o.Timeout))
		if wait < 0 {
			return c.roundResult(ctx)
		}
		if lacks == "" && satisfied == nil {
			satisfied = time.After(linger)
		}
		var due <-chan time.Time
		if wait > 0 {
			due = time.After(wait)
		}
		select {
		case <-c.updated:
		case <-due:
		case <-satisfied:
			return c.roundResult(ctx)
		case <-end.C:
			return c.roundResult(ctx)
		case <-ctx.Done():
			return c.roundResult(ctx)
		}
	}
}

func (c *Cosigner) beginRound(signed sign.Signed, now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.policyMismatch
	c.policyMismatch = c.o.Policy.checkLog(&signed)
	if c.policyMismatch != nil && before == nil {
		c.o.Logger.Error("witness policy does not match this ledger; verifiers that use it will reject all checkpoints", "problem", c.policyMismatch)
	}
	return c.scheduler.setTarget(signed, now)
}

// sendDueRequests sends the requests that are due. It returns what the policy still lacks and the
// time until the next request is due. wait is 0 if only responses are outstanding, and negative if
// nothing more can arrive before end.
func (c *Cosigner) sendDueRequests(end time.Time) (lacks string, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	for _, a := range c.scheduler.dueRequests(now) {
		c.requests.Go(func() { c.runRequest(&a) })
	}
	lacks = c.o.Policy.Lacks(c.scheduler.signed)
	awaited, next := c.scheduler.pendingWork()
	switch more := !next.IsZero() && next.Before(end) && lacks != ""; {
	case more:
		return lacks, max(next.Sub(now), time.Millisecond)
	case awaited:
		return lacks, 0
	}
	return lacks, -1
}

// runRequest sends one request and records the result.
func (c *Cosigner) runRequest(a *request) {
	ctx, cancel := dial.WithTimeout(c.ctx, c.o.Timeout)
	defer cancel()
	w := &c.o.Policy.Witnesses[a.witness]
	var proof []merkle.Hash
	var err error
	if a.old > 0 && a.old < a.size {
		proof, err = c.o.Proof(a.old, a.size)
	}
	if err != nil {
		c.o.Logger.Warn("cannot query witness: failed to build the consistency proof", "witness", w.Name, "from", a.old, "to", a.size, "error", err)
		c.updateScheduler(func(r *scheduler) { r.cancelRequest(a, time.Now()) })
		return
	}
	c.metrics.requests[a.witness].Inc()
	got := sendRequest(ctx, c.client, w.URL, a, proof)
	if c.ctx.Err() != nil {
		return // this node is shutting down; do not blame the witness
	}
	c.updateScheduler(func(r *scheduler) {
		if r.handleResponse(a, got, time.Now()) {
			c.logTrouble(w, &r.states[a.witness])
		}
	})
}

func (c *Cosigner) updateScheduler(change func(*scheduler)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(c.scheduler)
	select {
	case c.updated <- struct{}{}:
	default:
	}
}

func (c *Cosigner) logTrouble(w *Witness, s *witnessState) {
	switch s.trouble {
	case "":
		c.o.Logger.Info("witness resumed cosigning", "witness", w.Name)
	case Ahead, Forked:
		c.o.Logger.Error("a witness does not agree with this ledger", "witness", w.Name, "problem", s.detail)
	default:
		c.o.Logger.Warn("witness is not cosigning", "witness", w.Name, "problem", s.detail)
	}
}

// roundResult returns the result of a Cosign round.
func (c *Cosigner) roundResult(ctx context.Context) (note string, enough bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err = ctx.Err(); err == nil && c.o.Required {
		err = c.checkSatisfied()
	}
	return c.scheduler.cosignedNote(), err == nil, err
}

// checkSatisfied returns an error explaining why the checkpoint does not satisfy the policy, or
// nil. The caller must hold mu.
func (c *Cosigner) checkSatisfied() error {
	if c.policyMismatch != nil {
		return c.policyMismatch
	}
	lacks := c.o.Policy.Lacks(c.scheduler.signed)
	if lacks == "" {
		return nil
	}
	for i := range c.scheduler.states {
		s, detail := &c.scheduler.states[i], c.scheduler.states[i].detail
		if s.inFlight && detail == "" {
			detail = timedOut
		}
		if detail != "" && !c.scheduler.signed.Has(i) {
			lacks += "; " + c.o.Policy.Witnesses[i].Name + ": " + detail
		}
	}
	const longest = 1000
	return errors.New(lacks[:min(len(lacks), longest)])
}
