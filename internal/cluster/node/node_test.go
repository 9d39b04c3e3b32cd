package node

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap/bootstraptest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testOptions returns options with small sizes on fsys.
func testOptions(fsys vfs.FS) Options {
	return Options{FS: fsys, Dir: "data", NodeID: 1, Heartbeat: 5 * time.Millisecond,
		WAL: wal.Options{FileBytes: 256 << 10}, Ledger: ledger.Options{SealBytes: 64 << 10, BlockCacheBytes: 1 << 20}}
}

func openNode(t *testing.T, opts Options) *Node {
	t.Helper()
	n, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	select {
	case <-n.Ready():
	case <-n.Failed():
	}
	t.Cleanup(func() {
		if err := n.Close(); err != nil && n.Err() == nil {
			t.Error(err)
		}
	})
	return n
}

func put(key, value string) *ledger.Command {
	return &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key), Value: []byte(value)}}}
}

// writeOnceAccepted retries a write for up to a minute while it is rejected for the given reason.
// Its context has no deadline, which a node whose clock the test has advanced would find expired.
func writeOnceAccepted(t *testing.T, n *Node, cmd *ledger.Command, reason nodeapi.Reason) ledger.Receipt {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	defer time.AfterFunc(time.Minute, cancel).Stop()
	for {
		r, err := n.Write(ctx, cmd)
		if err == nil {
			return r
		}
		if rejected, ok := errors.AsType[*nodeapi.Unavailable](err); !ok || rejected.Reason != reason || ctx.Err() != nil {
			t.Fatalf("the write is not accepted: %v", err)
		}
		time.Sleep(time.Millisecond)
	}
}

func TestWriteReadSealRestart(t *testing.T) {
	fsys := vfs.NewMem()
	n := openNode(t, testOptions(fsys))
	ctx := context.Background()
	const count = 500
	for i := range count {
		r, err := n.Write(ctx, put(fmt.Sprintf("key-%03d", i), fmt.Sprintf("value-%d", i)))
		if err != nil {
			t.Fatal(err)
		}
		if e, err := n.Ledger().Get([]byte(fmt.Sprintf("key-%03d", i)), ledger.Selector{}); err != nil || e.Seq != r.FirstSeq {
			t.Fatalf("read after write: %v, %v", e, err)
		}
	}
	sealed, err := n.Seal(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if len(sealed.Segments) == 0 || !sealed.Any || sealed.SealedThrough < count-1 {
		t.Fatalf("seal: %+v", sealed)
	}
	size, root := n.Ledger().Root()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	n = openNode(t, testOptions(fsys))
	if err := n.Barrier(ctx); err != nil {
		t.Fatal(err)
	}
	if size2, root2 := n.Ledger().Root(); size2 != size || root2 != root {
		t.Fatalf("after restart: %d %v, want %d %v", size2, root2, size, root)
	}
	for i := range count {
		e, err := n.Ledger().Get([]byte(fmt.Sprintf("key-%03d", i)), ledger.Selector{})
		if err != nil || string(e.Value) != fmt.Sprintf("value-%d", i) {
			t.Fatalf("key %d: %v, %v", i, e, err)
		}
	}
}

// writeAgreement records on fsys that the initial members in opts have agreed on their cluster.
func writeAgreement(t testing.TB, fsys vfs.FS, opts Options) {
	t.Helper()
	bootstraptest.WriteAgreement(t, fsys, opts.Dir, opts.DataDir().Plan(), opts.Seed, opts.NodeID)
}

func raftAddr(id uint64) string { return fmt.Sprintf("node-%d:9001", id) }
func httpAddr(id uint64) string { return fmt.Sprintf("node-%d:8001", id) }

// counterValue returns the value of one of n's counters.
func counterValue(t testing.TB, n *Node, name string) float64 {
	t.Helper()
	families, err := n.opts.Registerer.(*prometheus.Registry).Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].Counter.GetValue()
		}
	}
	t.Fatalf("metric %s not found", name)
	return 0
}

func testKey(t testing.TB, origin string, seed byte) *sign.Key {
	t.Helper()
	k, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	return k
}
