package ledger

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/keyindex"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A listStore adds digest lists to a memStore.
type listStore struct {
	*memStore
	lists map[tlog.Descriptor][]byte
}

func (s listStore) FetchDigestList(_ context.Context, segment tlog.Descriptor, off, n uint64) (io.ReadCloser, error) {
	list, ok := s.lists[segment]
	if !ok {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(list[off : off+n])), nil
}

const agedKeys = 40 // per segment

// An agedLedger has evicted segments whose key ranges overlap, their lists in the store, and no derived files.
type agedLedger struct {
	*replica
	t         *testing.T
	c         *cluster
	store     listStore
	keys      [][]byte
	isAtFloor bool
	pageReads int
	fault     func(vfs.Op) vfs.Decision // for the folder of the filters
}

func newAgedLedger(t *testing.T, segments int, history string) *agedLedger {
	return newAgedLedgerWithKeys(t, segments, agedKeys, history)
}

func newAgedLedgerWithKeys(t *testing.T, segments, keys int, history string) *agedLedger {
	a := &agedLedger{t: t, c: &cluster{t: t}, store: listStore{newMemStore(), map[tlog.Descriptor][]byte{}}, isAtFloor: true}
	a.replica = newReplica(t, func(o *Options) {
		o.Cold, o.BlockBytes, o.ResidentBytes, o.BlockCacheBytes, o.SealBytes = a.store, 0, 1, -1, 1<<20
		o.IsAtFloor = func() bool { return a.isAtFloor }
		o.thresholds = threshold.Lower(map[string]int{"ledger.minFilterEntries": agedKeys, "ledger.listFetchBytes": 300})
		o.FS = vfs.NewInject(o.FS, a.observe)
	})
	for segment := range segments {
		var cmd Command
		for i := range keys {
			cmd.Ops = append(cmd.Ops, op(fmt.Sprintf("%02d/%s%d", i, history, segment)))
			a.keys = append(a.keys, cmd.Ops[i].Key)
		}
		a.c.add(mustEncode(t, &cmd))
		a.c.seal(a.l)
	}
	for i := range segments {
		file, err := a.l.OpenDigestList(t.Context(), a.segment(i))
		a.must(err)
		a.must(file.Close())
		name := a.l.dir.listFile(ids(a.l)[i])
		a.store.lists[a.segment(i)] = a.readFile(name)
		a.must(a.mem.Remove(name))
	}
	a.c.tier(a.store.memStore, a.replica)
	evictAll(t, a.l)
	return a
}

func (a *agedLedger) observe(op vfs.Op) (d vfs.Decision) {
	if op.Kind == vfs.OpReadAt {
		a.pageReads++
	}
	if a.fault != nil && strings.Contains(op.Name, filtersName) {
		return a.fault(op)
	}
	return d
}

func (a *agedLedger) must(err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a *agedLedger) segment(i int) tlog.Descriptor {
	return descriptorOf(a.l.peekView().tables[i].Info())
}

func (a *agedLedger) readFile(name string) []byte {
	data, err := vfs.ReadFile(a.mem, name, 1<<20)
	a.must(err)
	return data
}

func (a *agedLedger) checkKeys() {
	a.t.Helper()
	for _, key := range a.keys {
		if exists, err := a.l.Exists(key); err != nil || !exists {
			a.t.Fatalf("key %s is not found: %v", key, err)
		}
	}
}

// build builds all derived files, and checks the number of segments in the index.
func (a *agedLedger) build(indexed int) {
	a.t.Helper()
	buildFilters(a.t, a.l)
	if got := a.l.IndexedSegments(); got != indexed {
		a.t.Fatalf("the key index covers %d segments, want %d", got, indexed)
	}
}

// falsifyList replaces the first segment's list with a well-formed one that has other keys.
func (a *agedLedger) falsifyList() {
	var list bytes.Buffer
	a.must(keyindex.WriteList(&list, a.segment(0), func(add func(stateproof.KeyDigest)) error {
		for i := range agedKeys {
			add(stateproof.DigestOf([]byte{byte(i)}))
		}
		return nil
	}))
	a.store.lists[a.segment(0)] = list.Bytes()
}

func TestKeyIndexNeedsOneReadAndNoScan(t *testing.T) {
	for _, segments := range []int{minIndexedSegments, maxIndexBatch + 3} {
		a := newAgedLedger(t, segments, "a")
		a.store.setUnavailable(true) // except for the lists
		a.build(segments)
		if names, _ := a.mem.List(a.l.dir.filterDir()); len(names) != segments+keyindex.Shards {
			t.Fatalf("the folder has more than filters and shards: %v", names)
		}
		const lookups = 500
		a.pageReads = 0
		for i := range lookups {
			if exists, err := a.l.Exists(fmt.Append(nil, "20/new", i)); err != nil || exists {
				t.Fatal(exists, err)
			}
		}
		if a.pageReads == 0 || a.pageReads > lookups {
			t.Fatalf("%d lookups in %d segments made %d local reads", lookups, segments, a.pageReads)
		}
		a.store.setUnavailable(false)
		a.checkKeys()
	}
}

func TestKeyIndexWaitsForAgeLevelAndLists(t *testing.T) {
	newAgedLedger(t, minIndexedSegments-1, "a").build(0)

	a := newAgedLedger(t, 5, "a")
	a.isAtFloor = false
	a.build(0)
	a.isAtFloor = true
	delete(a.store.lists, a.segment(2))
	a.build(4)
	a.checkKeys() // A lookup misses the filter, which justifies a scan.
	a.build(5)
	a.checkKeys()
}

func TestKeyIndexOfAnotherHistoryHidesNoKey(t *testing.T) {
	a, other := newAgedLedger(t, 4, "a"), newAgedLedger(t, 4, "b")
	other.build(4)
	for number := range keyindex.Shards { // as if a snapshot had replaced the state
		name := a.l.dir.shardFile(number)
		a.must(vfs.WriteFileAtomic(a.mem, path.Dir(name), path.Base(name), other.readFile(name)))
		a.must(a.l.filters.index.openShard(number))
	}
	a.store.lists[a.segment(0)] = other.store.lists[other.segment(0)]
	a.checkKeys()
	a.build(4)
	a.checkKeys()
}

func TestKeyIndexIsRebuiltAfterCorruption(t *testing.T) {
	a := newAgedLedger(t, 4, "a")
	a.build(4)
	name := a.l.dir.shardFile(3)
	intact := a.readFile(name)
	flipByte(t, a.mem, name, 2)
	a.checkKeys()
	a.build(4)
	if !bytes.Equal(a.readFile(name), intact) {
		t.Fatal("the shard was not rebuilt")
	}
}

func TestDeletedFiltersAreRebuiltWhileOpen(t *testing.T) {
	a := newAgedLedger(t, 4, "a")
	a.build(4)
	for _, name := range []string{a.l.dir.shardFile(3), a.l.dir.filterFile(ids(a.l)[1])} {
		intact := a.readFile(name)
		a.must(a.mem.Remove(name))
		a.build(4) // notices the loss
		a.build(4)
		if !bytes.Equal(a.readFile(name), intact) {
			t.Fatalf("%s was not rebuilt", name)
		}
	}
}

func TestKeyIndexRejectsListThatContradictsFilter(t *testing.T) {
	a := newAgedLedger(t, 4, "a")
	a.isAtFloor = false
	a.l.WantFilters()
	a.build(0)
	a.falsifyList()
	a.isAtFloor = true
	a.build(4)
	a.checkKeys()
}

func TestKeyIndexIsRebuiltAfterDispute(t *testing.T) {
	a := newAgedLedger(t, 4, "a")
	a.falsifyList()
	a.build(4)
	own, _, _ := a.l.UnrecordedFilters()
	a.l.DisputeFilter(own[0])
	a.checkKeys()
	a.build(4)
	a.checkKeys()
}

// TestKeyIndexSurvivesFaults fails operations of a build, and also cuts the power at each of them.
func TestKeyIndexSurvivesFaults(t *testing.T) {
	// The stride is coprime with the number of operations per file, so it reaches each kind.
	for failAt := 1; ; failAt += 17 {
		a := newAgedLedger(t, 4, "a")
		var crashed *vfs.Mem
		ops := 0
		a.fault = func(vfs.Op) (d vfs.Decision) {
			ops++
			if ops == failAt {
				crashed = a.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rand.New(rand.NewPCG(uint64(failAt), 0))})
				d.Err = vfs.ErrInjected
			}
			return d
		}
		settle := func() {
			for range 30 {
				_, _ = a.l.FilterStep()
				clear(a.l.filters.retries)
				clear(a.l.filters.index.listRetries)
				a.l.filters.index.retry = filterRetry{}
			}
			a.fault = nil
			a.checkKeys()
			a.build(4)
		}
		settle()
		if crashed == nil {
			return
		}
		a.mem = crashed
		a.restart(t, nil)
		settle()
	}
}
