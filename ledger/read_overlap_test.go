package ledger

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const dormantPayments, maxRoundTrips = 100, 20

// dormantBooks is an evicted ledger whose payments each write the key "m" and two dormant keys. No two
// dormant keys share a block or a leaf tile, and reading a tile counts as a read from the store.
type dormantBooks struct {
	*Ledger
	store *roundStore
	keys  []string // the dormant keys
	seqs  []uint64 // of each key
}

// withDormantBooks runs test with the payments in one segment, and with a segment for each.
func withDormantBooks(t *testing.T, test func(*testing.T, *dormantBooks)) {
	for _, perSegment := range []int{dormantPayments, 1} {
		t.Run(fmt.Sprint(dormantPayments/perSegment, " segments"), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newDormantBooks(t, perSegment)) })
		})
	}
}

func newDormantBooks(t *testing.T, perSegment int) *dormantBooks {
	store, c := &roundStore{memStore: newMemStore(), gatesTails: true}, &cluster{t: t}
	r := newReplica(t, func(o *Options) {
		o.Cold, o.SealBytes, o.BlockBytes, o.BlockCacheBytes = store, 64<<20, 2<<10, 64<<20
	})
	b := &dormantBooks{Ledger: r.l, store: store}
	for i := range dormantPayments {
		keys := []string{fmt.Sprintf("a/%03d", i), fmt.Sprintf("t/%03d", i), "m"}
		b.keys = append(b.keys, keys[:2]...)
		b.seqs = append(b.seqs, b.NextSeq(), b.NextSeq()+1)
		for n := range 260 {
			keys = append(keys, fmt.Sprint(keys[0], "/", n), fmt.Sprintf("n/%03d/%d", i, n), fmt.Sprint(keys[1], "/", n))
		}
		var w Command
		for _, key := range keys {
			w.Ops = append(w.Ops, WriteOp{Op: tlog.OpPut, Key: []byte(key), Value: []byte("1")})
		}
		data, err := command.EncodeIndexed(&w, Lookups{}, nil)
		testkit.NoError(t, err)
		c.add(data)
		c.feed(r.l)
		if (i+1)%perSegment == 0 {
			c.seal(r.l)
		}
	}
	records, err := b.peekView().leadingRecords()
	testkit.NoError(t, err)
	leaves := make([]merkle.Hash, b.NextSeq())
	testkit.NoError(t, b.ReadLeaves(0, leaves))
	c.tier(store.memStore, r)
	evictAll(t, r.l)
	// A node keeps the segments' records, and their paths in the ledger tree, on its disk.
	b.handle.ordinaryReads = ledgerWithLeaves{r.l, leaves}
	for i, record := range records {
		b.peekView().tables[i].record.Store(record)
	}
	if perSegment > 1 {
		// The multi-proof of a segment with a whole tail reads its leaf tiles in turn, from the disk.
		store.localBytes = b.NextSeq() * merkle.HashSize
	}
	b.opts.Manual = false
	return b
}

type ledgerWithLeaves struct {
	ordinaryReads
	leaves []merkle.Hash
}

func (l ledgerWithLeaves) ReadLeaves(first uint64, dst []merkle.Hash) error {
	copy(dst, l.leaves[first:])
	return nil
}

func (l ledgerWithLeaves) PeekLeaves(first uint64, dst []merkle.Hash) bool {
	return l.ReadLeaves(first, dst) == nil
}

func (b *dormantBooks) wantFewRounds(t *testing.T, call func()) {
	t.Helper()
	rounds := b.store.measure(call)
	t.Logf("%d round trips: %v", len(rounds), rounds)
	if len(rounds) == 0 || len(rounds) > maxRoundTrips || slices.Max(rounds) > maxColdWorkers+1 {
		t.Errorf("want 1 to %d round trips, within the pool's limit", maxRoundTrips)
	}
}

// deletesOf returns one command for each key, which depends on that key.
func deletesOf(keys ...string) (cmds []*Command) {
	for _, key := range keys {
		cmds = append(cmds, &Command{Ops: []WriteOp{{Op: tlog.OpDelete, Key: []byte(key)}}})
	}
	return cmds
}

func TestLeavesOfHistoryOverlap(t *testing.T) {
	withEvicted(t, func(t *testing.T, store *roundStore, r *replica) {
		store.gatesTails = true
		history := func() (Iterator, error) { return r.l.History([]byte("hot"), r.l.NextSeq(), true) }
		wantRounds(t, "history", store.measure(readUpTo(t, overlapSegments, history)), 1, 1, 2, 2, 4, 4, 8, 8, 10, 10)
	})
}

func TestCheckAllStopsAtUnreadKey(t *testing.T) {
	withEvicted(t, func(t *testing.T, store *roundStore, r *replica) {
		store.setUnavailable(true)
		cmds := deletesOf("local", "gone", "hot", "local", string(overlapKey(1)))
		found := make([]Lookups, len(cmds))
		n, err := r.l.CheckAll(t.Context(), cmds, found)
		if n != 2 || !errors.Is(err, errUnavailable) {
			t.Fatalf("checked %d commands: %v", n, err)
		}
		if local, gone := found[0].Newest[0], found[1].Newest[0]; !local.Live || !gone.Exists || gone.Live {
			t.Errorf("the local keys are %+v and %+v", local, gone)
		}
	})
}
