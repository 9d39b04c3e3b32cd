package ledger

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// attemptAfter returns a write that requires the key "funds" to exist.
func attemptAfter(key string, rejections uint64, retention time.Duration) *Command {
	cmd := keyedPut(key, retention)
	cmd.Ops[0] = op("funds")
	cmd.Ops[0].Conditions = []Condition{{Kind: IfMatch, Any: true}}
	cmd.CountsRejections, cmd.Rejections = true, rejections
	return cmd
}

func (c *cluster) wantFinal(l *Ledger, cmd *Command, isCancelled bool, rejections uint64) {
	c.t.Helper()
	err := c.submit(l, cmd).Err
	if e, ok := errors.AsType[*FinalError](err); !ok || e.Rejections != rejections || errors.Is(err, ErrCancelled) != isCancelled {
		c.t.Fatalf("got %#v, want %d rejections, and cancelled: %v", err, rejections, isCancelled)
	}
}

func TestRejectionCancelsEarlierAttemptsForItsRetention(t *testing.T) {
	c, r := &cluster{t: t}, newReplica(t, nil)
	for count := range uint64(3) {
		c.submit(r.l, keyedPut("", 0))
		for i := range 20 { // more than a segment's keys of writes can be
			c.wantFinal(r.l, attemptAfter(fmt.Sprint(i), 0, time.Hour), false, count+1)
		}
		// A later rejection with a short retention must not uncover the count before it.
		c.wantFinal(r.l, attemptAfter("brief", 0, []time.Duration{time.Hour, time.Microsecond, time.Microsecond}[count]), false, count+1)
		c.seal(r.l)
	}
	c.wantFinal(r.l, attemptAfter("expired", 0, time.Microsecond), false, 1)
	c.submit(r.l, &Command{Ops: []WriteOp{op("funds")}})
	for _, step := range []func(){func() {}, func() { c.compactFully(r.l) }, func() { r.restart(t, c.log) }} {
		step()
		c.wantFinal(r.l, attemptAfter("7", 2, time.Hour), true, 3)
		c.wantFinal(r.l, attemptAfter("brief", 0, time.Hour), true, 3)
	}
	if err := r.l.peekView().tables[0].Verify(t.Context(), nil); err != nil {
		t.Error(err)
	}
	if o, err := r.l.FindOutcome("7"); o != nil || err != nil {
		t.Errorf("a rejected key has the outcome %+v, %v", o, err)
	}
	older := attemptAfter("1", 0, time.Hour)
	older.CountsRejections = false
	for _, cmd := range []*Command{attemptAfter("2", 3, time.Hour), attemptAfter("expired", 0, time.Hour), older} {
		first := c.submit(r.l, cmd)
		if first.Err != nil {
			t.Fatal(cmd.IdempotencyKey, first.Err)
		}
		c.wantReplay(r.l, attemptAfter(cmd.IdempotencyKey, 0, time.Hour), first)
	}
}
