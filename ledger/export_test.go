package ledger

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/vfs"
)

// The tests of proofs need this package's fixtures, but package prove imports this package. They are
// therefore in package ledger_test, and this file connects the two.

// These are set by package ledger_test.
var (
	// CheckProofs compares random proofs of each kind with the model.
	CheckProofs func(*Machine, *rapid.T)
	// ProveEntry verifies and returns the proof of a key's version.
	ProveEntry func(l *Ledger, key []byte, sel Selector) (CheckedProof, error)
)

// A CheckedProof is a valid proof of an entry, and the tree that it leads to.
type CheckedProof struct {
	Proof    any
	TreeSize uint64
	Root     merkle.Hash
}

type (
	Machine      = machine
	Cluster      = cluster
	Replica      = replica
	DormantBooks = dormantBooks
)

const (
	BenchEntries     = benchEntries
	TestCluster      = testCluster
	MinFilterEntries = minFilterEntries
	ScatteredEntries = scatteredEntries
	DormantPayments  = dormantPayments
)

var (
	BenchKey           = benchKey
	CompareEntry       = compareEntry
	DeletesOf          = deletesOf
	EvictAll           = evictAll
	FilledLedger       = filledLedger
	InSegmentOrder     = inSegmentOrder
	MustApply          = mustApply
	MustEncode         = mustEncode
	NewFilterLedger    = newFilterLedger
	NewMemStore        = newMemStore
	NewReplica         = newReplica
	NewScatteredLedger = newScatteredLedger
	NewTiered          = newTiered
	NewUnbuiltIndex    = newUnbuiltIndex
	OpenRestored       = openRestored
	PutCommand         = putCommand
	PutOp              = op
	SignedCommand      = signedCommand
	SignersCommand     = signersCommand
	SigningKey         = signingKey
	WantCorruption     = wantCorruption
	WantErrorText      = wantErrorText
	WithDormantBooks   = withDormantBooks
)

func NewCluster(t testing.TB) *Cluster { return &cluster{t: t} }

func (c *cluster) Add(data []byte)               { c.add(data) }
func (c *cluster) Feed(l *Ledger)                { c.feed(l) }
func (c *cluster) Seal(l *Ledger)                { c.seal(l) }
func (c *cluster) Merge(l *Ledger)               { c.merge(l) }
func (c *cluster) RecordFilters(l *Ledger)       { c.recordFilters(l) }
func (c *cluster) RecordRestored(l *Ledger)      { c.recordRestored(l) }
func (c *cluster) Tier(s *memStore, by *Replica) { c.tier(s, by) }
func (s *memStore) Reads() int                   { return s.reads }
func (s *memStore) SetUnavailable(isDown bool)   { s.setUnavailable(isDown) }
func (r *replica) Ledger() *Ledger               { return r.l }
func (r *replica) SetManual(isManual bool)       { r.l.opts.Manual = isManual }
func (r *replica) Restart(t testing.TB) *Replica {
	return r.reopen(t, vfs.CrashOptions{Keep: vfs.KeepAll})
}

// CorruptFilter flips a byte in the key filter of segment i.
func (r *replica) CorruptFilter(t testing.TB, i int) {
	flipByte(t, r.mem, r.l.dir.filterFile(ids(r.l)[i]), 10)
}

// TakeBytesRead returns the bytes that were read since the last call.
func (s *scatteredLedger) TakeBytesRead() (n int64) {
	n, s.read = s.read, 0
	return n
}

func (s *scatteredLedger) Evict(t testing.TB) {
	s.cluster.tier(s.store, s.replica)
	evictAll(t, s.l)
}

func (b *dormantBooks) Dormant() (keys []string, seqs []uint64) { return b.keys, b.seqs }
func (b *dormantBooks) WantFewRounds(t *testing.T, call func()) { b.wantFewRounds(t, call) }

func (x *machine) Ledger() *Ledger                        { return x.l }
func (x *machine) DrawRead(t *rapid.T) ([]byte, Selector) { return x.drawRead(t) }
func (x *machine) DrawSeq(t *rapid.T) uint64              { return x.drawSeq(t) }
func (x *machine) DrawBounds(t *rapid.T) (_, _ []byte)    { return x.drawBounds(t) }
func (x *machine) SortedRanges() ([]SegmentInfo, uint64)  { return x.sortedRanges() }
func (x *machine) SegmentedSize() uint64                  { return View{x.l.peekView()}.SegmentedSize() }
func (x *machine) StateClient() *StateClient              { return &x.client }

// These return what the model has.

func (x *machine) Size() uint64                                  { return x.m.size() }
func (x *machine) Entries() []Entry                              { return x.m.entries }
func (x *machine) RootAt(size uint64) merkle.Hash                { return x.m.roots[size] }
func (x *machine) RootOf(segment manifest.Range) merkle.Hash     { return x.m.ever[segment] }
func (x *machine) Version(key []byte, size uint64) *Entry        { return x.m.version(key, size) }
func (x *machine) Pick(key []byte, sel Selector) (*Entry, error) { return x.m.pick(key, sel) }
func (x *machine) Scan(o ScanOptions) []*Entry                   { return x.m.scan(o) }

// Advance writes, seals and compacts.
func (x *machine) Advance(t *rapid.T) {
	x.write(t)
	x.settle(t)
	if len(x.m.parts) > 1 {
		x.mergeAny(t)
	}
}

// A StateClient is what a client keeps between state proofs.
type StateClient struct {
	View stateproof.View
	Pin  uint64
}
