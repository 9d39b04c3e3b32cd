package sim

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// pendingCall is a request in progress on a node. It is implemented by *node.Pending.
type pendingCall interface {
	Outcome() (receipt ledger.Receipt, err error, done bool)
}

// A client performs one operation at a time.
type client struct {
	w       *World
	index   int32
	op      int32    // current operation; -1 for none
	tries   int      // attempts made for op
	open    *attempt // attempt in flight
	wakeGen uint32   // wake-up generation; older events are ignored
}

const (
	requestTimeout = 3 * time.Second        // request deadline
	clientTimeout  = 4 * time.Second        // time after which a client gives up on a silent node
	backoff        = 200 * time.Millisecond // mean pause before a retry
	maxTries       = 6
	keyOps         = 40 // operations after which a key is retired
)

func (w *World) startClients() {
	w.clients = make([]client, w.plan.Clients)
	for i := range w.plan.Keys {
		w.history.newKey(i)
	}
	for i := range w.clients {
		w.clients[i] = client{w: w, index: int32(i), op: -1}
		w.clients[i].sleep(w.upTo(time.Second))
	}
}

// resumeClients has the clients start new operations again.
func (w *World) resumeClients() {
	w.hasLoad = true
	for i := range w.clients {
		if c := &w.clients[i]; c.op < 0 {
			c.sleep(w.upTo(w.plan.Think))
		}
	}
}

func (h *history) newKey(slot int) {
	h.keys = append(h.keys, keyInfo{name: fmt.Appendf(nil, "key/%02d/%04d", slot, len(h.keys))})
}

// sleep schedules the client to wake after d and cancels any earlier wake-up.
func (c *client) sleep(d time.Duration) {
	c.wakeGen++
	c.w.push(event{at: c.w.now + d, kind: evClient, arg: c.index, incarnation: c.wakeGen, node: -1})
}

// wake retries, starts the next operation, or times out the attempt in flight.
func (c *client) wake(call uint32) {
	if call != c.wakeGen {
		return
	}
	w := c.w
	if a := c.open; a != nil {
		a.at.removePending(a)
		c.failAttempt(a, attemptUnknown)
		return
	}
	if c.op < 0 {
		if !w.hasLoad {
			return
		}
		c.op, c.tries = w.history.drawOperation(w, c.index), 0
	}
	c.sendAttempt()
}

// drawOperation generates a random operation.
func (h *history) drawOperation(w *World, client int32) int32 {
	r := w.rand
	o := operation{client: client, begin: w.now, observedSize: h.observedSize, keyCount: 1}
	switch k := r.IntN(20); {
	case k < 8:
		o.kind = opPut
	case k < 10:
		o.kind = opBatch
		o.keyCount = uint8(min(2+r.IntN(maxBatchKeys-1), w.plan.Keys))
	case k < 12:
		o.kind = opDelete
	case k < 19:
		o.kind = opGet
	default:
		o.kind = opStale
	}
	o.size = int32(8 + r.IntN(120))
	if r.IntN(12) == 0 {
		o.size = int32(w.plan.LargeSize/2 + r.IntN(w.plan.LargeSize))
	}
	op := int32(len(h.ops))
	live := h.keys[len(h.keys)-w.plan.Keys:]
	first := r.IntN(w.plan.Keys)
	for i := range o.keyCount {
		k := (first + int(i)) % w.plan.Keys
		o.keys[i] = int32(len(h.keys) - w.plan.Keys + k)
	}
	if w.bucket != nil && o.kind != opBatch && r.IntN(5) == 0 { // a key that is likely in old segments
		o.keys[0] = int32(r.IntN(len(h.keys)))
	}
	for _, k := range o.keys[:o.keyCount] {
		h.keys[k].ops = append(h.keys[k].ops, op)
	}
	if o.kind == opPut || o.kind == opDelete {
		o.idempotent = r.IntN(4) == 0
		switch last := h.keys[o.keys[0]].last; {
		case r.IntN(8) == 0 && o.kind == opPut:
			o.condition = ifAbsent
		case r.IntN(5) == 0 && last > 0:
			o.condition, o.expect = ifSeq, last-1
		}
	}
	h.ops = append(h.ops, o)
	if oldest := len(live[0].ops); oldest >= keyOps {
		h.newKey(len(h.keys) % w.plan.Keys) // retires the oldest key
	}
	return op
}

// sendAttempt sends the operation to a random node, or backs off if that node is down.
func (c *client) sendAttempt() {
	w := c.w
	r := w.nodes[w.rand.IntN(len(w.nodes))]
	c.tries++
	if c.tries > maxTries {
		c.giveUp(opNotDone)
		return
	}
	if r.node == nil {
		c.sleep(w.drawExp(backoff))
		return
	}
	o := &w.history.ops[c.op]
	if !o.uncertain { // no earlier attempt can have taken effect
		o.begin, o.observedSize = w.now, w.history.observedSize
	}
	if o.kind == opStale {
		if r.node.Driver().Probe().Rebuilding {
			c.sleep(w.drawExp(backoff))
			return
		}
		c.read(r)
		return
	}
	a := &attempt{op: c.op, number: int32(len(w.history.attempts)), at: r, client: c}
	w.history.attempts = append(w.history.attempts, a)
	deadline := r.clock().Add(requestTimeout)
	if o.kind == opGet {
		a.request = r.node.Driver().BeginBarrier(deadline)
	} else {
		cmd := w.history.buildCommand(a)
		// The leader holds proven writes only if there are no others, so a seed has one kind.
		cmd.IsProven = w.cfg.Seed%4 == 3
		a.request = r.node.Driver().Begin(cmd, deadline)
		r.observed.writes = append(r.observed.writes, timedWrite{attempt: a, deadline: deadline})
	}
	c.open = a
	r.pending = append(r.pending, a)
	if w.isTracing() {
		w.trace("client %d sends to node %d: %s %s, attempt %d", c.index, r.id, o.kind, w.history.keys[o.keys[0]].name, a.number)
	}
	c.sleep(clientTimeout)
	r.scheduleStep(evTurn)
}

// buildCommand returns the ledger command for an attempt. Its principal is the attempt number, so
// the final ledger shows the outcome of each attempt.
func (h *history) buildCommand(a *attempt) *ledger.Command {
	o := &h.ops[a.op]
	cmd := &ledger.Command{Principal: strconv.Itoa(int(a.number)), Ops: make([]ledger.WriteOp, o.keyCount)}
	if o.idempotent {
		cmd.IdempotencyKey = "op" + strconv.Itoa(int(a.op))
		cmd.RequestHash = merkle.Hash{byte(a.op), byte(a.op >> 8), byte(a.op >> 16), 1}
		cmd.Retention = time.Duration(a.op%3) * time.Second // short, so that compactions drop keys
	}
	for i := range cmd.Ops {
		w := &cmd.Ops[i]
		w.Op, w.Key = tlog.OpPut, h.keys[o.keys[i]].name
		if o.kind == opDelete {
			w.Op = tlog.OpDelete
		} else {
			w.Value = h.value(nil, a.op, i)
		}
	}
	switch o.condition {
	case ifAbsent:
		cmd.Ops[0].Conditions = []ledger.Condition{{Kind: ledger.IfNoneMatch, Any: true}}
	case ifSeq:
		cmd.Ops[0].Conditions = []ledger.Condition{{Kind: ledger.IfMatch, Seqs: []uint64{o.expect}}}
	}
	return cmd
}

// deliverResponses delivers completed requests to the clients waiting on the node.
func (r *replica) deliverResponses() {
	for i := 0; i < len(r.pending); {
		a := r.pending[i]
		receipt, err, done := a.request.Outcome()
		if !done {
			i++
			continue
		}
		r.pending = append(r.pending[:i], r.pending[i+1:]...)
		a.client.handleResponse(a, receipt, err)
	}
}

func (r *replica) removePending(a *attempt) {
	for i := range r.pending {
		if r.pending[i] == a {
			r.pending = append(r.pending[:i], r.pending[i+1:]...)
			return
		}
	}
}

// disconnect notifies the client that its connection broke.
func (a *attempt) disconnect() { a.client.failAttempt(a, attemptUnknown) }

// handleResponse handles a node's response to an attempt.
func (c *client) handleResponse(a *attempt, receipt ledger.Receipt, err error) {
	w := c.w
	o := &w.history.ops[a.op]
	if w.isTracing() {
		w.trace("client %d receives the result of attempt %d: %+v, %v", c.index, a.number, receipt, err)
	}
	var refused *nodeapi.Unavailable
	var failed *ledger.PreconditionError
	var missing *ledger.NotFoundError
	switch {
	case err == nil && o.kind == opGet:
		a.state, c.open = attemptCompleted, nil
		c.read(a.at)
	case err == nil:
		o.seq = receipt.FirstSeq
		w.history.checkReceipt(w, a, o, receipt)
		c.finish(a, opDone)
	case errors.As(err, &failed):
		o.found, o.seq = failed.Exists, failed.Seq
		c.finish(a, opNotMet)
	case errors.As(err, &missing):
		o.found, o.deleted, o.seq = missing.Tombstone, missing.Tombstone, missing.Seq
		c.finish(a, opNotMet)
	case errors.As(err, &refused) && refused.Reason == nodeapi.OutcomeUnknown:
		c.failAttempt(a, attemptUnknown)
	case errors.As(err, &refused):
		if refused.Reason == nodeapi.DiskFull {
			w.stats.NoSpace++
			if w.plan.Rate[NoFiles] > 0 && !w.mayHaveFullDisk() {
				w.failf("node %d reports a full disk, but no disk was ever full: %w", a.at.id, err)
			}
		}
		c.failAttempt(a, attemptRejected)
	case errors.As(err, new(*vfs.CorruptError)) && a.at.hasBitRot, a.at.disk.bad.explainsError(err), w.bucket.explainsError(err):
		if w.bucket.explainsError(err) {
			w.stats.Unavailable++
		}
		c.failAttempt(a, attemptRejected) // nothing was appended (see node.Write)
	default:
		w.failf("attempt %d of a %s of client %d at node %d: %w", a.number, o.kind, c.index, a.at.id, err)
	}
}

// checkReceipt checks a receipt against the responses that preceded the request.
func (h *history) checkReceipt(w *World, a *attempt, o *operation, receipt ledger.Receipt) {
	if receipt.Count != uint64(o.keyCount) {
		w.failf("attempt %d wrote %d keys, but its receipt counts %d", a.number, o.keyCount, receipt.Count)
	}
	if receipt.FirstSeq < o.observedSize {
		w.failf("attempt %d got seq %d, but %d entries were observed before it began", a.number, receipt.FirstSeq,
			o.observedSize)
	}
	if receipt.Replayed && !o.idempotent {
		w.failf("attempt %d has no idempotency key, but its receipt is a replay", a.number)
	}
	h.observedSize = max(h.observedSize, receipt.FirstSeq+receipt.Count)
	for i := range o.keyCount {
		k := &h.keys[o.keys[i]]
		k.last = max(k.last, receipt.FirstSeq+uint64(i)+1)
	}
}

// read reads the operation's key from the node's current state.
func (c *client) read(r *replica) {
	w := c.w
	h := &w.history
	o := &h.ops[c.op]
	key := &h.keys[o.keys[0]]
	l := r.node.Ledger()
	o.view = l.NextSeq()
	requests := w.stats.Requests
	e, err := l.Get(key.name, ledger.Selector{})
	if w.stats.Requests > requests {
		w.stats.ColdReads++
	}
	var missing *ledger.NotFoundError
	switch {
	case err == nil:
		o.found, o.seq = true, e.Seq
		h.checkRead(w, o, e)
	case errors.As(err, &missing):
		o.deleted, o.seq = missing.Tombstone, missing.Seq
	case w.bucket.explainsError(err):
		w.stats.Unavailable++
		c.sleep(w.drawExp(backoff))
		return
	case r.hasBitRot, r.disk.bad.explainsError(err):
		c.sleep(w.drawExp(backoff))
		return
	default:
		w.failf("read of %s at node %d: %w", key.name, r.id, err)
	}
	if o.kind == opGet {
		if o.view < o.observedSize {
			w.failf("node %d answered a linearizable read of client %d from %d entries, but %d were observed before it began", r.id, c.index, o.view, o.observedSize)
		}
		h.observedSize = max(h.observedSize, o.view)
		if o.found || o.deleted {
			key.last = max(key.last, o.seq+1)
		}
	}
	if w.isTracing() {
		w.trace("client %d reads %s at node %d: entry %d of %d, found %t", c.index, key.name, r.id, o.seq, o.view, o.found)
	}
	c.finish(nil, opDone)
}

// failAttempt records that an attempt was rejected or has an unknown outcome, then retries or
// abandons the operation.
func (c *client) failAttempt(a *attempt, state attemptState) {
	a.state, c.open = state, nil
	w := c.w
	o := &w.history.ops[a.op]
	if state == attemptUnknown {
		w.stats.Unknown++
		if o.kind != opGet && (!o.idempotent || w.rand.IntN(4) == 0) {
			c.giveUp(opUncertain)
			return
		}
		o.uncertain = o.kind != opGet
	} else {
		w.stats.Rejected++
	}
	c.sleep(w.drawExp(backoff))
}

// giveUp abandons the operation.
func (c *client) giveUp(state opState) {
	if c.w.history.ops[c.op].uncertain {
		state = opUncertain
	}
	c.finish(nil, state)
}

func (c *client) finish(a *attempt, state opState) {
	w := c.w
	if a != nil {
		a.state = attemptCompleted
	}
	o := &w.history.ops[c.op]
	o.state, o.end = state, w.now
	w.stats.Operations[state]++
	w.mixHash(uint64(c.op)<<8|uint64(state), o.seq)
	c.open, c.op = nil, -1
	if w.hasLoad {
		c.sleep(w.drawExp(w.plan.Think))
	} else {
		c.wakeGen++
	}
}
