package node

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestFlushFailureInStatus checks that the cause of a failing flush appears first as a warning
// while writes continue, and then as the reason for rejecting them. Both clear when the flush
// succeeds.
func TestFlushFailureInStatus(t *testing.T) {
	var fail atomic.Bool
	fail.Store(true)
	tries := make(chan struct{}, 2)
	opts := testOptions(vfs.NewInject(vfs.NewMem(), func(op vfs.Op) vfs.Decision {
		if fail.Load() && op.Kind == vfs.OpCreate && strings.HasSuffix(op.Name, ".seg.tmp") {
			select {
			case tries <- struct{}{}:
			default:
			}
			return vfs.Decision{Err: syscall.EIO}
		}
		return vfs.Decision{}
	}))
	n := openNode(t, opts)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if st := n.Status(); st.Warning+st.WritesFault != "" {
		t.Fatalf("at the start: %+v", st)
	}
	if _, err := n.Write(ctx, put("key", "value")); err != nil {
		t.Fatal(err)
	}
	if _, err := n.submitter.submit(ctx, newProposal(ledger.SealNow())); err != nil {
		t.Fatal(err)
	}
	<-tries
	<-tries // the first failure has been recorded by now
	cause := syscall.EIO.Error()
	if st := n.Status(); !strings.Contains(st.Warning, cause) || st.WritesFault != "" {
		t.Errorf("while a flush fails: warning %q, writes %q", st.Warning, st.WritesFault)
	}
	var err error
	for i := 0; err == nil; i++ {
		if i == 1000 {
			t.Fatal("writes are never rejected")
		}
		_, err = n.Write(ctx, put("key", strings.Repeat("x", 10<<10)))
	}
	var rejected *nodeapi.Unavailable
	if !errors.As(err, &rejected) || rejected.Reason != nodeapi.Overloaded || !strings.Contains(rejected.Detail, cause) {
		t.Errorf("with too much to flush: %v", err)
	}
	if st := n.Status(); !strings.Contains(st.WritesFault, cause) {
		t.Errorf("fault while writes are rejected: %q", st.WritesFault)
	}
	fail.Store(false)
	writeOnceAccepted(t, n, put("key", "value"), nodeapi.Overloaded)
	if _, err := n.Seal(ctx); err != nil {
		t.Fatal(err)
	}
	if st := n.Status(); st.Warning+st.WritesFault != "" {
		t.Errorf("after the fault: warning %q, writes %q", st.Warning, st.WritesFault)
	}
}
