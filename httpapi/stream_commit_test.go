package httpapi

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
)

// How many operations a stream commits together depends on timing, so this test builds its groups.
func TestGroupsOfAStreamAreLimited(t *testing.T) {
	plain, keyed := new(request.StreamOp), new(request.StreamOp)
	keyed.IdempotencyKey = "key"
	for _, c := range []struct {
		ops, commands int
		op            *request.StreamOp
		want          bool
	}{
		{maxGroupOps - 1, 1, plain, true},
		{maxGroupOps, 1, plain, false},
		{maxGroupCommands - 1, maxGroupCommands - 1, keyed, true},
		{maxGroupCommands, maxGroupCommands, keyed, false},
		{maxGroupCommands, maxGroupCommands, plain, true}, // joins the last command
	} {
		g := commitGroup{ops: make([]ledger.WriteOp, c.ops), steps: make([]commitStep, c.commands), open: true}
		if got := g.canAdd(c.op, false); got != c.want {
			t.Errorf("with %d operations in %d commands: got %t, want %t", c.ops, c.commands, got, c.want)
		}
	}
	if n := keyedRunLength(slices.Repeat([]*request.StreamOp{keyed}, maxGroupOps+1)); n != maxGroupOps {
		t.Errorf("a run has %d operations, want %d", n, maxGroupOps)
	}
}
