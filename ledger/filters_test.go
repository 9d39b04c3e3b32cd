package ledger

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// newFilterLedger returns a ledger with two segments that need a filter, and a third that is too small.
func newFilterLedger(t *testing.T) (*cluster, *memStore, *replica) {
	store := newMemStore()
	c, r := &cluster{t: t}, newReplica(t, func(o *Options) {
		o.Cold, o.BlockBytes = store, 0
		o.OnCorruptFile = func(err error) { t.Errorf("reported as corruption: %v", err) }
	})
	for segment, keys := range []int{minFilterEntries, minFilterEntries, 10} {
		var cmd Command
		for i := range keys {
			cmd.Ops = append(cmd.Ops, op(fmt.Sprintf("%d/%d", segment, i)))
		}
		c.add(mustEncode(t, &cmd))
		c.seal(r.l)
	}
	return c, store, r
}

// buildFilters builds all missing filters, and returns their number.
func buildFilters(t testing.TB, l *Ledger) (built int) {
	t.Helper()
	for ; ; built++ {
		worked, err := l.FilterStep()
		if err != nil {
			t.Fatal(err)
		}
		if !worked {
			return built
		}
	}
}

// filterCommand returns the command that records the ready filters, or nil if all are recorded.
func filterCommand(t testing.TB, l *Ledger) []byte {
	t.Helper()
	unrecorded, size, err := l.UnrecordedFilters()
	var data []byte
	if err == nil && len(unrecorded) > 0 {
		data, _, err = l.EncodeFilterRecords(unrecorded, size)
	}
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// recordFilters builds and records all filters, so that proofs use them.
func (c *cluster) recordFilters(l *Ledger) {
	c.t.Helper()
	l.WantFilters()
	buildFilters(c.t, l)
	if data := filterCommand(c.t, l); data != nil {
		c.add(data)
		c.feed(l)
	}
	if filterCommand(c.t, l) != nil || l.WantFilters() {
		c.t.Fatal("filters remain unrecorded")
	}
}

// checkFilter proves a present key's block in segment i against the filter's record.
func checkFilter(t *testing.T, l *Ledger, i int, key string) *KeyFilter {
	t.Helper()
	v := l.peekView()
	f := v.filterOf(i)
	if f == nil {
		t.Fatalf("segment %d has no filter", i)
	}
	e, err := v.entryAt(f.record.Seq, false)
	if err != nil {
		t.Fatal(err)
	}
	leaf, err := v.leafAt(e.Seq)
	recorded, ok := stateproof.ParseFilterRecord(&e.Record)
	if err != nil || !ok || recorded.Segment != descriptorOf(v.tables[i].Info()) || leaf != f.record.Leaf || leaf != merkle.LeafHash(f.record.Canonical) {
		t.Fatalf("entry %d is not the record of segment %d: %v", e.Seq, i, err)
	}
	present, absent := stateproof.DigestOf([]byte(key)), stateproof.DigestOf([]byte("absent"))
	for d, want := range map[stateproof.KeyDigest]bool{present: false, absent: true} {
		size := stateproof.FilterBlocks(recorded.Segment.Entries)
		indexes := []uint64{d.BlockIndex(size)}
		blocks, proof, err := f.Prove(indexes)
		if err == nil {
			err = merkle.VerifyMulti([]merkle.Hash{merkle.LeafHash(blocks[0][:])}, indexes, size, proof, recorded.Root)
		}
		if got, excludesErr := f.Excludes(&d); errors.Join(err, excludesErr) != nil || got != want || blocks[0].Excludes(&d) != want {
			t.Fatalf("segment %d: excludes is %v, want %v: %v, %v", i, got, want, err, excludesErr)
		}
	}
	return f
}

func TestFilterNeedsItsRecord(t *testing.T) {
	c, _, r := newFilterLedger(t)
	if built := buildFilters(t, r.l); built != 2 || !r.l.WantFilters() {
		t.Fatalf("built %d filters", built)
	}
	unrecorded, _, _ := r.l.UnrecordedFilters()
	imitate := func() {
		key := unrecorded[0].Key()
		for _, op := range []WriteOp{op(key), deletion(key)} {
			c.add(mustEncode(t, &Command{Principal: "app", Ops: []WriteOp{op}}))
		}
		c.feed(r.l)
	}
	imitate()
	data := filterCommand(t, r.l)
	if r.l.peekView().filterOf(0) != nil {
		t.Fatal("a client's delete counts as a filter record")
	}
	before := r.l.NextSeq()
	c.add(data)
	c.add(data) // as if two members had proposed it
	c.feed(r.l)
	if added := r.l.NextSeq() - before; added != 2 {
		t.Fatalf("recording added %d entries", added)
	}
	imitate()
	c.seal(r.l)

	replayed := newReplica(t, nil)
	c.feed(replayed.l)
	if a, b := replayed.l.tree.Load().Frontier(), r.l.tree.Load().Frontier(); fmt.Sprint(a) != fmt.Sprint(b) {
		t.Fatal("a replica without filters applies the records differently")
	}
	restarted := r.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
	c.feed(restarted.l)
	for _, l := range []*Ledger{r.l, restarted.l} {
		if buildFilters(t, l) != 0 || filterCommand(t, l) != nil {
			t.Fatal("a filter is built or recorded twice")
		}
		checkFilter(t, l, 0, "0/5")
		checkFilter(t, l, 1, "1/5")
		if l.peekView().filterOf(2) != nil {
			t.Fatal("a small segment has a filter")
		}
	}
}

func TestFilterOfEvictedSegment(t *testing.T) {
	c, store, r := newFilterLedger(t)
	if _, err := r.l.FilterStep(); err != nil { // the newer segment's
		t.Fatal(err)
	}
	c.tier(store, r)
	evictAll(t, r.l)
	before := store.reads
	if built := buildFilters(t, r.l); built != 0 || store.reads != before {
		t.Fatalf("built %d filters with %d store reads before any proof", built, store.reads-before)
	}
	r.l.WantFilters()
	store.setUnavailable(true)
	if _, err := r.l.FilterStep(); !errors.As(err, new(*ColdError)) || buildFilters(t, r.l) != 0 {
		t.Fatalf("got %v, or no backoff", err)
	}
	store.setUnavailable(false)
	clear(r.l.filters.retries)
	if built := buildFilters(t, r.l); built != 1 {
		t.Fatalf("built %d filters", built)
	}
	c.recordFilters(r.l)
	store.setUnavailable(true)
	checkFilter(t, r.l, 0, "0/5")
	checkFilter(t, r.l, 1, "1/5")
}

func TestCorruptFilterIsRebuilt(t *testing.T) {
	c, _, r := newFilterLedger(t)
	c.recordFilters(r.l)
	size, name := r.l.NextSeq(), r.l.dir.filterFile(ids(r.l)[0])
	f := checkFilter(t, r.l, 0, "0/5")
	flipByte(t, r.mem, name, 10)
	if _, _, err := f.Prove([]uint64{0}); err == nil || r.l.peekView().filterOf(0) != nil {
		t.Fatal("a corrupt filter is served")
	}
	c.recordFilters(r.l)
	checkFilter(t, r.l, 0, "0/5")

	info, _ := r.mem.Stat(name)
	flipByte(t, r.mem, name, info.Size-1)
	if err := r.mem.Remove(r.l.dir.filterFile(ids(r.l)[1])); err != nil {
		t.Fatal(err)
	}
	r = r.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
	c.feed(r.l)
	c.recordFilters(r.l)
	checkFilter(t, r.l, 0, "0/5")
	checkFilter(t, r.l, 1, "1/5")
	if r.l.NextSeq() != size {
		t.Fatal("a rebuilt filter was recorded again")
	}
}

func TestObsoleteFiltersAreDeleted(t *testing.T) {
	c, _, r := newFilterLedger(t)
	c.recordFilters(r.l)
	leftover, err := r.mem.Create(r.l.dir.filterFile("x") + temporarySuffix)
	if err != nil {
		t.Fatal(err)
	}
	leftover.Close()
	r = r.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
	c.feed(r.l)
	c.recordFilters(r.l)
	c.compactFully(r.l)
	c.recordFilters(r.l)
	checkFilter(t, r.l, 0, "2/5")
	names, _ := r.mem.List(r.l.dir.filterDir())
	if want := []string{tlog.SegmentID(0, r.l.peekView().tables[0].last) + ".filter"}; !slices.Equal(names, want) {
		t.Fatalf("the folder has %v, want %v", names, want)
	}
}

func TestDisputedFilterIsRebuiltOnce(t *testing.T) {
	_, _, r := newFilterLedger(t)
	buildFilters(t, r.l)
	before, _, _ := r.l.UnrecordedFilters()
	r.l.DisputeFilter(before[0])
	built := buildFilters(t, r.l)
	if after, _, _ := r.l.UnrecordedFilters(); built != 1 || !slices.Equal(after, before[1:]) {
		t.Fatalf("built %d filters, and %v are to be recorded", built, after)
	}
}

func TestFilterWaitsForDiskSpace(t *testing.T) {
	_, _, r := newFilterLedger(t)
	r.l.opts.SpareBytes = func() uint64 { return 100 }
	if built := buildFilters(t, r.l); built != 0 {
		t.Fatalf("built %d filters on a full disk", built)
	}
}
