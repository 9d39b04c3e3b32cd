package node

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/vfs"
)

// keyedPut returns a put whose idempotency key is retained for ten minutes.
func keyedPut(key string) *ledger.Command {
	cmd := put("k", "v")
	cmd.IdempotencyKey, cmd.RequestHash, cmd.Retention = key, merkle.Hash{1}, 10*time.Minute
	return cmd
}

func withAge(cmd *ledger.Command, age time.Duration) *ledger.Command {
	cmd.Resend = &command.Resend{Age: func() time.Duration { return age }}
	return cmd
}

// fillWindow replaces every write in the idempotency window.
func fillWindow(t *testing.T, n *Node) {
	t.Helper()
	for range manifest.IdempotencyWindowSize / ledger.MaxBatchOps {
		cmd, first := new(ledger.Command), n.Ledger().NextSeq()
		for i := range uint64(ledger.MaxBatchOps) {
			cmd.Ops = append(cmd.Ops, put("other", "").Ops...)
			cmd.Claims = append(cmd.Claims, &command.Claim{Key: fmt.Sprint(first + i), FirstSeq: i, Count: 1})
		}
		_, err := n.Write(t.Context(), cmd)
		testkit.NoError(t, err)
	}
}

func TestLateResendIsAppliedAtMostOnce(t *testing.T) {
	var minutesAhead atomic.Int64
	opts := testOptions(vfs.NewMem())
	opts.Ledger.SealBytes = 64 << 20
	opts.Wall = func() time.Time { return time.Now().Add(time.Duration(minutesAhead.Load()) * time.Minute) }
	n := openNode(t, opts)
	expect := func(what string, cmd *ledger.Command, wantEntries uint64, wantErr error) {
		t.Helper()
		before := n.Ledger().NextSeq()
		rc, err := n.Write(t.Context(), cmd)
		isReplay := wantErr == nil && wantEntries == 0
		if added := n.Ledger().NextSeq() - before; err != wantErr || added != wantEntries || rc.Replayed != isReplay {
			t.Fatalf("%s: got %+v, %v and %d entries; want %v and %d entries", what, rc, err, added, wantErr, wantEntries)
		}
	}
	restart := func() {
		_, err := n.Seal(t.Context())
		testkit.NoError(t, err)
		testkit.NoError(t, n.Close())
		n = openNode(t, opts)
	}

	expect("the first attempt", keyedPut("paid"), 1, nil)
	minutesAhead.Store(20)
	expect("a later write", keyedPut("later"), 1, nil)
	restart()
	expect("a key in the window", withAge(keyedPut("paid"), 21*time.Minute), 0, nil)
	other := withAge(keyedPut("paid"), 21*time.Minute)
	other.RequestHash = merkle.Hash{2}
	expect("another request", other, 0, ledger.ErrIdempotencyMismatch)
	expect("a window that has evicted nothing", withAge(keyedPut("lost"), time.Hour), 1, nil)

	fillWindow(t, n)
	restart()
	expect("a forgotten key", withAge(keyedPut("paid"), 21*time.Minute), 0, nodeapi.ErrForgotten)
	expect("a prompt resend", withAge(keyedPut("prompt"), time.Second), 1, nil)
	expect("a resend without a key", withAge(put("k", "v"), time.Hour), 1, nil)

	minutesAhead.Store(60)
	expect("an idle outage", withAge(keyedPut("outage"), 40*time.Minute+30*time.Second), 1, nil)
	expect("a window that predates the first attempt", withAge(keyedPut("quiet"), 39*time.Minute), 1, nil)
	expect("a new call", keyedPut("paid"), 1, nil)
}

func TestOnlyLateResendNeedsCurrentMember(t *testing.T) {
	n := openNode(t, testOptions(vfs.NewMem()))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for age, want := range map[time.Duration]error{time.Second: nil, time.Hour: ledger.ErrStaleLookups} {
		var plan writeplan.Plan
		plan.Read(n.submitter.planner, 1)
		if _, err := plan.LookUp(ctx, withAge(keyedPut("k"), age), false); err != want {
			t.Errorf("at the age %v: got %v, want %v", age, err, want)
		}
	}
}
