package dishonest

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// An Environment runs the node of a search. The node starts empty and unprotected, with a key store
// and an archive.
type Environment struct {
	// Node sends a request to the current node, whatever the host of its URL.
	Node http.RoundTripper
	// Restore replaces the node with one that was restored from a backup. It returns once that
	// node has signed its entries.
	Restore func(backup objstore.Store, adminKey string)
}

// Options configure a Search.
type Options struct {
	Environment
	Seed   uint64
	Steps  int    // each makes a few calls of one kind
	Relay  *Relay // the endpoint of Client
	Client Client
	// Reached counts the kinds of calls, the behaviors and the alterations that the search has used.
	Reached map[string]int
	// IsVerbose logs every call.
	IsVerbose bool
}

// A search is the state of one seed.
type search struct {
	Options
	t      *testing.T
	rand   *rand.Rand
	ledger *ledger
	kinds  []*callKind // those of the client, repeated by their frequency

	identity Identity
	opened   int // the number of clients so far
	isTenant bool
	pins     []tlog.Checkpoint // of the current history, oldest first
	// known is a number of entries that the client is known to know of, and written is the part of that
	// which its own receipts show.
	known, written uint64
	// hasUnprovenReceipt indicates that a dishonest relay may have given the client a receipt that it
	// cannot check. The client's later accusations may then be right.
	hasUnprovenReceipt bool
}

// Search runs one seed, and fails the test at the first false result.
func Search(t *testing.T, o Options) {
	s := &search{Options: o, t: t, rand: rand.New(rand.NewPCG(o.Seed, 0)), ledger: newLedger(t, o.Seed, o.Environment)}
	o.Relay.ledger, o.Relay.rand, o.Relay.plan.behavior = s.ledger, rand.New(rand.NewPCG(o.Seed, 2)), forwarding
	s.identity = Identity{AccessKey: s.ledger.adminKey, VerifierKey: s.ledger.verifierKey()}
	s.isTenant = s.oneIn(3)
	if s.isTenant {
		s.identity.AccessKey = s.ledger.addKey("tenant", "writer", shopPrefix)
	}
	s.ledger.putBatch()
	s.ledger.putEncrypted()
	s.ledger.appendLostTransfers()
	s.ledger.change(6)
	s.ledger.backUp()
	s.selectKinds()
	s.reopen()
	for range o.Steps {
		s.maintain()
		s.step(pick(s.rand, s.kinds))
	}
}

// Required returns the names in Options.Reached that a few seeds must reach with a Go client.
func Required() (names []string) {
	for _, kind := range callKinds {
		names = append(names, string(kind.op))
	}
	for _, b := range slices.Concat(readBehaviors, writeBehaviors) {
		names = append(names, string(b))
	}
	for _, a := range slices.Concat(readAlterations, writeAlterations, paymentAlterations) {
		names = append(names, a.name)
	}
	names = append(names, continuedCursor, continuedAfterRestore, continuedInvalidCursor)
	slices.Sort(names)
	return slices.Compact(names)
}

func (s *search) oneIn(n int) bool { return s.rand.IntN(n) == 0 }

func (s *search) selectKinds() {
	for i := range callKinds {
		kind := &callKinds[i]
		needsAdmin := slices.Contains([]Op{Erase, SubjectRecords, ErasureReceipt}, kind.op)
		if s.Client.Supports(Call{Op: kind.op}) && !(needsAdmin && s.isTenant) {
			s.kinds = append(s.kinds, slices.Repeat([]*callKind{kind}, kind.weight)...)
		}
	}
}

func (s *search) maintain() {
	switch choice := s.rand.IntN(10); {
	case choice == 0:
		s.ledger.backUp()
	case choice == 1:
		pick(s.rand, []func(){s.ledger.compact, s.ledger.evict})()
	case choice < 5:
		s.pins = append(s.pins, s.ledger.checkpoint().Checkpoint)
	}
	s.ledger.readNewEntries()
}

// reopen starts a new client with no pin, an old pin or a current one.
func (s *search) reopen() {
	s.identity.Pin = tlog.Checkpoint{}
	switch choice := s.rand.IntN(5); {
	case choice == 0:
		s.identity.Pin = s.ledger.checkpoint().Checkpoint
	case choice < 3 && len(s.pins) > 0:
		s.identity.Pin = pick(s.rand, s.pins)
	}
	s.opened++
	s.identity.UnprovenWrites = s.opened%3 == 0
	s.Client.Open(s.identity)
	s.known, s.written, s.hasUnprovenReceipt = s.identity.Pin.Size, 0, false
}

// restore loses the entries since the last backup. The operator gives the clients the new verifier key.
func (s *search) restore() {
	s.ledger.restore()
	s.identity.VerifierKey, s.pins = s.ledger.verifierKey(), nil
	s.reopen()
}

var (
	readBehaviors = []behavior{forwarding, forwarding, lagging, balancing, startingOlder,
		replayingFirst, replayingFirst, replayingFirst, replayingSome, altering, altering, altering}
	writeBehaviors = []behavior{forwarding, balancing, replayingFirst, replayingSome, altering, altering,
		sendingTwice, sendingTwice, sendingTwice}
	paymentBehaviors = slices.Concat(writeBehaviors, slices.Repeat([]behavior{altering}, 6))
)

func (s *search) drawPlan(c *Call) plan {
	behaviors, alterations := readBehaviors, readAlterations
	switch {
	case len(c.Transfers) > 0 || c.Op == ChangeTerms:
		behaviors, alterations = paymentBehaviors, slices.Concat(writeAlterations, paymentAlterations, paymentAlterations)
	case len(c.Writes) > 0 || c.Op == Erase:
		behaviors, alterations = writeBehaviors, writeAlterations
	}
	p := plan{
		behavior:   pick(s.rand, behaviors),
		first:      1 + s.rand.IntN(pick(s.rand, []int{3, 8, 25})),
		alteration: pick(s.rand, alterations),
		affectsAll: s.oneIn(2),
	}
	if s.oneIn(4) {
		remaining := 3 // A transaction could otherwise conflict without end.
		p.between = func() {
			s.ledger.change(min(remaining, 1))
			remaining = max(remaining-1, 0)
		}
	}
	return p
}

// step makes a call under a random plan, after the calls that prepare it.
func (s *search) step(kind *callKind) {
	seed, continues := s.rand.Uint64(), s.oneIn(2)
	prepare := func() *trial {
		tr := s.newTrial(kind, kind.drawCall(s.ledger, seed))
		if continues && s.Client.Supports(tr.call) {
			s.continueList(tr)
		}
		return tr
	}
	drawn := kind.drawCall(s.ledger, seed)
	if !s.Client.Supports(drawn) {
		return
	}
	p := s.drawPlan(&drawn)
	if p.behavior == replayingFirst || p.behavior == replayingSome {
		// The relay records the same kind of call in an earlier state.
		earlier := prepare()
		s.reopenSometimes()
		p.tape = s.run(earlier, plan{behavior: forwarding})
	}
	s.ledger.change(1 + s.rand.IntN(4))
	tr := prepare()
	if !s.Client.Supports(tr.call) {
		return
	}
	if tr.call.After != "" && s.oneIn(8) {
		s.restoreUnder(tr, &p)
	}
	s.ledger.change(s.rand.IntN(3)) // Without a change, a period ends on an idle ledger.
	s.reopenSometimes()
	s.run(tr, p)
}

func (s *search) reopenSometimes() {
	if s.hasUnprovenReceipt || !s.oneIn(4) {
		s.reopen()
	}
}

// run makes a call, judges its result, and returns the responses that the client has received.
func (s *search) run(tr *trial, p plan) []exchange {
	s.t.Helper()
	s.ledger.readNewEntries()
	tr.begin(p.behavior)
	served, log := s.Relay.follow(p, func() { tr.result = s.Client.Do(tr.call) })
	s.ledger.readNewEntries()
	if tr.call.Op == Erase {
		s.ledger.noteErasures()
	}
	err := tr.judge()
	if err != nil || s.IsVerbose {
		s.t.Logf("a client that knew of %d of %d entries (tenant: %t), with a relay that is to %s\ncall: %v\nresult: %v\n%s",
			tr.known, tr.sizeAtStart, s.isTenant, p.behavior, tr.call, tr.result, strings.Join(log, "\n"))
	}
	if err != nil {
		s.t.Fatalf("%s: %v", tr.call.Op, err)
	}
	s.learnFrom(tr)
	s.Reached[string(tr.call.Op)]++
	s.Reached[string(p.behavior)]++
	if p.behavior == altering || p.behavior == sendingTwice {
		s.Reached[p.alteration.name]++
	}
	return served
}

// learnFrom notes the checkpoints and receipts that the client has accepted.
func (s *search) learnFrom(tr *trial) {
	r := &tr.result
	s.known = max(s.known, r.Checkpoint)
	for _, item := range r.Items {
		s.known = max(s.known, item.Checkpoint)
	}
	if len(tr.call.Writes) == 0 || r.Seq == nil {
		return
	}
	s.written = max(s.written, *r.Seq+1)
	s.known = max(s.known, s.written)
	if r.Checkpoint == 0 && !tr.behavior.isHonest() {
		s.hasUnprovenReceipt = true
	}
}
