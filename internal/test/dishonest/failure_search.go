package dishonest

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
)

// A FallibleClient is a Client whose HTTP client and clocks the search for failures can choose.
type FallibleClient interface {
	Client
	// Transports returns the values that Identity.Transport can have.
	Transports() []Transport
}

// A Suspender is a FallibleClient whose process can be suspended.
type Suspender interface {
	// Suspend moves the client's clocks during a call. The client notices nothing before meanwhile
	// has returned.
	Suspend(s Suspension, meanwhile func())
}

// A Suspension is how far each clock of a process has moved when it resumes.
type Suspension struct{ Wall, Monotonic time.Duration }

// A Transport is a kind of HTTP client.
type Transport string

// The kinds of HTTP clients. Those that retry do so after a connection error or a 502, 503 or 504.
const (
	Plain            Transport = "plain"
	Wrapped          Transport = "wrapped"  // as for tracing
	Detached         Transport = "detached" // replaces the context of a request
	Hookless         Transport = "hookless" // calls no trace hooks
	Retrying         Transport = "retrying"
	RetryingDetached Transport = "retrying detached"
	RetryingHookless Transport = "retrying hookless"
	RetryingFetch    Transport = "retrying fetch"
)

func (t Transport) retries() bool { return strings.HasPrefix(string(t), string(Retrying)) }

// hidesRetries reports whether the ledger's client cannot see that a request is sent again.
func (t Transport) hidesRetries() bool { return t.retries() && t != Retrying }

// The names in Reached of the situations that are no call, fault or transport.
const (
	sharedList      = "a list of writes"
	forgottenKey    = "a forgotten idempotency key"
	rejectedAsLate  = "a late resend that has lost its age"
	repeatedWithKey = "a repeat with the error's key"
	refusedCall     = "a call whose connections are all refused"

	bothClocks   = "a suspension with the monotonic clock"
	wallClock    = "a suspension without the monotonic clock"
	clockSetBack = "a suspension with the wall clock set back"
)

// failureOps are repeated by their frequency.
var failureOps = []Op{Put, PutStream, Delete, Add, Add, Batch, Transact, Pay, Reserve, Capture, Void,
	Buffer, Buffer, Concurrent, Concurrent}

// RequiredFailures returns the names in Reached that a few seeds must reach with a GoClient.
func RequiredFailures() []string {
	names := []string{sharedList, forgottenKey, rejectedAsLate, repeatedWithKey, refusedCall, bothClocks, wallClock, clockSetBack}
	for _, op := range failureOps {
		names = append(names, string(op))
	}
	for _, f := range faults {
		names = append(names, string(f))
	}
	for _, t := range goTransports {
		names = append(names, string(t))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// windowSize replaces the 100,000 writes after which a node can forget an idempotency key.
const windowSize = 32

// FailureOptions configure SearchFailures.
type FailureOptions struct {
	Seed      uint64
	Steps     int    // each makes one call, and may repeat it
	Relay     *Relay // the endpoint of Client
	Client    FallibleClient
	Reached   map[string]int // counts the calls, faults and situations
	IsVerbose bool           // logs every call
}

// A failureSearch is the state of one seed.
type failureSearch struct {
	FailureOptions
	t          *testing.T
	rand       *rand.Rand
	ledger     *ledger
	nodeOffset atomic.Int64 // of the node's wall clock
	keys       int          // the number of keys that were drawn
}

// SearchFailures runs one seed against a node of its own, and fails the test for each write that is
// applied twice or reported wrongly.
func SearchFailures(t *testing.T, o FailureOptions) {
	s := &failureSearch{FailureOptions: o, t: t, rand: rand.New(rand.NewPCG(o.Seed, 0))}
	running := nodetest.Start(t, nodetest.ServerOptions{UsesPipes: true, EditOptions: s.editNodeOptions})
	s.ledger = newLedger(t, o.Seed, Environment{Node: running.Transport})
	o.Relay.ledger, o.Relay.rand, o.Relay.plan.behavior = s.ledger, rand.New(rand.NewPCG(o.Seed, 2)), forwarding
	s.ledger.checkpoint() // It waits until the node signs.

	verifierKey := s.ledger.verifierKey()
	for step := range o.Steps {
		id := Identity{AccessKey: s.ledger.adminKey, VerifierKey: verifierKey, Transport: pick(s.rand, o.Client.Transports())}
		id.SkipsProofs = !s.oneIn(3)
		id.UnprovenWrites = step%3 == 0
		s.step(id)
	}
}

func (s *failureSearch) editNodeOptions(o *node.Options, _ *httpapi.Options) {
	o.Seed = s.Seed
	o.Wall = func() time.Time { return time.Now().Add(time.Duration(s.nodeOffset.Load())) }
	// The field is unexported, so that no configuration can make the members of a cluster differ.
	field := reflect.ValueOf(&o.Ledger).Elem().FieldByName("windowSize")
	*(*int)(field.Addr().UnsafePointer()) = windowSize
}

func (s *failureSearch) oneIn(n int) bool { return s.rand.IntN(n) == 0 }

// newKey returns a key that no other write has, and that is no part of another key.
func (s *failureSearch) newKey() string {
	s.keys++
	return fmt.Sprintf("%sonce-%05d", shopPrefix, s.keys)
}

// drawWrite returns a write of a new key. The ledger rejects a few of them.
func (s *failureSearch) drawWrite(op Op) Write {
	w := Write{Op: string(op), Key: s.newKey()}
	switch op {
	case Put:
		w.Value, w.IfAbsent = "1", s.oneIn(4)
	case Delete:
		s.ledger.write(client.BatchOp{Op: client.OpPut, Key: w.Key, Value: []byte("0")})
	case Add:
		w.Amount, w.Min = pick(s.rand, []int64{100, 100, 100, 100, -100}), new(int64(0))
	}
	return w
}

func (s *failureSearch) drawCall(op Op, hasOwnKey bool) Call {
	c := Call{Op: op}
	switch op {
	case Put, Delete, Add:
		c.Writes = []Write{s.drawWrite(op)}
	case PutStream:
		c.Writes = []Write{s.drawWrite(Put)}
	case Batch:
		c.Writes = []Write{s.drawWrite(Add), s.drawWrite(Put)}
	case Transact:
		c.Keys, c.Writes = accountKeys[:1], []Write{{Op: "put", Key: s.newKey(), Value: "1"}}
	case Pay:
		for range pick(s.rand, []int{1, 1, 3}) {
			adds := []Write{{Op: "add", Key: s.newKey(), Amount: -5}, {Op: "add", Key: s.newKey(), Amount: 5}}
			c.Transfers = append(c.Transfers, Transfer{Key: s.newKey(), Adds: adds})
		}
	case Reserve, Capture, Void:
		return s.drawNewHold(op)
	case Buffer:
		for range 2 + s.rand.IntN(5) {
			c.Writes = append(c.Writes, s.drawWrite(Put))
		}
	case Concurrent:
		ops := pick(s.rand, [][]Op{{Put, Put, Delete}, {Add, Batch}})
		for range 8 {
			c.Calls = append(c.Calls, s.drawCall(pick(s.rand, ops), hasOwnKey))
		}
	}
	if hasOwnKey && c.takesKey() {
		c.IdempotencyKey = fmt.Sprint("call-", s.keys)
	}
	return c
}

// takesKey reports whether the call can be repeated with the idempotency key of its error.
func (c *Call) takesKey() bool {
	return slices.Contains([]Op{Put, PutStream, Delete, Add, Batch}, c.Op)
}

func (s *failureSearch) drawPlan(tr *failureTrial) *failurePlan {
	p := &failurePlan{repeatsLast: s.oneIn(4), sparesReads: !s.oneIn(4), errorSeed: s.rand.Uint64(), dropsAge: s.oneIn(5),
		outageAfter: pick(s.rand, []int{-1, -1, -1, -1, -1, -1, -1, 0, 1, 1, 2, 3}), fates: map[string]*fate{}}
	for range 1 + s.rand.IntN(4) {
		p.faults = append(p.faults, pick(s.rand, faults))
	}
	for _, key := range tr.call.writtenKeys() {
		p.fates[key] = new(fate)
	}

	suspender, canSuspend := s.Client.(Suspender)
	if canSuspend && s.oneIn(3) {
		p.suspendAt, p.suspendsBefore = pick(s.rand, []int{1, 1, 2, 3}), s.oneIn(8)
		clocks := pick(s.rand, []string{bothClocks, wallClock, wallClock, clockSetBack})
		p.suspend = func(length time.Duration) {
			tr.clocks = clocks
			s.suspend(suspender, clocks, length)
		}
	}
	return p
}

// suspend suspends the client, while others write enough for the node to forget its idempotency keys.
func (s *failureSearch) suspend(c Suspender, clocks string, length time.Duration) {
	suspensions := map[string]Suspension{
		bothClocks:   {Wall: length, Monotonic: length},
		wallClock:    {Wall: length},
		clockSetBack: {Wall: -time.Hour, Monotonic: length},
	}
	began := time.Now()
	c.Suspend(suspensions[clocks], func() {
		s.nodeOffset.Add(int64(max(length-time.Since(began), 0)))
		w := s.ledger.admin.NewWriter(nil)
		for range windowSize + 1 {
			s.ledger.must(w.Write(s.t.Context(), client.BatchOp{Op: client.OpPut, Key: foreignKey, Value: []byte("1")}))
		}
		s.ledger.must(w.Flush(s.t.Context()))
	})
}

// step makes one call with a new client, under a random plan.
func (s *failureSearch) step(id Identity) {
	tr := &failureTrial{failureSearch: s, transport: id.Transport}
	tr.call = s.drawCall(pick(s.rand, failureOps), s.oneIn(4))
	for !s.Client.Supports(tr.call) {
		tr.call = s.drawCall(pick(s.rand, failureOps), true)
	}
	tr.plan = s.drawPlan(tr)
	s.ledger.readNewEntries()
	tr.sizeAtStart = s.ledger.size()
	s.Client.Open(id)

	var result Result
	s.Relay.setDown(tr.plan.outageAfter == 0)
	_, log := s.Relay.follow(plan{behavior: failing, failures: tr.plan}, func() { result = s.Client.Do(tr.call) })
	s.Relay.setDown(false)
	s.ledger.readNewEntries()

	err := tr.judge(tr.call, result)
	if err != nil || s.IsVerbose {
		s.t.Logf("HTTP client: %s; proofs: %t; unproven writes: %t; drops the age: %t; outage after: %d; %s\ncall: %v\nresult: %v\n%s",
			id.Transport, !id.SkipsProofs, id.UnprovenWrites, tr.plan.dropsAge, tr.plan.outageAfter, tr.clocks, tr.call, result, strings.Join(log, "\n"))
	}
	if err != nil {
		s.t.Errorf("%s with a %s client: %v", tr.call.Op, id.Transport, err)
	}
	for _, name := range append(tr.plan.reached, string(tr.call.Op), string(id.Transport), tr.clocks) {
		s.Reached[name]++
	}
}

// writtenKeys returns the keys of all writes of the call. The key of its record stands for a transfer.
func (c *Call) writtenKeys() (keys []string) {
	if slices.Contains(holdOps, c.Op) {
		return []string{c.holdRecordKey()}
	}
	for _, w := range c.Writes {
		keys = append(keys, w.Key)
	}
	for _, t := range c.Transfers {
		keys = append(keys, t.Key)
	}
	for _, part := range c.Calls {
		keys = append(keys, part.writtenKeys()...)
	}
	return keys
}
