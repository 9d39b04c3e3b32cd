package node

import (
	"fmt"
	"io"
	"path"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/keyfilter"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// startFilterCluster opens three nodes on the given disks. Node 1 becomes the leader.
func startFilterCluster(t *testing.T, disks [3]vfs.FS) *hub {
	h := &hub{nodes: make(map[uint64]*Node)}
	initial := []Founder{{NodeID: 1, RaftAddr: raftAddr(1)}, {NodeID: 2, RaftAddr: raftAddr(2)}, {NodeID: 3, RaftAddr: raftAddr(3)}}
	for i, f := range initial {
		h.openWith(t, f.NodeID, disks[i], initial, func(o *Options) {
			o.Ledger.SealBytes, o.Ledger.CompactFanIn, o.ElectionTicks = 1<<20, -1, 60_000
			o.ScrubBytesPerSecond = -1 // A scrub would find a false filter before the voters do.
			o.Registerer = prometheus.NewRegistry()
			if o.NodeID == 1 {
				o.ElectionTicks = 20
			}
		})
	}
	h.awaitReady(t)
	return h
}

func (h *hub) closeThree(t *testing.T) {
	for id := range uint64(3) {
		h.close(t, id+1)
	}
}

// sealLargeSegment adds a segment that is large enough for a key filter.
func sealLargeSegment(t *testing.T, n *Node) {
	t.Helper()
	var cmd ledger.Command
	for i := range 1000 {
		cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Append(nil, "k/", i)})
	}
	if _, err := n.Write(t.Context(), &cmd); err != nil {
		t.Fatal(err)
	}
	if _, err := n.Seal(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// awaitFilterRecords calls RecordFilters until n has that many filters, all with records.
func awaitFilterRecords(t *testing.T, n *Node, filters int) {
	t.Helper()
	testkit.Await(t, "the filters are recorded", func() bool {
		n.RecordFilters(t.Context())
		return hasRecordedFilters(n, filters)
	})
}

func hasRecordedFilters(n *Node, filters int) bool {
	return len(n.ledger.FilterRoots()) == filters && !n.ledger.WantFilters()
}

// filterRecords returns the filter records in n's ledger.
func filterRecords(t *testing.T, n *Node) (records []stateproof.FilterRecord) {
	t.Helper()
	if err := n.Barrier(t.Context()); err != nil {
		t.Fatal(err)
	}
	it, err := n.ledger.Entries(ledger.EntriesOptions{})
	if err != nil {
		t.Fatal(err)
	}
	defer it.Close()
	for it.Next() {
		if r, ok := stateproof.ParseFilterRecord(&it.Entry().Record); ok {
			records = append(records, r)
		}
	}
	if it.Err() != nil {
		t.Fatal(it.Err())
	}
	return records
}

func TestFiltersAreRecordedOnce(t *testing.T) {
	h := startFilterCluster(t, [3]vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()})
	defer h.closeThree(t)
	sealLargeSegment(t, h.node(1))
	sealLargeSegment(t, h.node(1))
	testkit.Await(t, "the filters are built", func() bool { return len(h.node(1).ledger.FilterRoots()) == 2 })
	if got := filterRecords(t, h.node(1)); len(got) != 0 {
		t.Fatalf("recorded before any proof: %v", got)
	}
	testkit.Await(t, "all nodes have the records", func() bool {
		var callers sync.WaitGroup
		for i := range uint64(9) {
			callers.Go(func() { h.node(i%3 + 1).RecordFilters(t.Context()) })
		}
		callers.Wait()
		return hasRecordedFilters(h.node(1), 2) && hasRecordedFilters(h.node(2), 2) && hasRecordedFilters(h.node(3), 2)
	})
	if got := filterRecords(t, h.node(2)); len(got) != 2 {
		t.Fatalf("the ledger has the records %v", got)
	}
}

func TestFilterNeedsMajority(t *testing.T) {
	var isBroken atomic.Bool
	isBroken.Store(true)
	withoutFilters := func() vfs.FS {
		return vfs.NewInject(vfs.NewMem(), func(op vfs.Op) (d vfs.Decision) {
			if isBroken.Load() && path.Base(path.Dir(op.Name)) == "filters" {
				d.Err = vfs.ErrInjected
			}
			return d
		})
	}
	h := startFilterCluster(t, [3]vfs.FS{vfs.NewMem(), withoutFilters(), withoutFilters()})
	defer h.closeThree(t)
	n := h.node(1)
	sealLargeSegment(t, n)
	testkit.Await(t, "the filter is built", n.ledger.WantFilters)
	if err := n.filterRecorder.recordFilters(); err == nil || len(filterRecords(t, n)) != 0 {
		t.Fatalf("one of three voters has recorded a filter: %v", err)
	}
	isBroken.Store(false)
	awaitFilterRecords(t, n, 1)
}

func TestFilterOfMinorityIsRebuilt(t *testing.T) {
	disks := [3]vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()}
	h := startFilterCluster(t, disks)
	sealLargeSegment(t, h.node(1))
	testkit.Await(t, "the filter is built", h.node(3).ledger.WantFilters)
	own, _, _ := h.node(3).ledger.UnrecordedFilters()
	dir := path.Join(h.node(3).opts.Dir, "filters")
	h.closeThree(t)

	file, err := disks[2].OpenRW(path.Join(dir, own[0].Segment.ID()+".filter"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	err = keyfilter.Write(io.NewOffsetWriter(file, 0), own[0].Segment, func(func(stateproof.KeyDigest)) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	h = startFilterCluster(t, disks)
	defer h.closeThree(t)
	n := h.node(3)
	testkit.Await(t, "the false filter is open", n.ledger.WantFilters)
	testkit.Await(t, "the filter is recorded", func() bool {
		n.RecordFilters(t.Context())
		return len(filterRecords(t, n)) > 0
	})
	if got := filterRecords(t, n); len(got) != 1 || got[0] != own[0] {
		t.Fatalf("the ledger has the records %v, want %v", got, own)
	}
	if got := counterValue(t, n, "scribe_node_filter_mismatches_total"); got != 1 {
		t.Fatalf("counted %v mismatches", got)
	}
}

// A client that has seen an entry after the backup would reject the restored ledger.
func TestNoFilterIsRecordedBetweenBackupAndNextWrite(t *testing.T) {
	h := startFilterCluster(t, [3]vfs.FS{vfs.NewMem(), vfs.NewMem(), vfs.NewMem()})
	defer h.closeThree(t)
	sealLargeSegment(t, h.node(1))
	held, err := h.node(1).HoldForBackup(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	held.Release()
	for id := uint64(1); id <= 3; id++ {
		n := h.node(id)
		if err := n.Barrier(t.Context()); err != nil {
			t.Fatal(err)
		}
		testkit.Await(t, "the filter is built", func() bool { return len(n.ledger.FilterRoots()) == 1 })
		n.RecordFilters(t.Context())
		if got := filterRecords(t, n); len(got) != 0 {
			t.Fatalf("node %d recorded %v", id, got)
		}
	}
	if _, err := h.node(2).Write(t.Context(), &ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("k")}}}); err != nil {
		t.Fatal(err)
	}
	awaitFilterRecords(t, h.node(3), 1)
}
