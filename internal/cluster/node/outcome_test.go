package node

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// An attempt is a write and the result that its client received.
type attempt struct {
	key     string
	receipt ledger.Receipt
	err     error
}

// runLoad runs clients that each write their own keys under prefix in sequence, for the given
// number of rounds or until an error.
func runLoad(n *Node, prefix string, clients, rounds int) []attempt {
	var mu sync.Mutex
	var all []attempt
	var wg sync.WaitGroup
	for c := range clients {
		wg.Go(func() {
			for i := range rounds {
				a := attempt{key: fmt.Sprintf("%s-%d-%d", prefix, c, i)}
				a.receipt, a.err = n.Write(context.Background(), put(a.key, strings.Repeat(a.key, 50)))
				mu.Lock()
				all = append(all, a)
				mu.Unlock()
				if a.err != nil {
					return
				}
			}
		})
	}
	wg.Wait()
	return all
}

// checkOutcomes reopens a node and compares its ledger with the clients' results. An acknowledged
// write must be present at its seq, a rejected write must be absent, and any other write must have
// been reported as unknown.
func checkOutcomes(t *testing.T, fsys vfs.FS, attempts []attempt) {
	t.Helper()
	n := openNode(t, testOptions(fsys))
	defer n.Close()
	if err := n.Err(); err != nil {
		t.Fatal(err)
	}
	for _, a := range attempts {
		e, err := n.Ledger().Get([]byte(a.key), ledger.Selector{})
		var absent *ledger.NotFoundError
		if err != nil && !errors.As(err, &absent) {
			t.Fatal(err)
		}
		var unavailable *nodeapi.Unavailable
		switch {
		case a.err == nil && (err != nil || e.Seq != a.receipt.FirstSeq || e.Time != a.receipt.Time):
			t.Errorf("%s was acknowledged at seq %d, but reads as %+v, %v", a.key, a.receipt.FirstSeq, e, err)
		case a.err != nil && !errors.As(a.err, &unavailable):
			t.Errorf("%s: error %v does not indicate an outcome", a.key, a.err)
		case a.err != nil && unavailable.Reason != nodeapi.OutcomeUnknown && err == nil:
			t.Errorf("%s was rejected (%v), but is at seq %d", a.key, a.err, e.Seq)
		}
	}
}

// TestOutcomesWhenLogFails fails each log operation once, under load.
func TestOutcomesWhenLogFails(t *testing.T) {
	writes := []vfs.OpKind{vfs.OpCreate, vfs.OpWriteAt, vfs.OpSync, vfs.OpPreallocate, vfs.OpRename, vfs.OpSyncDir}
	inLog := func(name string) bool { return strings.HasPrefix(name, "data/wal") }
	for _, persisted := range []bool{false, true} {
		for at := int64(0); ; at += 1 + at/8 {
			fsys := vfs.NewMem()
			openNode(t, testOptions(fsys)).Close()
			fault := vfs.FailOnce(at, nil).Kinds(writes...).Named(inLog)
			if persisted {
				fault.Persisted()
			}
			n, err := Open(testOptions(vfs.NewInject(fsys, fault.Hook)))
			if err != nil {
				continue // a failed start acknowledges nothing
			}
			attempts := runLoad(n, "k", 8, 30)
			failed := n.Err() != nil
			n.Close()
			for _, keep := range []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom} {
				checkOutcomes(t, fsys.CrashClone(vfs.CrashOptions{Keep: keep}), attempts)
			}
			if t.Failed() {
				t.Fatalf("log operation %d failed (persisted: %v); node failed: %v", at, persisted, failed)
			}
			if fault.Fired() == 0 {
				break
			}
		}
	}
}

// TestOutcomesWhenNodeIsClosed closes the node under load before, while and after it becomes ready.
func TestOutcomesWhenNodeIsClosed(t *testing.T) {
	fsys := vfs.NewMem()
	for round := range 10 {
		n, err := Open(testOptions(fsys))
		if err != nil {
			t.Fatal(err)
		}
		var attempts []attempt
		var wg sync.WaitGroup
		wg.Go(func() { attempts = runLoad(n, strconv.Itoa(round), 8, 1000) })
		if round > 0 {
			// so that Close interrupts the load, not the start
			n.Write(context.Background(), put("first", ""))
		}
		n.Close()
		wg.Wait()
		for i := range attempts {
			if errors.Is(attempts[i].err, ledger.ErrClosed) { // returned before the write was proposed
				attempts[i].err = &nodeapi.Unavailable{Reason: nodeapi.NotReady}
			}
		}
		fsys = fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})
		checkOutcomes(t, fsys, attempts)
	}
}

// TestTimeBeforeEpoch writes with a clock that is set before 1970, as on a machine without a clock
// battery. No entry that cannot be applied may enter the log.
func TestTimeBeforeEpoch(t *testing.T) {
	fsys := vfs.NewMem()
	opts := testOptions(fsys)
	opts.Now = func() time.Time { return time.Unix(-1, 0) }
	n := openNode(t, opts)
	cmd := put("key", "value")
	cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: []byte("other")})
	r, err := n.Write(context.Background(), cmd)
	if err != nil || r.Time != 0 || r.Count != 2 {
		t.Fatalf("%+v, %v", r, err)
	}
}
