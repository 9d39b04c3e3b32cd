package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// derivedFixture is a ledger whose second segment has every kind of derived data.
type derivedFixture struct {
	*replica
	store    *memStore
	id       string
	original []byte           // the segment's file
	offsets  map[string]int64 // a byte of each derived part
}

func newDerivedFixture(t *testing.T, withStore bool) *derivedFixture {
	x, c := new(derivedFixture), &cluster{t: t}
	x.replica = newReplica(t, func(o *Options) {
		if withStore {
			x.store = newMemStore()
			o.Cold = x.store
		}
	})
	c.write(20, 10)
	c.seal(x.l)
	c.add(mustEncode(t, &Command{IdempotencyKey: "once", Retention: 1 << 50, Ops: []WriteOp{{Op: 1, Key: []byte("paid")}}}))
	c.write(280, 10)
	c.seal(x.l)
	c.write(windowFiller, 10) // the window forgets the key, so that only the segment has it
	c.seal(x.l)
	if x.id = ids(x.l)[1]; withStore {
		c.tier(x.store, x.replica)
		c.write(1, 10)
		c.seal(x.l)
	}
	x.replica = x.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll}) // drops the unflushed entries
	var err error
	x.original, err = vfs.ReadFile(x.mem, x.l.dir.segmentFile(x.id), 1<<20)
	testkit.NoError(t, err)
	file, err := segfile.Open(segfile.NewBytesSource("", x.original))
	testkit.NoError(t, err)
	x.offsets = map[string]int64{"leaf tile": int64(file.MetaOffset()) + 20, "filter": int64(file.BlocksEnd()) - 1,
		"seq tile": int64(file.MetaOffset() + 302*32 + 2*segfile.BlockOverhead + 30)}
	for _, kind := range []uint32{1, 2, 3, 4, 6, 7, 8, 9} {
		at, _ := file.SectionAt(kind)
		if at.Length == 0 {
			t.Fatalf("the segment has no section %d", kind)
		}
		x.offsets[fmt.Sprint("section ", kind)] = int64(at.Offset+at.Length) - 1
	}
	return x
}

const windowFiller = 3 * (testWindow + 1)

// useEverything runs a read of each kind, and returns the ledger's content.
func useEverything(t *testing.T, l *Ledger) map[string]string {
	t.Helper()
	if o, err := l.FindOutcome("once"); o == nil || err != nil {
		t.Errorf("the idempotency key's outcome is %v: %v", o, err)
	}
	it, err := l.Scan(ScanOptions{})
	testkit.NoError(t, err)
	defer it.Close()
	out := content(t, l)
	for it.Next() {
		out["scanned "+string(it.Entry().Key)] = string(it.Entry().Value)
	}
	testkit.NoError(t, it.Err())
	_, err = l.Inclusion(100, l.NextSeq())
	testkit.NoError(t, err)
	return out
}

// checkBackedUp checks that a backup gets the segment's original bytes.
func (x *derivedFixture) checkBackedUp(t *testing.T, l *Ledger) {
	t.Helper()
	held, err := l.Hold()
	testkit.NoError(t, err)
	defer held.Release()
	r, _, err := held.ReadSegment(t.Context(), 1)
	testkit.NoError(t, err)
	defer r.Close()
	if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, x.original) {
		t.Errorf("a backup gets other bytes: %v", err)
	}
}

func TestCorruptDerivedDataNeedsNoOtherCopy(t *testing.T) {
	x := newDerivedFixture(t, false)
	want, name := useEverything(t, x.l), x.l.dir.segmentFile(x.id)
	for part, at := range x.offsets {
		t.Run(part, func(t *testing.T) {
			stopped := &replica{mem: x.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), l: x.l}
			flipByte(t, stopped.mem, name, at)
			r := stopped.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
			defer r.l.Close()
			if !maps.Equal(useEverything(t, r.l), want) {
				t.Error("reads give other results")
			}
			x.checkBackedUp(t, r.l)

			flipByte(t, r.mem, name, at)
			if err := r.l.VerifyCopy(t.Context(), r.l.Copies()[1], nil); !errors.Is(err, ErrRebuilt) || !vfs.IsCorrupt(err) {
				t.Errorf("a scrub gives %v", err)
			}
			afterCrash := r.mem.CrashClone(vfs.CrashOptions{})
			if got, err := vfs.ReadFile(afterCrash, name, 1<<20); err != nil || !bytes.Equal(got, x.original) {
				t.Errorf("the file is not durably restored: %v", err)
			}
		})
	}
}

func TestCorruptDerivedDataOfEvictedSegment(t *testing.T) {
	x := newDerivedFixture(t, true)
	want := useEverything(t, x.l)
	testkit.NoError(t, x.l.Evict(t.Context(), x.id))
	testkit.NoError(t, compactAll(x.l))
	object := x.l.peekView().state.Segments[1].Object
	for part, at := range x.offsets {
		t.Run("in the local tail, "+part, func(t *testing.T) {
			r := x.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
			defer r.l.Close()
			flipByte(t, r.mem, r.l.dir.metaFile(x.id), at-int64(object.MetaOffset))
			if !maps.Equal(useEverything(t, r.l), want) {
				t.Error("reads give other results")
			}
			x.checkBackedUp(t, r.l)
		})
	}
	x.store.held[object.Name][x.offsets["section 7"]] ^= 1
	x.checkBackedUp(t, x.l)
	testkit.NoError(t, x.l.Fetch(t.Context(), x.id))
	if got, err := vfs.ReadFile(x.mem, x.l.dir.segmentFile(x.id), 1<<20); err != nil || !bytes.Equal(got, x.original) {
		t.Errorf("the file fetched from the corrupt object is not restored: %v", err)
	}
}
