package ledger

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/keyfilter"
	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// limitSpare lets the derived files have n bytes, and fails the test if they ever take more.
func (a *agedLedger) limitSpare(n uint64) {
	end := uint64(a.mem.Used()) + n
	a.l.opts.SpareBytes = func() uint64 { return subClamped(end, uint64(a.mem.Used())) }
	a.fault = func(op vfs.Op) vfs.Decision {
		if used := uint64(a.mem.Used()); used > end {
			a.t.Fatalf("before %v of %s, the files exceed the spare space by %d bytes", op.Kind, op.Name, used-end)
		}
		return vfs.Decision{}
	}
}

func (a *agedLedger) countLists() (n int) {
	names, _ := a.mem.List(a.l.dir.filterDir())
	for _, name := range names {
		if path.Ext(name) == ".digests" {
			n++
		}
	}
	return n
}

// TestKeyIndexIsBuiltOnSmallDisk gives a new member space for its filters and its index, but not for all
// the lists from which it builds them.
func TestKeyIndexIsBuiltOnSmallDisk(t *testing.T) {
	const segments, keys = 12, 8000
	a := newAgedLedgerWithKeys(t, segments, keys, "a")
	start := a.mem.Used()
	filters := segments * (keyfilter.FileBytes(keys+1) + 4096)
	a.limitSpare(filters + keyindex.ListBytes(keys))
	a.build(0)
	if lists := a.countLists(); lists != 0 || a.mem.Used() == start {
		t.Fatalf("a disk with space only for the filters has %d lists and %d bytes", lists, a.mem.Used()-start)
	}

	a.limitSpare(segments*keys*keyindex.ItemBytes + 3*keyindex.ListBytes(keys))
	a.build(segments)
	if lists := a.countLists(); lists != 0 {
		t.Fatalf("%d lists are left", lists)
	}
}

// A watchedListStore calls onFetch before each request for a list.
type watchedListStore struct {
	listStore
	onFetch func()
}

func (s watchedListStore) FetchDigestList(ctx context.Context, segment tlog.Descriptor, off, n uint64) (io.ReadCloser, error) {
	s.onFetch()
	return s.listStore.FetchDigestList(ctx, segment, off, n)
}

func TestDigestListsYieldToWrites(t *testing.T) {
	a := newAgedLedger(t, minIndexedSegments-1, "a") // too few for an update, so the lists wait
	spare := uint64(1 << 30)
	a.l.opts.SpareBytes = func() uint64 { return spare }
	a.build(0)
	if lists := a.countLists(); lists != minIndexedSegments-1 {
		t.Fatalf("a large disk keeps %d lists", lists)
	}
	spare = 0
	a.build(0)
	if lists := a.countLists(); lists != 0 {
		t.Fatalf("a full disk keeps %d lists", lists)
	}

	spare = 1 << 30
	a.l.opts.Cold = watchedListStore{a.store, func() { spare = 0 }}
	if _, err := a.l.OpenDigestList(t.Context(), a.segment(0)); !errors.Is(err, vfs.ErrReserved) || a.countLists() != 0 {
		t.Fatalf("a download whose space writes have taken gives %v", err)
	}
}

func TestKeyIndexUpdateYieldsToWrites(t *testing.T) {
	a := newAgedLedger(t, minIndexedSegments, "a")
	spare := uint64(1 << 30)
	a.l.opts.SpareBytes = func() uint64 { return spare }
	a.fault = func(op vfs.Op) vfs.Decision {
		if op.Kind == vfs.OpRename && strings.Contains(op.Name, a.l.dir.shardFile(0)) {
			spare = 0 // writes take the space after the first shard
		}
		return vfs.Decision{}
	}

	var err error
	for worked := true; worked && err == nil; {
		worked, err = a.l.FilterStep()
	}
	wantErrorText(t, err, "the disk cannot spare")
	if _, err := a.mem.Stat(a.l.dir.shardFile(1)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the second shard: got %v, want it absent", err)
	}
}
