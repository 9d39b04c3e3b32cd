package sim

import (
	"fmt"
	"math/rand/v2"
	"sort"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// A variant is a ledger configuration. It must not affect any result.
type variant struct {
	name     string
	lineage  int
	flushes  int // steps of each flush
	compacts int // steps of each compaction
	// options returns the options for an incarnation of the subject.
	options func(incarnation int) Options
}

// knobs holds the settings in which variants differ.
type knobs struct {
	method      wal.AppendMethod
	fileBytes   int64
	spares      int
	block       int
	compression segfile.Compression
	cache       int64
}

func (k knobs) options(incarnation int) Options {
	return Options{Dir: "data",
		WAL: wal.Options{Method: k.method, FileBytes: k.fileBytes, SpareFiles: k.spares},
		Ledger: ledger.Options{SealAge: -1, BlockBytes: k.block, Compression: k.compression, BlockCacheBytes: k.cache,
			SealBytes: 1 << 50, CheckEvery: 500, CompactFanIn: 2, CompactBytesPerSecond: -1}}
}

// leaderOptions returns options with which the ledger requests seals at the given size and
// compactions of at least fanIn segments.
func (k knobs) leaderOptions(seal int64, fanIn int) func(int) Options {
	return func(incarnation int) Options {
		o := k.options(incarnation)
		o.Ledger.SealBytes, o.Ledger.CompactFanIn = seal, fanIn
		return o
	}
}

// variants returns three lineages: 24 KiB memtables compacted in pairs, 6 KiB memtables compacted
// in fours, and unbounded memtables that are sealed only by the plan and never compacted. The first
// variant of each lineage is its leader and decides seals, compactions and records. Subjects of one
// lineage differ in every setting that is not in the log, and in how far their background work
// lags.
func variants() []variant {
	plain := knobs{wal.ByPwrite, 64 << 10, 0, 4 << 10, segfile.S2, 1 << 20}
	coarse := knobs{wal.ByStores, 128 << 10, -1, 16 << 10, segfile.Zstd, 64 << 20}
	fine := knobs{wal.ByPwrite, 16 << 10, 1, 300, segfile.NoCompression, 1}
	odd := knobs{wal.ByStores, 4 << 10, 4, 1 << 10, segfile.Zstd, 20 << 10}
	all := []knobs{plain, coarse, fine, odd}
	// changing uses different settings in each incarnation.
	changing := func(incarnation int) Options { return all[incarnation%len(all)].options(incarnation) }
	return []variant{
		{"plain", 0, 4, 3, plain.leaderOptions(24<<10, 2)},
		{"coarse", 0, 3, 1, coarse.options},
		{"fine", 0, 2, 4, fine.options},
		{"changing", 0, 4, 2, changing},
		{"lagging, no compaction", 0, 1, 0, plain.options},
		{"small memtables", 1, 4, 4, odd.leaderOptions(6<<10, 4)},
		{"small memtables, small blocks", 1, 4, 2, fine.options},
		{"large memtables", 2, 4, 1, fine.leaderOptions(1<<50, -1)},
		{"large memtables, changing", 2, 2, 1, changing},
	}
}

// A subject is a ledger configured by a variant, across all its restarts.
type subject struct {
	variant
	line     *lineage
	isLeader bool

	mem         *vfs.Mem
	clock       *Clock
	stack       *Stack
	incarnation int

	sent      int      // lineage commands proposed in this incarnation or already in the log
	indexes   []uint64 // log indexes of the applied commands
	next      int      // next command to apply
	mismatch  error    // first error found by onApplied
	openIters []openIterator

	countdown  int      // mutating calls until the power cut; 0 for never
	cut        func()   // captures the disk at the power cut
	afterCrash *vfs.Mem // disk contents after the power cut
	acked      int      // commands applied before the power cut
}

// An openIterator is an iterator left open for doDrain, with its limit.
type openIterator struct {
	it    ledger.Iterator
	limit int
}

func (s *subject) open() error {
	o := s.options(s.incarnation)
	s.incarnation++
	o.FS = vfs.NewInject(s.mem, s.hook)
	o.Clock = s.clock
	o.Applied = s.onApplied
	if s.isLeader {
		o.Proposed = func(p Proposal) {
			s.line.add(p.Data)
			s.sent++
		}
	}
	var err error
	if s.stack, err = OpenStack(o); err != nil {
		return err
	}
	seal, _, _ := s.stack.Ledger().SealPoint()
	s.next = sort.Search(len(s.indexes), func(i int) bool { return s.indexes[i] > seal })
	if err := s.stack.Run(); err != nil {
		return err
	}
	if s.mismatch == nil && s.next < len(s.indexes) {
		return fmt.Errorf("%d commands were applied, the log has %d", len(s.indexes), s.next)
	}
	s.sent = s.next
	return s.mismatch
}

// onApplied checks the result of a command.
func (s *subject) onApplied(at raft.Position, r ledger.Result) {
	n := s.next
	s.next++
	var err error
	switch {
	case n == len(s.indexes):
		s.indexes = append(s.indexes, at.Index)
	case s.indexes[n] != at.Index:
		err = fmt.Errorf("command %d is at log index %d, previously %d", n, at.Index, s.indexes[n])
	}
	if err == nil {
		err = s.line.checkResult(n, r)
	}
	if s.mismatch == nil {
		s.mismatch = err
	}
}

// proposeMissing proposes the lineage's commands that the subject's log lacks.
func (s *subject) proposeMissing() error {
	for ; s.sent < len(s.line.commands); s.sent++ {
		if err := s.stack.Repeat(s.line.commands[s.sent]); err != nil {
			return err
		}
	}
	return nil
}

// run brings the subject to the end of its lineage's log.
func (s *subject) run() error {
	if err := s.proposeMissing(); err != nil {
		return err
	}
	if err := s.stack.Run(); err != nil {
		return err
	}
	return s.mismatch
}

// flush runs some flush steps.
func (s *subject) flush() error { return s.runBackground(s.flushes, s.stack.Flush) }

// compact runs some compaction steps.
func (s *subject) compact() error { return s.runBackground(s.compacts, s.stack.Compact) }

// runBackground runs background steps. The leader proposes the maintenance commands that result.
func (s *subject) runBackground(steps int, step func() (bool, error)) error {
	for range steps {
		if _, err := step(); err != nil {
			return err
		}
		if !s.isLeader {
			continue
		}
		if err := s.proposeMissing(); err != nil {
			return err
		}
		if err := s.stack.ProposeMaintenance(); err != nil {
			return err
		}
	}
	return nil
}

func (s *subject) close() error {
	err := s.stack.Close()
	s.stack = nil
	return err
}

func (s *subject) restart() error {
	if err := s.close(); err != nil {
		return err
	}
	return s.open()
}

// crash cuts the power at a random call during the subject's work, and reopens the surviving disk.
func (s *subject) crash(o metaOp) error {
	s.countdown, s.acked = 1+int(o.a%40), 0
	s.afterCrash = nil
	r := rand.New(rand.NewPCG(o.b, 0))
	cut := func() {
		s.afterCrash = s.mem.CrashClone(vfs.CrashOptions{Keep: o.keep, Rand: r})
		s.acked = len(s.indexes)
	}
	s.cut = cut
	err := s.run()
	if err == nil {
		err = s.flush()
	}
	if err == nil {
		err = s.run()
	}
	if err == nil {
		err = s.compact()
	}
	if err == nil {
		_, err = s.stack.Trim()
	}
	s.countdown = 0
	if err != nil {
		return err
	}
	if s.afterCrash == nil {
		cut()
	}
	if err := s.close(); err != nil {
		return err
	}
	s.mem, s.afterCrash = s.afterCrash, nil
	s.indexes = s.indexes[:s.acked]
	return s.open()
}

// hook cuts the power when the countdown expires. Later writes go to a disk that is discarded.
func (s *subject) hook(op vfs.Op) vfs.Decision {
	if s.countdown > 0 && op.Kind.Mutates() {
		if s.countdown--; s.countdown == 0 {
			s.cut()
		}
	}
	return vfs.Decision{}
}
