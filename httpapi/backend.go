package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// Backend is the node that the API serves. *node.Node implements it. It is the union of the
// interfaces below; each handler depends only on the ones that it uses.
type Backend interface {
	Prover
	Reader
	Writer
	Synchronizer
	Maintainer
	Membership
	KeyManager
	IndexManager
	StatusReporter
}

// Always returns an Options.Backend function that always returns b.
func Always(b Backend) func() Backend { return func() Backend { return b } }

// Reader reads the node's applied state. *ledger.Ledger implements it. Its methods return the
// errors of package ledger and *vfs.CorruptError. For data that exists only in the object store,
// they may return tier.ErrUnavailable, possibly wrapped in a *ledger.ColdError.
type Reader interface {
	EntryReader
	ProofReader
}

// EntryReader reads entries and their values.
type EntryReader interface {
	// NextSeq returns the seq of the next entry, which is the size of the ledger.
	NextSeq() uint64
	// Manifest returns the recorded state: version, applied index and segments.
	Manifest() ledger.ManifestInfo
	// Get returns a live version with its value. It returns *NotFoundError or ErrVersionNotFound if
	// there is none.
	Get(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	// Peek is like Get, but may leave Value nil. In that case ValueSize and ValueHash are set.
	Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	// OpenValue opens the value of a put found by Peek, for reading in chunks. It returns
	// ErrVersionNotFound if there is no such put.
	OpenValue(seq uint64) (ledger.Value, error)
	// History iterates over the versions of key with seq < before, newest first, including
	// tombstones. The iterator is empty if there are none. Use Exists to distinguish a key that was
	// never written from one whose versions all have seq >= before.
	History(key []byte, before uint64, values bool) (ledger.Iterator, error)
	// Exists reports whether key was ever written.
	Exists(key []byte) (bool, error)
	// Scan iterates over the newest live versions in key order.
	Scan(opts ledger.ScanOptions) (ledger.Iterator, error)
	// Entries iterates in seq order from the given seq to the current end of the ledger.
	Entries(o ledger.EntriesOptions) (ledger.Iterator, error)
	// SeqAtTime returns the number of entries with a time at or before t, in microseconds. A read
	// with as_of_time=t sees the seqs below that number.
	SeqAtTime(t int64) (uint64, error)
	// Indexes returns the indexes, or nil if the ledger never had one. The table is at least as new
	// as any entry that the caller has read.
	Indexes() *index.Table
	// QueryIndex iterates over the documents that an index selects. It can return ErrIndexNotReady.
	QueryIndex(q ledger.IndexQuery) (ledger.IndexIterator, error)
	// Erasure returns the state of erasure, which is never nil.
	Erasure() *erasure.State
	// SubjectStatus returns the newest status of a subject, or the zero Status if it has none.
	SubjectStatus(id erasure.SubjectID) (erasure.Status, error)
}

// ProofReader reads tiles, signatures and the manifest.
type ProofReader interface {
	// Consistency returns the roots at two tree sizes, from <= to <= NextSeq, and the RFC 6962
	// consistency proof between them.
	Consistency(from, to uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error)
	// TileHashes returns the hashes in a tile of the ledger tree, and AppendBundle appends the
	// corresponding entry bundle to dst. Both return merkle.ErrRange if the ledger has too few
	// entries.
	TileHashes(t merkle.Tile) ([]merkle.Hash, error)
	AppendBundle(dst []byte, index uint64, width int) ([]byte, error)
	// Signing returns the ledger's signing state, or nil if it has no signing key yet.
	Signing() *sign.State
	// KeyChanges returns the signed notes that record signing key changes, oldest first.
	KeyChanges() ([]string, error)
}

// Prover builds proofs. See prove.Prover.
type Prover interface {
	// Prove returns an inclusion proof for the newest version of key, which may be a tombstone, or
	// for the version selected with BySeq. The proof is relative to the checkpoint that cover
	// returns; see prove.Cover. Prove returns *NotFoundError if the key was never written, or
	// ErrVersionNotFound.
	Prove(key []byte, sel ledger.Selector, cover prove.Cover) (*prove.Proof, error)
	// ProveLatest proves which version of key is the newest, or that it has none, among the
	// segments and in-memory trees of this node. ProveRange does the same for a key range. Both can
	// return ledger.ErrUnrecorded or merkle.ErrRange, and ProveLatest also prove.ErrLongTail.
	ProveLatest(key []byte, opts prove.LatestOptions, cover prove.Cover) (*prove.LatestProof, error)
	ProveRange(opts prove.RangeProofOptions, cover prove.Cover) (*prove.RangeProof, error)
	// ProveHistory proves consecutive versions of key. It has the errors of ProveLatest.
	ProveHistory(key []byte, opts prove.HistoryProofOptions, cover prove.Cover) (*prove.RangeProof, error)
	// ProveEvidence proves all versions of a key range in a period. It has the errors of
	// ProveLatest, and *prove.UnboundedError.
	ProveEvidence(opts prove.EvidenceOptions, cover prove.Cover) (*prove.Evidence, error)
	// ProveIndex proves the answer to an index query. It has the errors of ProveLatest.
	ProveIndex(opts prove.IndexProofOptions, cover prove.Cover) (*prove.IndexProof, error)
}

// Writer appends entries to the ledger.
type Writer interface {
	// Write proposes cmd and returns once it is durable on a quorum and applied. Nothing was
	// appended if the error is *ledger.NotFoundError, *ledger.PreconditionError,
	// ledger.ErrIdempotencyMismatch, *vfs.CorruptError or *ledger.ColdError. Write can also return
	// *nodeapi.Unavailable. The context may have a deadline but no Done channel.
	//
	// If cmd has only checks, Write evaluates them linearizably and proposes nothing. The receipt's
	// FirstSeq is then the ledger size at which they held.
	Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error)
	// WriteAll proposes cmds and returns one result per command. Commands succeed or fail
	// independently; those that succeed are applied in order.
	WriteAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result
}

// Synchronizer brings the local state up to date for a read.
type Synchronizer interface {
	// Barrier returns once a read of the local state is linearizable, meaning that it reflects
	// every write acknowledged before the call. It can return *nodeapi.Unavailable.
	Barrier(ctx context.Context) error
	// Undecided returns *nodeapi.Unavailable if a local read of the keys in [start, end) could miss
	// writes that this node served before it restarted. A nil end means no upper bound.
	Undecided(start, end []byte) error
	// Covering returns the published signed checkpoint once it covers size entries, and requests a
	// signature if necessary. With size 0, a member also waits for a signing key that belongs to
	// its cluster. It returns sign.ErrNoSigner while no member can sign, or *nodeapi.Unavailable.
	Covering(ctx context.Context, size uint64) (sign.Signed, error)
	// Provable prepares for proofs of absence, which cover only sorted entries. It returns once
	// such proofs cover at least the first size entries and the newest versions of the keys in
	// [start, end), sorting entries as necessary. A nil end means no upper bound. It can return
	// *nodeapi.Unavailable.
	Provable(ctx context.Context, start, end []byte, size uint64) error
}

// Maintainer runs storage maintenance on demand.
type Maintainer interface {
	// Seal writes everything that was committed before the call into durable, recorded segments.
	Seal(ctx context.Context) (nodeapi.SealResult, error)
	// Compact runs compactions until none is pending. If all is set, it leaves as few segments as
	// the limits allow. It can return *nodeapi.Unavailable.
	Compact(ctx context.Context, all bool) (nodeapi.CompactResult, error)
	// Tier runs one tiering round. If evict is set, it also removes every local copy that is
	// eligible for eviction. It can return ledger.ErrNoCold, *nodeapi.TierError, *tier.Error or
	// *nodeapi.Unavailable.
	Tier(ctx context.Context, evict bool) (nodeapi.TierResult, error)
	// Scrub verifies every segment copy that this node holds or reads from the object store, and
	// repairs what it can.
	Scrub(ctx context.Context) (nodeapi.ScrubResult, error)
}

// Membership changes the members, the leader and the feature level of the cluster.
type Membership interface {
	// Join, Leave, Promote, Demote and Transfer change the membership or the leader, and return
	// once the change is committed. They can be called on any node, and succeed if the change is
	// already in effect. Transfer with id 0 selects the most up-to-date member. They return
	// *nodeapi.ChangeError if nothing was changed, or *nodeapi.Unavailable.
	Join(ctx context.Context, r nodeapi.JoinRequest) (nodeapi.JoinResult, error)
	Leave(ctx context.Context, id uint64) error
	// ForceLeave is like Leave, but also removes the last holder of the signing key.
	ForceLeave(ctx context.Context, id uint64) error
	Promote(ctx context.Context, id uint64) error
	Demote(ctx context.Context, id uint64) error
	Transfer(ctx context.Context, id uint64) error
	// ConfirmUpgrade raises the cluster to the highest feature level that all members support. It
	// behaves like Join in other respects.
	ConfirmUpgrade(ctx context.Context) error
	// Record appends an audit trail entry, such as members/3, under the reserved prefix. It does
	// nothing if the ledger is unprotected. It can return *nodeapi.Unavailable.
	Record(ctx context.Context, principal, name string, value []byte) error
}

// KeyManager reads and changes access keys, and replaces the signing key.
type KeyManager interface {
	// AwaitLeader gives a node that has just started a short time to learn the latest access keys.
	// It does not report whether the node has learned them.
	AwaitLeader(ctx context.Context)
	// Access returns this node's view of the access keys, or nil if the ledger is unprotected. It
	// returns *nodeapi.Unavailable if that view cannot be trusted, because the node has not caught
	// up or has had no contact with a leader for too long.
	Access() (*access.Table, error)
	// ChangeKeys calls change with the latest key table, and returns once the result is durable and
	// applied locally. If another change is applied first, change is called again. ChangeKeys
	// returns the error from change, or *nodeapi.Unavailable.
	ChangeKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error
	// ReplaceKey replaces the ledger's signing key. Nothing was changed if the error is
	// *nodeapi.KeyElsewhereError, *nodeapi.ChangeError or sign.ErrNoSigner. ReplaceKey can also
	// return *nodeapi.Unavailable.
	ReplaceKey(ctx context.Context, principal string, r nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error)
}

// IndexManager adds and drops indexes. Its methods return the errors of package index, or
// *nodeapi.Unavailable.
type IndexManager interface {
	// AddIndex returns once the definition is committed. It succeeds if the same index exists.
	AddIndex(ctx context.Context, principal string, d index.Definition) error
	DropIndex(ctx context.Context, principal, name string) error
}

// StatusReporter reports the node's state. Its methods never block.
type StatusReporter interface {
	// Status returns a snapshot of the node's view of itself and the cluster.
	Status() nodeapi.Status
	TierStatus() nodeapi.TierStatus
	// SigningStatus returns this node's view of checkpoint signing. Origin is empty if there is no
	// signing key yet.
	SigningStatus() nodeapi.SigningStatus
	// Clock returns the current time according to this node, the cluster and the ledger.
	Clock() clock.Report
}
