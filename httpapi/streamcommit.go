package httpapi

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// A group ends at so many commands, operations, or bytes of keys and values.
const (
	maxGroupCommands = 512
	maxGroupOps      = 4096
	maxGroupBytes    = 1 << 20
)

// errStopped ends a stream at its first failure, as was asked for.
var errStopped = errors.New("an operation has failed")

// group is the operations that go into the log together. Neighbours that are plain share a command.
type group struct {
	ops      []ledger.WriteOp // of the commands, in their order
	steps    []step
	commands []*ledger.Command
	bytes    int
	open     bool // the last step is a command of plain operations
}

// step is one command, or one operation that is refused.
type step struct {
	command *ledger.Command
	refused error
}

// takes says whether there is room for an operation. With single the group has one step, so that nothing follows a failure.
func (g *group) takes(op *request.StreamOp, single bool) bool {
	joins := g.open && op.Plain()
	return len(g.steps) == 0 ||
		len(g.ops) < maxGroupOps && g.bytes+len(op.Value) < maxGroupBytes && (joins || !single && len(g.steps) < maxGroupCommands)
}

func (g *group) add(op *request.StreamOp) {
	joins := g.open && op.Plain()
	if g.open = op.Plain(); op.Refused != nil {
		g.steps = append(g.steps, step{refused: op.Refused})
		return
	}
	if !joins {
		cmd := &ledger.Command{IdempotencyKey: op.IdempotencyKey}
		if cmd.IdempotencyKey != "" {
			cmd.RequestHash = hashOp(&op.Op)
		}
		g.steps, g.commands = append(g.steps, step{command: cmd}), append(g.commands, cmd)
	}
	g.ops, g.bytes = append(g.ops, op.Op), g.bytes+len(op.Key)+len(op.Value)
	cmd := g.commands[len(g.commands)-1]
	cmd.Ops = g.ops[len(g.ops)-len(cmd.Ops)-1:]
}

// commitAll is the committer of a stream. It returns why the stream ends before its body; nil when it does not, or was asked to.
func (s *streaming) commitAll() error {
	for {
		select {
		case <-s.intake.Done():
			return ledger.ErrClosed
		case p, ok := <-s.pieces:
			if !ok {
				return nil
			}
			waiting, memory := []*piece{p}, p.memory
			for len(s.pieces) > 0 && memory < maxStreamAhead/2 { // the reader fills the other half meanwhile
				p = <-s.pieces
				waiting, memory = append(waiting, p), memory+p.memory
			}
			if err := s.commitPieces(waiting); errors.Is(err, errStopped) {
				return nil
			} else if err != nil || p.end != nil {
				return cmp.Or(err, p.end)
			}
		}
	}
}

func (s *streaming) commitPieces(pieces []*piece) error {
	ops := 0
	for _, p := range pieces {
		defer s.release(p)
		ops += len(p.ops)
	}
	g := group{ops: make([]ledger.WriteOp, 0, ops)}
	for _, p := range pieces {
		for i := range p.ops {
			if !g.takes(&p.ops[i], s.stopOnError) {
				if err := s.commit(&g); err != nil {
					return err
				}
				g = group{ops: g.ops[len(g.ops):]}
			}
			g.add(&p.ops[i])
		}
	}
	return s.commit(&g)
}

// commit writes a group and queues its results. An error ends the stream behind them.
func (s *streaming) commit(g *group) (end error) {
	c := s.c
	outcomes, err := s.writeAll(g.commands)
	if err != nil {
		return err
	}
	done := make([]result, 0, len(g.steps))
	for _, step := range g.steps {
		outcome, ops := ledger.Result{Err: step.refused}, 1
		if step.command != nil {
			outcome, outcomes, ops = outcomes[0], outcomes[1:], len(step.command.Ops)
		}
		if outcome.Err == nil {
			done = append(done, result{first: outcome.Receipt.FirstSeq, count: uint64(ops)})
			continue
		}
		p := problemOf(outcome.Err, true, false)
		if p.status >= http.StatusInternalServerError && end == nil {
			end = &problem{status: http.StatusServiceUnavailable, code: codeNotReady, cause: outcome.Err,
				detail: "no further operation is tried, since it could overtake one that has failed: " + p.detail}
			c.logFailure(p, outcome.Err)
		}
		if s.stopOnError {
			if end = errStopped; p.code != codeOutcomeUnknown {
				ops = 1 // the others of its command are not applied, as if they had not been tried
			}
		}
		done = append(done, slices.Repeat([]result{{failure: appendFailure(nil, p)}}, ops)...)
	}
	return cmp.Or(end, s.results.add(s.intake, done))
}
