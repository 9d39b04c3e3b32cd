package transferplan

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
)

// The errors of a transfer that this package detects, besides transfer.ErrAboveHold.
var (
	ErrHoldNotFound = errors.New("no hold has this key; repeat the call once its reservation has arrived")
	ErrHoldNotDue   = errors.New("the hold has not reached its deadline")
	ErrUndecided    = errors.New("an earlier transfer of the list has no outcome, and could change this one's; repeat both in their order")
	ErrSaltReused   = errors.New("the salt belongs to another transfer; choose a random one for each call, or omit it")
	ErrOvertaken    = errors.New("other writes keep changing what the transfer depends on; try again")
)

// maxIdleRuns limits the consecutive runs that settle nothing. Each decline below terms.Level takes two, and
// starts again if its account changes between them.
const maxIdleRuns = 200

// An Env is the node in which a Plan runs.
type Env struct {
	Ledger *ledger.Ledger
	Keys   *subject.Keys // nil without a key store
	Now    func() time.Time
	// DeclinesInApply reports whether the cluster has the feature level for a command.Decision.
	DeclinesInApply func() bool
}

// A Caller is the sender of a list.
type Caller interface {
	// Principal returns the name of the caller's access key, or "" in an unprotected ledger.
	Principal() string
	// CheckKey returns an error unless the caller may read and write a key.
	CheckKey(key string) error
	// Admit returns an error unless the caller may write cmd, and sets the fields that depend on the caller.
	Admit(cmd *ledger.Command) error
	// IsRejection reports whether the error of a transfer would recur if the caller merely repeated it.
	IsRejection(r *Result) bool
}

// A Result is the outcome of one request, or the reason why it has none.
type Result struct {
	Outcome string // a constant of package transfer; empty with Err
	Entry          // that gives the outcome
	Record  *transfer.Record
	Reason  *transfer.Reason // of a decline, or of a conflict with the closing of a hold

	// IsOwn indicates that this call has written the record. Only then are the next two fields set.
	IsOwn    bool
	Value    []byte   // the encoded record
	Balances []string // after each add and the tally, if the record is applied

	Err error
	Cmd *ledger.Command // the command to whose ops Err can refer; may be nil
}

// An Entry identifies a value in the ledger.
type Entry struct {
	Key       string
	Seq       uint64
	Time      int64 // microseconds since the epoch
	Principal string
}

func (r *Result) isSettled() bool { return r.Outcome != "" || r.Err != nil }

// A Plan decides one list. It is not safe for concurrent use.
type Plan struct {
	Results []Result // one for each request
	// Undecided has the keys and the accounts that the transfers without an outcome have added to those of
	// the list, in the form of transfer.UndecidedKey.
	Undecided []string

	env    Env
	caller Caller
	list   *transfer.List

	next      int // the earlier requests are settled
	run       []step
	maxRun    int
	idleRuns  int // since next has last advanced
	undecided map[string]bool
	outages   outages
	decline   *step // the next run, if it is set; see bridge.go
}

// A step is a request in a run.
type step struct {
	index  int
	record *transfer.Record
	cmd    *ledger.Command
	// expectsDebit indicates a sweep whose debit can fail only if its account has changed since it was read.
	expectsDebit bool
}

// New returns the plan for a valid list.
func New(env Env, caller Caller, list *transfer.List) *Plan {
	p := &Plan{Results: make([]Result, len(list.Requests)), env: env, caller: caller, list: list, maxRun: transfer.MaxListed}
	p.undecided = make(map[string]bool, len(list.Undecided))
	for _, key := range list.Undecided {
		p.undecided[key] = true
	}
	return p
}

// IsDone reports whether every request has its result.
func (p *Plan) IsDone() bool {
	for p.next < len(p.Results) && p.Results[p.next].isSettled() {
		p.next++
		p.idleRuns = 0
	}
	return p.next == len(p.Results)
}

// ReadsLedger reports whether planning reads the ledger. The node must then have caught up since the call,
// or it could miss a reservation, or an erasure.
func (p *Plan) ReadsLedger() bool {
	for i := range p.list.Requests {
		if readsLedger(&p.list.Requests[i]) {
			return true
		}
	}
	return false
}

// readsLedger reports whether r cannot become a command before its records have been read. A redelivery with a
// subject must not be encrypted, because that would create a new key for a subject that was erased since.
// One that is forced must get its outcome, even if its book is gone.
func readsLedger(r *transfer.Request) bool {
	return r.FollowsReservation() || r.Sweep != nil || r.Subject != "" || accounts.CheckNoForce(r.Adds) != nil
}

// NextRun returns the commands to write as one chain. There may be none, if it has settled requests without
// any. An error concerns the cluster, and ends the plan.
func (p *Plan) NextRun(ctx context.Context) ([]*ledger.Command, error) {
	p.run = p.run[:0]
	if p.decline != nil {
		p.run, p.decline = append(p.run, *p.decline), nil
		return []*ledger.Command{p.run[0].cmd}, nil
	}

	if p.idleRuns >= maxIdleRuns {
		p.fail(step{index: p.next}, ErrOvertaken)
	}

	declinesInApply := p.env.DeclinesInApply()
	if !declinesInApply {
		p.maxRun = 1
	}

	var cmds []*ledger.Command
	keysOfRun := make(map[string]bool)
	for i := p.next; i < len(p.Results) && len(cmds) < p.maxRun; i++ {
		r := &p.list.Requests[i]
		if p.Results[i].isSettled() {
			continue
		}
		readsRun := (readsLedger(r) && keysOfRun[r.Key]) || (r.Sweep != nil && p.runAddsTo(r.Sweep.From))
		if readsRun {
			break
		}

		s, err := p.prepare(ctx, i, declinesInApply)
		if isOutage(err) {
			return nil, err
		}
		if err != nil && len(cmds) > 0 {
			// The run may be planned again, and must not find the accounts of a later transfer undecided.
			p.outages.note(err)
			break
		}
		if err != nil {
			p.fail(s, err)
		}
		if p.Results[i].isSettled() {
			continue
		}

		if declinesInApply {
			s.cmd.Decision.Follows = len(cmds) > 0
		}
		p.run, cmds = append(p.run, s), append(cmds, s.cmd)
		keysOfRun[r.Key] = true
	}
	return cmds, nil
}

// fail records that a request has no outcome, and what that means for the later ones.
func (p *Plan) fail(s step, err error) {
	p.Results[s.index] = Result{Err: err, Cmd: s.cmd}
	p.outages.note(err)
	if p.list.SkipRejected && !errors.Is(err, ErrUndecided) && p.caller.IsRejection(&p.Results[s.index]) {
		return
	}

	r := &p.list.Requests[s.index]
	keys := r.Accounts()
	if s.record != nil && r.FollowsReservation() && p.caller.CheckKey(s.record.Payer()) == nil {
		keys = transfer.Keys(s.record.Adds) // They also have the payer, whom the request does not name.
	}

	// A step that came too early waits for another step of its hold. If it blocked the later ones in its
	// list, no repetition of that list would get further.
	isEarly := errors.Is(err, ErrHoldNotFound) || errors.Is(err, ErrHoldNotDue) || errors.Is(err, transfer.ErrAboveHold)
	if !isEarly {
		p.markUndecided(r.Key)
	}
	for _, key := range keys {
		p.markUndecided(key)
	}
}

// runAddsTo reports whether a transfer of the run adds to an account.
func (p *Plan) runAddsTo(key string) bool {
	return slices.ContainsFunc(p.run, func(s step) bool { return slices.Contains(transfer.Keys(s.record.Adds), key) })
}

func (p *Plan) markUndecided(key string) {
	if !p.isUndecided(key) {
		key = transfer.UndecidedKey(key)
		p.undecided[key] = true
		p.Undecided = append(p.Undecided, key)
	}
}

func (p *Plan) isUndecided(key string) bool {
	return len(p.undecided) > 0 && p.undecided[transfer.UndecidedKey(key)]
}
