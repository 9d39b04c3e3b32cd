package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// This file has the parts of a Backend that an archive reader has too.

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
	// Generation returns the value of the header X-Scribe-Generation, or 0 to omit the header.
	Generation() uint64
	// Role returns the values of the headers X-Scribe-Role and X-Scribe-Cluster, or "" to omit both.
	Role() (role, clusterID string)
}

// KeyReader reads the access keys.
type KeyReader interface {
	// AwaitLeader gives a node that has just started a short time to learn the latest access keys.
	// It does not report whether the node has learned them.
	AwaitLeader(ctx context.Context)
	// Access returns this node's view of the access keys, or nil if the ledger is unprotected. It
	// returns *nodeapi.Unavailable if that view cannot be trusted, because the node has not caught
	// up or has had no contact with a leader for too long.
	Access() (*access.Table, error)
	// LastAccess returns the last access keys that this node knew, however old they are, or nil if it
	// knows none.
	LastAccess() *access.Table
}

// EntryReader reads entries and their values. *ledger.Ledger implements it.
type EntryReader interface {
	// NextSeq returns the seq of the next entry, which is the size of the ledger.
	NextSeq() uint64
	// Resized returns a channel that is closed when NextSeq next changes, or nil if the caller must poll.
	Resized() <-chan struct{}
	// Manifest returns the recorded state: version, applied index and segments.
	Manifest() ledger.ManifestInfo
	// Get returns a live version with its value. It returns *NotFoundError or ErrVersionNotFound if
	// there is none.
	Get(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	// Peek is like Get, but may leave Value nil. In that case ValueSize and ValueHash are set.
	Peek(key []byte, sel ledger.Selector) (*ledger.Entry, error)
	// PeekMany looks up several keys concurrently. See feed.BatchSource.
	PeekMany(keys [][]byte, size uint64, isLate func() bool) ([]*ledger.Entry, error)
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
	// Books returns the books, or nil if the ledger has never had one.
	Books() *accounts.Table
	// QueryIndex iterates over the documents that an index selects. It can return ErrIndexNotReady.
	QueryIndex(q ledger.IndexQuery) (ledger.IndexIterator, error)
	// Erasure returns the state of erasure, which is never nil.
	Erasure() *erasure.State
	// SubjectStatus returns the newest status of a subject, or the zero Status if it has none.
	SubjectStatus(id erasure.SubjectID) (erasure.Status, error)
}

// TreeReader reads the ledger's tree and its signatures. *ledger.Ledger implements it.
type TreeReader interface {
	// Consistency returns the roots at two tree sizes, from <= to <= NextSeq, and the RFC 6962
	// consistency proof between them.
	Consistency(from, to uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error)
	// ConsistencyProof is like Consistency, but does not compute the roots.
	ConsistencyProof(from, to uint64) ([]merkle.Hash, error)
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

// Prover builds proofs. *prove.Prover implements it.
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
	// ProveState and ProveIndexState build state proofs.
	ProveState(opts prove.StateProofOptions, cover prove.Cover) (*prove.StateProof, error)
	ProveIndexState(opts prove.IndexProofOptions, held stateproof.Held, cover prove.Cover) (*prove.StateProof, error)
}

// ColdStore reports on the reads of evicted segments. *ledger.Ledger implements it.
type ColdStore interface {
	// IsStoreBusy reports whether a further request to the object store would have to wait.
	IsStoreBusy() bool
	// NeedsStore reports whether a lookup of key may read from the object store.
	NeedsStore(key []byte) bool
}

// Replica brings the local state up to date for a read, and reports how stale that state is.
type Replica interface {
	// Barrier returns once a read of the local state is linearizable, meaning that it reflects
	// every write acknowledged before the call. It can return *nodeapi.Unavailable.
	Barrier(ctx context.Context) error
	// BarrierAt is like Barrier, and also waits until a read as of a past time can no longer change.
	BarrierAt(ctx context.Context, micros int64) error
	// CheckStaleReads returns *nodeapi.Unavailable if this node must not serve stale reads.
	CheckStaleReads() error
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
	// Staleness returns the age of the local state, if it is known.
	Staleness() clock.Staleness
	// SignedTime returns the latest signed time that a checkpoint of the given size covers.
	SignedTime(size uint64) clock.SignedTime
}
