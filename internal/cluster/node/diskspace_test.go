package node

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestFirstStartOnFullDisk(t *testing.T) {
	fsys := vfs.NewMem()
	fsys.SetLimit(64 << 10) // less than a log file
	n, err := Open(testOptions(fsys))
	if err == nil {
		n.Close()
		t.Error("a node was bootstrapped without a log")
	} else if !vfs.IsNoSpace(err) {
		t.Errorf("got %v, want a disk full error", err)
	}
	fsys.SetLimit(0)
	n = openNode(t, testOptions(fsys))
	if _, err := n.Write(context.Background(), put("key", "value")); err != nil {
		t.Fatal(err)
	}
}

// TestWritesRejectedBeforeLogIsFull checks that a write that needs a log file for which there is no
// space is rejected before it enters the log, even if the write itself would fit. Writes must
// resume when there is space.
func TestWritesRejectedBeforeLogIsFull(t *testing.T) {
	fsys := vfs.NewMem()
	opts := testOptions(fsys)
	opts.WAL.FileBytes = 20 << 20 // more than the free space minus the space kept for segments
	opts.Ledger.SealBytes = 1 << 30
	n := openNode(t, opts)
	fsys.SetLimit(fsys.Used() + 18<<20)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	value := strings.Repeat("x", 1<<20)
	var err error
	for i := 0; err == nil; i++ {
		if i == 100 {
			t.Fatal("the disk is never full")
		}
		_, err = n.Write(ctx, put("key", value))
	}
	var rejected *nodeapi.Unavailable
	if !errors.As(err, &rejected) || rejected.Reason != nodeapi.DiskFull {
		t.Fatalf("on a full disk: %v", err)
	}
	size, _ := n.Ledger().Root()
	fsys.SetLimit(0)
	if r := writeOnceAccepted(t, n, put("key", value), nodeapi.DiskFull); r.FirstSeq != size {
		t.Fatalf("after the disk had space again: seq %d after %d entries", r.FirstSeq, size)
	}
}

// TestFullDiskInStatus checks that a lack of space for the next log file is a warning while the
// current file accepts writes, and a fault afterwards.
func TestFullDiskInStatus(t *testing.T) {
	fsys := vfs.NewMem()
	fsys.SetLimit(1 << 20) // one log file, but not the space kept for segments
	opts := testOptions(fsys)
	opts.Ledger.SealBytes = 1 << 30
	opts.DiskReserveBytes = 1
	n := openNode(t, opts)
	if n.cleaner.prepareNextFile() {
		t.Fatal("a second log file is ready")
	}
	ctx := context.Background()
	for _, size := range []int{20 << 10, 1 << 10, 0} {
		cmd := put("k", strings.Repeat("x", size))
		for i := 0; ; i++ {
			if st := n.Status(); i == 0 && size > 0 && (st.WritesFault != "" || st.Warning == "") {
				t.Errorf("writes of %d bytes fit, but the fault is %q and the warning is %q", size, st.WritesFault, st.Warning)
			}
			_, err := n.Write(ctx, cmd)
			if err == nil && i < 1000 {
				continue
			}
			var rejected *nodeapi.Unavailable
			if !errors.As(err, &rejected) || rejected.Reason != nodeapi.DiskFull {
				t.Fatalf("on a full disk: %v", err)
			}
			break
		}
	}
	if st := n.Status(); !strings.Contains(st.WritesFault, "full") {
		t.Errorf("writes are rejected, but the fault is %q", st.WritesFault)
	}
	fsys.SetLimit(0)
	if !n.cleaner.prepareNextFile() {
		t.Fatal("no log file was preallocated although there is space")
	}
	if _, err := n.Write(ctx, put("k", "")); err != nil {
		t.Fatal(err)
	}
	if st := n.Status(); st.WritesFault+st.Warning != "" {
		t.Errorf("with space again: %q, warning %q", st.WritesFault, st.Warning)
	}
}

// TestLogLeavesSpaceForSegments uses a disk that cannot hold both the log and the segments at their
// maximum size. The log must stop growing in time to flush its entries, and writes must resume in
// the freed space. The log must have space for the seal even if other programs fill the disk.
func TestLogLeavesSpaceForSegments(t *testing.T) {
	fsys := vfs.NewMem()
	const disk = 46 << 20
	fsys.SetLimit(disk)
	opts := testOptions(fsys)
	opts.WAL.FileBytes = 4 << 20
	opts.Ledger.SealBytes = 24 << 20
	opts.Ledger.SealAge = time.Hour
	opts.DiskReserveBytes = 1 // so that the log's own limit applies
	opts.Ledger.Compression = segfile.NoCompression
	var later atomic.Int64
	opts.Now = func() time.Time { return time.Now().Add(time.Duration(later.Load())) }
	n := openNode(t, opts)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	cmd := put("key", strings.Repeat("x", 256<<10))
	var rejected *nodeapi.Unavailable
	var err error
	for _, cmd := range []*ledger.Command{cmd, put("key", strings.Repeat("x", 4<<10)), put("key", "")} {
		for i := 0; ; i++ {
			if i == 1000 {
				t.Fatal("the disk is never full")
			}
			if _, err = n.Write(ctx, cmd); err != nil {
				break
			}
		}
		if !errors.As(err, &rejected) || rejected.Reason != nodeapi.DiskFull {
			t.Fatalf("on a full disk: %v", err)
		}
	}
	if capacity := n.log.Capacity(); capacity < 2<<10 {
		t.Errorf("%d bytes of the log are left for seals", capacity)
	}
	full, _ := n.Ledger().Root()
	later.Store(int64(2 * time.Hour)) // the memtable is now old enough to be sealed
	fsys.SetLimit(fsys.Used())
	if err := n.ledger.WaitInstalled(ctx, full); !vfs.IsNoSpace(err) {
		t.Fatalf("seal without space for segments: %v", err)
	}
	fsys.SetLimit(disk)
	for err := vfs.ErrInjected; err != nil; err = n.ledger.WaitInstalled(ctx, full) {
		if ctx.Err() != nil {
			t.Fatalf("flush: %v", err)
		}
	}
	writeOnceAccepted(t, n, cmd, nodeapi.DiskFull)
}
