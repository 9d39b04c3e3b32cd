package ledger

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// warmTestTiles is the number of complete tiles in each segment of a warmLedger.
const warmTestTiles = 20

// A warmLedger is a manual ledger with two segments, whose warmer the test steps.
type warmLedger struct {
	*replica
	cluster *cluster
	store   *memStore
	reads   atomic.Int64 // of files
}

func newWarmLedger(t *testing.T, cacheBytes int64) *warmLedger {
	s := &warmLedger{cluster: &cluster{t: t}, store: newMemStore()}
	s.replica = newReplica(t, func(o *Options) {
		o.SealBytes, o.BlockBytes, o.BlockCacheBytes, o.Cold = 1<<30, 0, cacheBytes, s.store
		o.FS = vfs.NewInject(o.FS, vfs.OnOp(func(op vfs.Op) {
			if op.Kind == vfs.OpReadAt {
				s.reads.Add(1)
			}
		}))
	})
	s.l.warmer.isEnabled = true
	for segment := range 2 {
		for tile := range warmTestTiles {
			var cmd Command
			for i := range merkle.TileWidth {
				cmd.Ops = append(cmd.Ops, WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "%d/%d/%d", i, tile, segment)})
			}
			s.cluster.add(mustEncode(t, &cmd))
		}
		s.cluster.feed(s.l)
		s.cluster.seal(s.l)
	}
	return s
}

// restartWith closes the ledger and opens it with edited options.
func (s *warmLedger) restartWith(t *testing.T, edit func(*Options)) {
	opts := s.l.opts
	testkit.NoError(t, s.l.Close())
	edit(&opts)
	l, err := Open(opts)
	testkit.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	s.l = l
}

func (s *warmLedger) warm(t *testing.T) {
	t.Helper()
	for worked := true; worked; {
		var err error
		worked, err = s.l.warmer.step()
		testkit.NoError(t, err)
	}
}

// checkMisses checks the number of complete tiles whose inner nodes are not cached. A proof of a
// whole group of eight leaves reads the file only for such a tile.
func (s *warmLedger) checkMisses(t *testing.T, after string, want int64) {
	t.Helper()
	v, err := s.l.acquire()
	testkit.NoError(t, err)
	defer v.release()
	before := s.reads.Load()
	for _, table := range v.tables {
		for tile := range table.Info().Entries / merkle.TileWidth {
			var group []uint64
			for i := range uint64(8) {
				group = append(group, tile*merkle.TileWidth+i)
			}
			_, err := table.MultiProof(group)
			testkit.NoError(t, err)
		}
	}
	if got := s.reads.Load() - before; got != want {
		t.Errorf("after %s, proofs read %d tiles, want %d", after, got, want)
	}
}

func TestWrittenSegmentsAreWarm(t *testing.T) {
	s := newWarmLedger(t, 0)
	s.checkMisses(t, "seals", 0)
	s.cluster.compactFully(s.l)
	s.checkMisses(t, "a compaction", 0)
}

func TestReplacedSegmentsMakeWayForWarming(t *testing.T) {
	s := newWarmLedger(t, 220<<10) // holds 53 tiles, so not those of both the inputs and the output
	reader, err := s.l.acquire()   // keeps the inputs open
	testkit.NoError(t, err)
	defer reader.release()
	s.cluster.compactFully(s.l)
	s.warm(t)
	s.checkMisses(t, "a compaction", 0)
}

func TestFailedFlushLeavesNoTiles(t *testing.T) {
	s := newWarmLedger(t, 0)
	var cmd Command
	for i := range 2 * merkle.TileWidth {
		cmd.Ops = append(cmd.Ops, WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "%d", i)})
	}
	s.cluster.add(mustEncode(t, &cmd))
	s.cluster.add(command.EncodeSeal(command.SealAny))
	s.cluster.feed(s.l)
	s.l.opts.FS = renameRejecter{s.l.opts.FS}
	before := s.l.cache.Stats().Bytes
	if _, err := s.l.FlushStep(); err == nil || s.l.cache.Stats().Bytes != before {
		t.Errorf("the cache has grown from %d to %d bytes: %v", before, s.l.cache.Stats().Bytes, err)
	}
}

type renameRejecter struct{ vfs.FS }

func (renameRejecter) Rename(_, _ string) error { return errUnavailable }

func TestOpenedSegmentsAreWarmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newWarmLedger(t, 0)
		s.restartWith(t, func(*Options) {})
		s.checkMisses(t, "a manual restart", 2*warmTestTiles)
		s.cluster.feed(s.l)
		s.cluster.tier(s.store, s.replica)

		s.restartWith(t, func(o *Options) { o.Manual = false })
		synctest.Wait()
		s.checkMisses(t, "a restart", 0)

		s.cluster.feed(s.l)
		id := ids(s.l)[0]
		testkit.NoError(t, s.l.Evict(t.Context(), id))
		synctest.Wait()
		testkit.NoError(t, s.l.Fetch(t.Context(), id))
		synctest.Wait()
		s.checkMisses(t, "a download", 0)

		leader := s.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
		defer leader.l.Close()
		s.restartWith(t, func(o *Options) { o.Rebuild = true })
		staging := stage(t, leader.l, s.l, StageOptions{})
		copyAll(t, leader.l, staging)
		testkit.NoError(t, s.l.Install(staging))
		synctest.Wait()
		s.checkMisses(t, "a snapshot", 0)
	})
}

func TestEvictedSegmentsAreNotWarmed(t *testing.T) {
	s := newWarmLedger(t, 0)
	s.cluster.tier(s.store, s.replica)
	evictAll(t, s.l)
	fileReads, storeReads := s.reads.Load(), s.store.reads
	s.warm(t)
	if s.reads.Load() != fileReads || s.store.reads != storeReads {
		t.Errorf("warming made %d file reads and %d store requests", s.reads.Load()-fileReads, s.store.reads-storeReads)
	}
}

// TestWarmingMeetsCorruption checks that a corrupt tile is rebuilt as for a read, and is reported if
// the entries are corrupt too.
func TestWarmingMeetsCorruption(t *testing.T) {
	for _, canRebuild := range []bool{true, false} {
		s := newWarmLedger(t, 0)
		reports := 0
		s.restartWith(t, func(o *Options) { o.OnCorruptFile = func(error) { reports++ } })
		newest := s.l.peekView().tables[1]
		offsets := []uint64{newest.MetaOffset() + segfile.BlockOverhead}
		if !canRebuild {
			offsets = append(offsets, newest.MetaOffset()/2)
		}
		f, err := s.mem.OpenRW(s.l.dir.segmentFile(newest.Info().ID))
		testkit.NoError(t, err)
		for _, offset := range offsets {
			_, err = f.WriteAt([]byte("corruption"), int64(offset))
			testkit.NoError(t, err)
		}
		testkit.NoError(t, f.Close())

		s.warm(t)
		if canRebuild == (reports != 0) {
			t.Errorf("can rebuild %t: %d reports", canRebuild, reports)
		}
		if canRebuild {
			s.checkMisses(t, "a rebuild", 0)
		} else if _, err := newest.Inclusion(100); !vfs.IsCorrupt(err) {
			t.Errorf("a proof in the corrupt tile gives %v", err)
		}
	}
}

// TestCloseDuringWarming holds the warmer in its first pause, which never ends.
func TestCloseDuringWarming(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newWarmLedger(t, 0)
		var clock, pauses atomic.Int64
		s.restartWith(t, func(o *Options) {
			o.Manual = false
			o.Now = func() time.Time { return time.UnixMicro(clock.Add(1)) }
			o.After = func(time.Duration) <-chan time.Time {
				pauses.Add(1)
				return make(chan time.Time)
			}
		})
		synctest.Wait()
		if refs := s.l.peekView().refs.Load(); pauses.Load() != 1 || refs != 1 {
			t.Errorf("got %d pauses and %d references to the view, want 1 of each", pauses.Load(), refs)
		}
		s.checkMisses(t, "one step", 2*warmTestTiles-warmBatchTiles)
		testkit.NoError(t, s.l.Close())
	})
}
