package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// Backend is the node that the API serves. *node.Node implements it. It is the union of the
// interfaces below; each handler depends only on the ones that it uses.
type Backend interface {
	Reader
	Writer
	Synchronizer
	Maintainer
	Membership
	KeyManager
	StatusReporter
}

// Always returns an Options.Backend function that always returns b.
func Always(b Backend) func() Backend { return func() Backend { return b } }

// Reader reads the node's applied state. *ledger.Ledger implements it. Its methods return the errors
// of package ledger and *vfs.CorruptError. For data that exists only in the object store, they may
// return tier.ErrUnavailable, possibly wrapped in a *ledger.ColdError.
type Reader interface {
	EntryReader
	ProofReader
}

// EntryReader reads entries and their values.
type EntryReader interface {
	// NextSeq is the seq the next entry will get: the ledger's size.
	NextSeq() uint64
	// Get returns a live version with its value. *NotFoundError, ErrVersionNotFound.
	Get(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	// Peek is Get, except that the Value of an entry may be nil though it has one; ValueSize and ValueHash are set then.
	Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	// OpenValue opens the value of a put that Peek has found, to be read piece by piece. ErrVersionNotFound.
	OpenValue(seq uint64) (ledger.Value, error)
	// History walks the versions of a key with seq < before, newest first, tombstones included. The iterator is empty
	// when there are none; Exists tells a key never written from one whose versions are all at or after before.
	History(key []byte, before uint64, values bool) (ledger.Iterator, error)
	// Exists says whether the key was ever written.
	Exists(key []byte) (bool, error)
	// Scan walks newest live versions in key order.
	Scan(opts ledger.ScanOptions) (ledger.Iterator, error)
	// Entries walks the ledger in seq order from a seq up to its present end.
	Entries(from uint64, keysOnly bool) (ledger.Iterator, error)
	// SeqAtTime returns how many entries have a time at or before t (microseconds): as_of_time t means seqs below that.
	SeqAtTime(t int64) (uint64, error)
}

// ProofReader reads proofs, tiles, signatures and the manifest.
type ProofReader interface {
	// Prove proves the newest version of a key (a tombstone too), or with BySeq that version, under the checkpoint that cover gives;
	// see ledger.Cover. *NotFoundError when the key was never written, ErrVersionNotFound.
	Prove(key []byte, sel ledger.Selector, cover ledger.Cover) (*ledger.Proof, error)
	// Consistency returns the roots at two sizes, from <= to <= NextSeq, and the RFC 6962 proof between them.
	Consistency(from, to uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error)
	// TileHashes returns the hashes of a tile of the ledger tree, and AppendBundle appends the entry bundle that goes with one.
	// merkle.ErrRange when the ledger has too few entries.
	TileHashes(t merkle.Tile) ([]merkle.Hash, error)
	AppendBundle(dst []byte, index uint64, width int) ([]byte, error)
	// Signing is what is known of the ledger's signatures; nil while it has no key.
	Signing() *sign.State
	// KeyChanges returns the signed notes of the changes of those keys, the oldest first.
	KeyChanges() ([]string, error)
	// ProveLatest proves which version of a key is the newest in the segments that are recorded and installed here, or that it has none.
	// ProveRange proves that of a range of keys. ledger.ErrUnrecorded, merkle.ErrRange.
	ProveLatest(key []byte, cover ledger.Cover) (*ledger.LatestProof, error)
	ProveRange(opts ledger.RangeProofOptions, cover ledger.Cover) (*ledger.RangeProof, error)
	// Manifest is the recorded state: version, applied index, segments.
	Manifest() ledger.ManifestInfo
}

// Writer appends entries to the ledger.
type Writer interface {
	// Write proposes cmd and returns once it is durable on a quorum and applied. Errors: *ledger.NotFoundError,
	// *ledger.PreconditionError, ledger.ErrIdempotencyMismatch, *vfs.CorruptError, *ledger.ColdError (nothing appended for
	// any of these), and *nodeapi.Unavailable. The context may have a deadline and never be done.
	Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error)
	// WriteAll is Write of several commands at a time. Each stands for itself, and those that take effect do so in their order.
	WriteAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result
}

// Synchronizer brings the local state up to date for a read.
type Synchronizer interface {
	// Barrier returns once a read of the local state is linearizable: it reflects every write acknowledged before the
	// call. Errors: *nodeapi.Unavailable.
	Barrier(ctx context.Context) error
	// Undecided says, of the keys in [start, end), that a read of the local state may miss writes that this node answered with
	// before it was started again. A nil end is no bound. Errors: *nodeapi.Unavailable.
	Undecided(start, end []byte) error
	// Covering returns the signed checkpoint that is shown once it covers so many entries, and has one signed if need be. Errors:
	// sign.ErrNoSigner while nobody can sign, *nodeapi.Unavailable.
	Covering(ctx context.Context, size uint64) (sign.Signed, error)
	// Provable prepares proofs of absence, which know of sealed entries only. It returns once they are as of the ledger's first size
	// entries at least, and know the newest versions of the keys in [start, end); a nil end is no bound. What is missing is sealed.
	// Errors: *nodeapi.Unavailable.
	Provable(ctx context.Context, start, end []byte, size uint64) error
}

// Maintainer runs storage maintenance on demand.
type Maintainer interface {
	// Seal makes everything committed before the call part of durable, recorded segments.
	Seal(ctx context.Context) (nodeapi.SealResult, error)
	// Compact merges segments until nothing more is due or, with all set, until as few are left as the limits allow.
	// Errors: *nodeapi.Unavailable.
	Compact(ctx context.Context, all bool) (nodeapi.CompactResult, error)
	// Tier does a round of the cold tier, with evict set one that gives up every local copy that may go. TierStatus is
	// what this node knows of it, without a Store where there is none; it never blocks. Errors: ledger.ErrNoCold,
	// *nodeapi.TierError, *tier.Error, *nodeapi.Unavailable.
	Tier(ctx context.Context, evict bool) (nodeapi.TierResult, error)
	// Scrub reads and checks every copy that this node has, or reads in the store, and repairs what it can.
	Scrub(ctx context.Context) (nodeapi.ScrubResult, error)
}

// Membership changes the members, the leader and the feature level of the cluster.
type Membership interface {
	// Join, Leave, Promote, Demote and Transfer change the members, or who leads them, from any node, and return once that is
	// committed. What holds already is no error. Transfer to 0 is to the member that is furthest. Errors:
	// *nodeapi.ChangeError (nothing was changed) and *nodeapi.Unavailable.
	Join(ctx context.Context, r nodeapi.JoinRequest) (nodeapi.JoinResult, error)
	Leave(ctx context.Context, id uint64) error
	Promote(ctx context.Context, id uint64) error
	Demote(ctx context.Context, id uint64) error
	Transfer(ctx context.Context, id uint64) error
	// ConfirmUpgrade raises the cluster to the level that all members understand, likewise.
	ConfirmUpgrade(ctx context.Context) error
	// Record puts an entry of the audit trail below the reserved prefix, such as members/3. It does nothing in an open ledger. Errors:
	// *nodeapi.Unavailable.
	Record(ctx context.Context, principal, name string, value []byte) error
}

// KeyManager reads and changes access keys, and replaces the signing key.
type KeyManager interface {
	// AwaitLeader gives a node that has just started a moment to learn of the newest keys. It does not say whether it has.
	AwaitLeader(ctx context.Context)
	// Access returns the ledger's keys as this node knows them; nil for an open ledger. Errors: *nodeapi.Unavailable, when this node
	// may not judge by what it knows: it has not caught up, or has heard of no leader for too long.
	Access() (*access.Table, error)
	// ChangeKeys judges a change by the newest keys, and returns once it is durable and applied here. The function is called again when
	// another change came first. Errors: those of the function, and *nodeapi.Unavailable.
	ChangeKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error
	// ReplaceKey gives the ledger a new key to sign with. Errors: *nodeapi.KeyElsewhereError, *nodeapi.ChangeError, sign.ErrNoSigner (nothing
	// was changed for any of these), and *nodeapi.Unavailable.
	ReplaceKey(ctx context.Context, principal string, r nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error)
}

// StatusReporter reports the node's state. Its methods never block.
type StatusReporter interface {
	// Status is a snapshot of the node's view of itself and the cluster; it never blocks.
	Status() nodeapi.Status
	TierStatus() nodeapi.TierStatus
	// SigningStatus is what this node knows of the ledger's signatures, without an Origin while there is no key. It never blocks.
	SigningStatus() nodeapi.SigningStatus
	// Clock says what time it is by this node, the cluster and the ledger. It never blocks.
	Clock() clock.Report
}
