package httpapi

import (
	"errors"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
)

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
		if bytes += len(op.Key) + len(op.Value); n == maxGroupOps || bytes >= maxGroupBytes ||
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

// isRunRejected reports whether a run was rejected because of its claims, or of the subject of one
// key. A run that repeats one of its own idempotency keys has invalid claims.
func isRunRejected(cmd *ledger.Command, err error) bool {
	return len(cmd.Claims) > 0 && (errors.Is(err, ledger.ErrIdempotencyMismatch) || errors.Is(err, command.ErrClaims) ||
		errors.As(err, new(*ledger.SubjectError)))
}
