package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

// Limits on the commands, operations, and bytes of keys and values in one group.
const (
	maxGroupCommands = 512
	maxGroupOps      = 4096
	maxGroupBytes    = 1 << 20
)

// errStopped ends a stream at its first failure if stop_on_error is set.
var errStopped = errors.New("an operation failed")

// A commitGroup is a set of operations that are proposed together. Adjacent plain operations share
// a command.
type commitGroup struct {
	ops      []ledger.WriteOp // operations of all commands, in order
	steps    []commitStep
	commands []*ledger.Command
	bytes    int
	open     bool // the last step is a command of plain operations
}

// A commitStep is either one command or one rejected operation.
type commitStep struct {
	command  *ledger.Command
	rejected error
}

// canAdd reports whether op fits in the group. If single is set, the group is limited to one step,
// so that nothing is applied after a failure.
func (g *commitGroup) canAdd(op *request.StreamOp, single bool) bool {
	joins := g.open && op.IsUnconditional()
	return len(g.steps) == 0 ||
		(len(g.ops) < maxGroupOps && g.bytes+len(op.Value) < maxGroupBytes && (joins || (!single && len(g.steps) < maxGroupCommands)))
}

func (g *commitGroup) addOp(op *request.StreamOp) {
	joins := g.open && op.IsUnconditional()
	g.open = op.IsUnconditional()
	if op.Rejected != nil {
		g.steps = append(g.steps, commitStep{rejected: op.Rejected})
		return
	}
	if !joins {
		cmd := &ledger.Command{IdempotencyKey: op.IdempotencyKey}
		if cmd.IdempotencyKey != "" {
			cmd.RequestHash = hashOp(&op.Op)
		}
		g.steps, g.commands = append(g.steps, commitStep{command: cmd}), append(g.commands, cmd)
	}
	g.ops, g.bytes = append(g.ops, op.Op), g.bytes+len(op.Key)+len(op.Value)
	cmd := g.commands[len(g.commands)-1]
	cmd.Ops = g.ops[len(g.ops)-len(cmd.Ops)-1:]
}

// commitAll runs the committer. If the stream ends before the request body does, it returns the
// reason. It returns nil if the whole body was consumed or stop_on_error ended the stream.
func (s *writeStream) commitAll() error {
	for {
		select {
		case <-s.intake.Done():
			return ledger.ErrClosed
		case p, ok := <-s.chunks:
			if !ok {
				return nil
			}
			waiting, memory := []*streamChunk{p}, p.memory
			for len(s.chunks) > 0 && memory < maxStreamAhead/2 { // leave the other half for the reader
				p = <-s.chunks
				waiting, memory = append(waiting, p), memory+p.memory
			}
			if err := s.commitChunks(waiting); errors.Is(err, errStopped) {
				return nil
			} else if err != nil || p.end != nil {
				return cmp.Or(err, p.end)
			}
		}
	}
}

func (s *writeStream) commitChunks(chunks []*streamChunk) error {
	n := 0
	for _, p := range chunks {
		defer s.releaseChunk(p)
		n += len(p.ops)
	}
	ops := make([]*request.StreamOp, 0, n)
	for _, p := range chunks {
		for i := range p.ops {
			ops = append(ops, &p.ops[i])
		}
	}
	done := 0 // number of operations that have a result
	for at := 0; at < len(ops); {
		n := keyedRunLength(ops[at:])
		if n >= minKeyedRun {
			err := s.commitOps(ops[done:at])
			done = at
			if err == nil {
				err = s.proposeGroup(keyedRunGroup(ops[at : at+n]))
			}
			if err == nil {
				done = at + n
			} else if !errors.Is(err, errRunRejected) && !errors.Is(err, command.ErrTooManyRows) {
				return err
			}
		}
		at += max(n, 1)
	}
	return s.commitOps(ops[done:])
}

// commitOps commits operations in groups, with a command for each operation that can fail.
func (s *writeStream) commitOps(ops []*request.StreamOp) error {
	if len(ops) == 0 {
		return nil
	}
	g, first := commitGroup{ops: make([]ledger.WriteOp, 0, len(ops))}, 0
	for i, op := range ops {
		if !g.canAdd(op, s.stopOnError) {
			if err := s.proposeOrSplit(&g, ops[first:i]); err != nil {
				return err
			}
			g, first = commitGroup{ops: g.ops[len(g.ops):]}, i
		}
		g.addOp(op)
	}
	return s.proposeOrSplit(&g, ops[first:])
}

// proposeOrSplit proposes ops as one group. If that group has too many index rows, it proposes each
// half of ops separately.
func (s *writeStream) proposeOrSplit(g *commitGroup, ops []*request.StreamOp) error {
	err := s.proposeGroup(g)
	if !errors.Is(err, command.ErrTooManyRows) {
		return err
	}
	if err := s.commitOps(ops[:len(ops)/2]); err != nil {
		return err
	}
	return s.commitOps(ops[len(ops)/2:])
}

// proposeGroup writes a group and queues its results. If it returns errRunRejected or
// command.ErrTooManyRows, it has queued no results, and the caller may regroup the operations and
// retry. It returns neither for a single operation. Any other error ends the stream after the
// queued results.
func (s *writeStream) proposeGroup(g *commitGroup) (end error) {
	c := s.c
	outcomes, err := s.writeAll(g.commands)
	if err != nil {
		return err
	}
	if len(outcomes) == 1 && isRunRejected(g.commands[0], outcomes[0].Err) {
		return errRunRejected
	}
	if len(outcomes) > 0 && errors.Is(outcomes[0].Err, command.ErrTooManyRows) && (len(outcomes) > 1 || len(g.commands[0].Ops) > 1) {
		return command.ErrTooManyRows
	}
	done := make([]streamResult, 0, len(g.steps))
	for i, step := range g.steps {
		outcome, ops := ledger.Result{Err: step.rejected}, 1
		if step.command != nil {
			outcome, outcomes, ops = outcomes[0], outcomes[1:], len(step.command.Ops)
			outcome.Err = c.explainRejection(step.command, outcome.Err)
		}
		if outcome.Err == nil {
			isMarked := outcome.Receipt.Replayed && c.req.wantsReplayMarks()
			done = append(done, streamResult{first: outcome.Receipt.FirstSeq, count: uint64(ops), isReplayed: isMarked})
			continue
		}
		if ops > 1 && end == nil && isAboutOneOp(outcome.Err) {
			if err := s.results.add(s.intake, done); err != nil {
				return err
			}
			return s.proposeSingly(g.steps[i:])
		}
		p := problemOf(outcome.Err, true, false)
		mayBeRetried := p.status >= http.StatusInternalServerError && !p.isForgotten
		if mayBeRetried && end == nil {
			end = &problem{status: http.StatusServiceUnavailable, code: codeNotReady, cause: outcome.Err,
				detail: "the stream stopped at a failed operation, to keep later operations in order: " + p.detail}
			c.logFailure(p, outcome.Err)
		}
		if s.stopOnError {
			end = errStopped
			if p.code != codeOutcomeUnknown {
				ops = 1 // the other operations of the command are treated as not attempted
			}
		}
		done = append(done, slices.Repeat([]streamResult{{failure: appendFailure(nil, p)}}, ops)...)
	}
	return cmp.Or(end, s.results.add(s.intake, done))
}

// proposeSingly proposes steps again with a command for each operation, so that an operation which
// cannot inherit a subject, or breaks an account rule, does not fail its neighbors.
func (s *writeStream) proposeSingly(steps []commitStep) error {
	var singles []commitStep
	for _, step := range steps {
		if step.command == nil {
			singles = append(singles, step)
			continue
		}
		for i := range step.command.Ops {
			singles = append(singles, commitStep{command: &ledger.Command{Ops: step.command.Ops[i : i+1],
				IdempotencyKey: step.command.SentKey(), RequestHash: step.command.RequestHash}})
		}
	}
	return s.proposeSteps(singles)
}

// proposeSteps proposes steps in groups that are small enough.
func (s *writeStream) proposeSteps(steps []commitStep) error {
	if n := len(steps); n == 1 || (n <= maxGroupCommands && !s.stopOnError) {
		g := commitGroup{steps: steps}
		for _, step := range steps {
			if step.command != nil {
				step.command.IdempotencyKey = step.command.SentKey()
				g.commands = append(g.commands, step.command)
			}
		}
		if err := s.proposeGroup(&g); !errors.Is(err, command.ErrTooManyRows) {
			return err
		}
	}
	if err := s.proposeSteps(steps[:len(steps)/2]); err != nil {
		return err
	}
	return s.proposeSteps(steps[len(steps)/2:])
}

// An operation with an idempotency key normally needs a command of its own, because it may be a
// retry. Retries are rare, so a run of such puts is first proposed as one command that claims all
// of their keys. If a key is in use, that command appends nothing, and the run is proposed again
// with one command per operation.

// minKeyedRun is the shortest run that is worth one command. A shorter run saves less time than it
// spends waiting for an extra commit.
const minKeyedRun = 32

// errRunRejected indicates that a run appended nothing, and that no result was queued for it.
var errRunRejected = errors.New("an operation of the run needs a command of its own")

// keyedRunLength returns the number of unconditional puts with an idempotency key at the start of
// ops that fit in one group.
func keyedRunLength(ops []*request.StreamOp) int {
	bytes := 0
	for n, op := range ops {
		bytes += len(op.Key) + len(op.Value)
		if n == maxGroupOps || bytes >= maxGroupBytes ||
			op.Rejected != nil || op.IdempotencyKey == "" || op.DependsOnKey() {
			return n
		}
	}
	return len(ops)
}

// keyedRunGroup returns a group with one command for a run of keyed puts.
func keyedRunGroup(run []*request.StreamOp) *commitGroup {
	cmd := &ledger.Command{Ops: make([]ledger.WriteOp, len(run)), Claims: make([]*command.Claim, len(run))}
	claims := make([]command.Claim, len(run))
	for i, op := range run {
		claims[i] = command.Claim{Key: op.IdempotencyKey, Request: hashOp(&op.Op), FirstSeq: uint64(i), Count: 1}
		cmd.Ops[i], cmd.Claims[i] = op.Op, &claims[i]
	}
	return &commitGroup{steps: []commitStep{{command: cmd}}, commands: []*ledger.Command{cmd}}
}

// isRunRejected reports whether a run was rejected because of its claims, or of one
// key. A run that repeats one of its own idempotency keys has invalid claims.
func isRunRejected(cmd *ledger.Command, err error) bool {
	return len(cmd.Claims) > 0 && (errors.Is(err, ledger.ErrIdempotencyMismatch) || errors.Is(err, command.ErrClaims) ||
		isAboutOneOp(err))
}

// isAboutOneOp reports whether the node has rejected a command for the subject or the book of one key.
func isAboutOneOp(err error) bool {
	return errors.As(err, new(*ledger.SubjectError)) || errors.As(err, new(*accounts.Violation))
}

// maxStreamCommands limits the in-flight commands of all streams to a quarter of the node's
// proposal queue, which other writers also need.
const maxStreamCommands = 4 * maxGroupCommands

// streamCommands shares the node's proposal queue among streams.
type streamCommands struct {
	capacity *quota.Slots
	inFlight prometheus.Gauge
}

func newStreamCommands(reg prometheus.Registerer) *streamCommands {
	gauge := prometheus.GaugeOpts{Name: "scribe_http_stream_commands", Help: "Stream commands waiting to commit."}
	gauge.Help += fmt.Sprintf(" The limit is %d.", maxStreamCommands)
	s := &streamCommands{capacity: quota.NewSlots(maxStreamCommands), inFlight: prometheus.NewGauge(gauge)}
	if reg != nil {
		reg.MustRegister(s.inFlight)
	}
	return s
}

// writeAll waits for queue capacity and writes a group's commands. If it returns an error, none of
// them was attempted.
func (s *writeStream) writeAll(commands []*ledger.Command) ([]ledger.Result, error) {
	c, all, n := s.c, s.h.commands, len(commands)
	s.h.writers.note(c.req.origin.Caller, time.Now())

	for _, cmd := range commands {
		c.req.setSubjectRules(cmd, c.auth.tenant())
	}
	if err := prepareKeys(c.req.withOrigin(s.intake), s.h.backend, c.auth.newestKeys(), s.h.opt.RequestTimeout, commands...); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(s.intake, s.h.opt.RequestTimeout)
	defer cancel()
	if all.capacity.Acquire(ctx, c.req.origin, int64(n)) != nil {
		if s.intake.Err() != nil {
			return nil, ledger.ErrClosed
		}
		return nil, overloaded("too many writes from other streams are waiting to commit")
	}
	defer all.capacity.Release(c.req.origin, int64(n))
	all.inFlight.Add(float64(n))
	defer all.inFlight.Sub(float64(n))
	if err := c.auth.reauthorize(); err != nil {
		return nil, err
	}
	defer c.usage.expansion.release()
	for _, cmd := range commands {
		cmd.Retention, cmd.RowMeter = s.retention, &c.usage.expansion
		cmd.Rejections, cmd.CountsRejections = s.rejections, s.countsRejections
		cmd.Resend = s.resend
		c.auth.setPrincipal(cmd)
		if cmd.Principal != "" {
			for _, claim := range cmd.Claims {
				claim.Key = ledger.OwnedKey(cmd.Principal, claim.Key)
			}
		}
	}
	return s.h.backend.Member.Writes.WriteAll(c.req.deadlineContext(), commands), nil
}
