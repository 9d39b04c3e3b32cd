package ledger

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// scatteredEntries is the size of the first segment of a scatteredLedger. The segment ends inside a
// tile of the ledger tree.
const scatteredEntries = 20_100

// A scatteredLedger has two segments of random keys, and counts the bytes that it reads from files.
type scatteredLedger struct {
	*replica
	cluster *cluster
	store   *memStore
	read    int64
}

// newScatteredLedger draws the keys of the entries from the given number of distinct ones.
func newScatteredLedger(t *testing.T, cacheBytes int64, keys uint64) *scatteredLedger {
	s := &scatteredLedger{cluster: &cluster{t: t}, store: newMemStore()}
	s.replica = newReplica(t, func(o *Options) {
		o.SealBytes, o.BlockBytes, o.BlockCacheBytes, o.Cold = 1<<30, 0, cacheBytes, s.store
		o.FS = vfs.NewInject(o.FS, vfs.OnOp(func(op vfs.Op) {
			if op.Kind == vfs.OpReadAt {
				s.read += op.Len
			}
		}))
	})
	r := rand.New(rand.NewPCG(1, 1))
	for _, entries := range []int{scatteredEntries, 300} {
		for range entries / 100 {
			var cmd Command
			for range 100 {
				cmd.Ops = append(cmd.Ops, WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "%016x", r.Uint64N(keys))})
			}
			s.cluster.add(mustEncode(t, &cmd))
		}
		s.cluster.feed(s.l)
		s.cluster.seal(s.l)
	}
	return s
}

// TestProofsReadOnlyTheirLeaves checks every operation that needs the leaves of an old tile, in
// local and in evicted segments.
func TestProofsReadOnlyTheirLeaves(t *testing.T) {
	s := newScatteredLedger(t, -1, math.MaxUint64)
	size, root := s.l.Root()
	include := func(seq uint64) error {
		var leaf [1]merkle.Hash
		proof, err := s.l.Inclusion(seq, size)
		return errors.Join(err, s.l.ReadLeaves(seq, leaf[:]), merkle.VerifyInclusion(leaf[0], seq, size, proof, root))
	}
	for _, first := range []uint64{1_000, scatteredEntries - 1, 5_000} {
		if first == 5_000 {
			s.cluster.tier(s.store, s.replica)
			evictAll(t, s.l)
			s.store.setUnavailable(true)
		}
		for i, op := range []func() error{
			func() error { return include(first) },
			func() error { return include(first - 16) }, // another group of the same tile
			func() error { _, err := s.l.RootAt(first); return err },
			func() error { _, err := s.l.TileHashes(merkle.Tile{Index: first / 256, Width: 256}); return err },
		} {
			s.read = 0
			if err := op(); err != nil || s.read > 48<<10 {
				t.Errorf("operation %d at entry %d read %d bytes: %v", i, first, s.read, err)
			}
		}
	}
}

// TestTilesInSequenceReadLeavesOnce checks that a reader of all tiles uses the cache.
func TestTilesInSequenceReadLeavesOnce(t *testing.T) {
	s := newScatteredLedger(t, 4<<20, math.MaxUint64)
	readAll := func() {
		for i := range uint64(scatteredEntries / merkle.TileWidth) {
			_, err := s.l.TileHashes(merkle.Tile{Index: i, Width: merkle.TileWidth})
			testkit.NoError(t, err)
		}
	}
	readAll()
	s.read = 0
	readAll()
	if _, err := s.l.Inclusion(1_000, s.l.NextSeq()); err != nil || s.read != 0 {
		t.Errorf("read %d bytes of cached tiles: %v", s.read, err)
	}
}

// TestCorruptLeafIsRebuilt checks that a corrupt leaf that was read without its checksum is not
// served.
func TestCorruptLeafIsRebuilt(t *testing.T) {
	const seq = 1_000
	s := newScatteredLedger(t, -1, math.MaxUint64)
	v, err := s.l.acquire()
	testkit.NoError(t, err)
	defer v.release()
	ordinal, err := v.tables[0].Ordinal(seq)
	testkit.NoError(t, err)
	_, err = s.l.Inclusion(seq-16, s.l.NextSeq()) // caches the tile's inner nodes
	testkit.NoError(t, err)

	name := s.l.dir.segmentFile(v.tables[0].Info().ID)
	tile := int64(v.tables[0].MetaOffset() + ordinal/merkle.TileWidth*(merkle.TileWidth*merkle.HashSize+segfile.BlockOverhead))
	f, err := s.mem.OpenRW(name)
	testkit.NoError(t, err)
	defer f.Close()

	for i, op := range []func(*Ledger) (any, error){
		func(l *Ledger) (any, error) { return l.Inclusion(seq+1, l.NextSeq()) },
		func(l *Ledger) (any, error) { return l.Inclusion(seq+1, seq+2) },
		func(l *Ledger) (any, error) { return l.RootAt(seq + 1) },
		func(l *Ledger) (any, error) { return l.TileHashes(merkle.Tile{Index: seq / 256, Width: 256}) },
	} {
		want, err := op(s.l)
		testkit.NoError(t, err)
		_, err = f.WriteAt(make([]byte, merkle.HashSize), tile+segfile.BlockOverhead+int64(ordinal%merkle.TileWidth*merkle.HashSize))
		testkit.NoError(t, err)
		if got, err := op(s.l); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("operation %d gives another result: %v", i, err)
		}
	}
}
