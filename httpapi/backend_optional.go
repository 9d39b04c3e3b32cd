package httpapi

import (
	"context"
	"io"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/capability"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// This file has the optional interfaces of a Backend; package capability has the internal ones.
// Assert a backend only to these, because only these are checked where backends are declared.

// Archive is implemented by a Backend that has only the ledger's published data.
type Archive interface {
	Archived()
	// ReservedPrefix returns the ledger's reserved prefix, even if the Backend ignores the access keys.
	ReservedPrefix() string
}

// Replica is an optional interface of a Backend that reports how stale its state is, if known.
type Replica interface {
	Staleness() clock.Staleness
	// SignedTime returns the latest signed time that a checkpoint of the given size covers.
	SignedTime(size uint64) clock.SignedTime
}

// StateProver is implemented by a Backend that serves state proofs.
type StateProver interface {
	// ProveState and ProveIndexState are like the methods of prove.Prover.
	ProveState(opts prove.StateProofOptions, cover prove.Cover) (*prove.StateProof, error)
	ProveIndexState(opts prove.IndexProofOptions, held stateproof.Held, cover prove.Cover) (*prove.StateProof, error)
}

// AnswerProver is implemented by a Backend that serves signed answers and the proofs of writes.
type AnswerProver interface {
	// ProveAnswer is like the method of prove.Prover.
	ProveAnswer(opts prove.AnswerOptions, cover prove.Cover) (*prove.Answer, error)
	// SigningKeys returns the ledger's current signing keys, as far as this node has them.
	SigningKeys() []*sign.Key
}

// Extractor is implemented by a Backend that serves proofs from extracts.
type Extractor interface {
	Ledger() *ledger.Ledger
	// Extracts returns the prover that records extracts.
	Extracts() *prove.Prover
	// RecordExtract is a prove.ExtractRecorder.
	RecordExtract(ctx context.Context, x *stateproof.Extract, pads int) (uint64, error)
}

// TreeRecorder is implemented by a Backend whose Provable method can record an in-memory tree
// instead of writing a segment.
type TreeRecorder interface {
	// CanRecordTree reports whether Provable can currently extend proofs without a new segment.
	CanRecordTree() bool
}

// IndexRebuilder is implemented by a Backend that can rebuild indexes.
type IndexRebuilder interface {
	// RebuildIndex begins to build a supplement with d.Clear for the index with d's ID. It returns the
	// same errors as IndexManager.
	RebuildIndex(ctx context.Context, principal string, d index.Definition) error
}

// Snapshots is implemented by a Backend that can be backed up.
type Snapshots interface {
	// OpenSnapshot returns a snapshot of everything that this node has applied. It can return
	// *nodeapi.Unavailable.
	OpenSnapshot(ctx context.Context) (Snapshot, error)
}

// BackupRecorder is implemented by a Backend that tracks the time of the last backup.
type BackupRecorder interface {
	// RecordBackup notes that a backup was completed just now.
	RecordBackup()
}

// A Snapshot is a state of the ledger that is retained until Close. *backup.Snapshot implements it.
type Snapshot interface {
	// Send writes the data that is missing from a backup, given the backup's number of entries and
	// the names of its segment objects.
	Send(ctx context.Context, w io.Writer, entries uint64, have []string) error
	Close()
}

// A WholeSnapshot is a Snapshot that supports all options of a request.
type WholeSnapshot interface {
	// SendFor is like Send. It calls flush while it has nothing to send, so that the client keeps
	// waiting.
	SendFor(ctx context.Context, w io.Writer, flush func() error, r nodeapi.BackupRequest) error
}

// StoreInspector is implemented by a StoreTaker that can report what a takeover would drop.
type StoreInspector interface {
	// InspectStores returns the owner of each store, after comparing the stores with the ledger.
	InspectStores(ctx context.Context) (nodeapi.StoreInspection, error)
}

// StoreTaker is implemented by a Backend whose cluster can own stores.
type StoreTaker interface {
	// TakeStores makes the cluster the owner of its archive and key store. With discardFormer, what
	// only former owners need is no longer kept. It can return *nodeapi.ChangeError or
	// *nodeapi.Unavailable.
	TakeStores(ctx context.Context, discardFormer bool) ([]nodeapi.StoreOwner, error)
}

// ChecklistMarker is implemented by a Backend that records the steps after a restore or a recovery.
type ChecklistMarker interface {
	// MarkChecklist stores an operator's mark on a quorum. It can return *nodeapi.ChangeError or
	// *nodeapi.Unavailable.
	MarkChecklist(ctx context.Context, mark string) error
}

// MemberQuerier is implemented by a Backend that can reach the other members.
type MemberQuerier interface {
	// QueryMember returns the result of [API.ServeRelayed] on another member. It can return
	// *nodeapi.Unavailable.
	QueryMember(ctx context.Context, id uint64, target string) ([]byte, error)
}

// Failovers is implemented by a Backend that can take part in a failover.
type Failovers interface {
	BeginFailover(failover.Request) *failover.Attempt
}

// Rejoiner performs a member's part of a failback. Package recovery implements it, and a Backend
// provides it through a method named Rejoiner.
type Rejoiner interface {
	State() ([]byte, error)
	Tail(ctx context.Context, cluster string, from uint64) (io.ReadCloser, error)
	Begin(ctx context.Context, order []byte) error
}

// LastAccess returns the last access keys that b knew, however old they are, or nil if it knows
// none. A Backend whose Access can fail provides them through a method named LastAccess.
func LastAccess(b KeyManager) *access.Table {
	if node, ok := b.(capability.KeyTableHolder); ok {
		return node.LastAccess()
	}
	keys, _ := b.Access() // nil on error
	return keys
}

// consistencyBetween returns the consistency proof between two sizes, which can be in either order.
// On a node it does not compute the two roots, which a client has in its checkpoints.
func consistencyBetween(b ProofReader, size, otherSize uint64) ([]merkle.Hash, error) {
	from, to := min(size, otherSize), max(size, otherSize)
	if node, ok := b.(capability.LedgerOwner); ok {
		return node.Ledger().ConsistencyProof(from, to)
	}
	_, _, proof, err := b.Consistency(from, to)
	return proof, err
}

// subjectKeys returns the subject keys of a backend, or nodeapi.ErrNoErasure. Their lookups pass no gate, so
// a read uses call.gatedSubjectKeys.
func subjectKeys(backend any) (*subject.Keys, error) {
	owner, ok := backend.(capability.SubjectKeyHolder)
	if !ok || owner.Subjects() == nil {
		return nil, nodeapi.ErrNoErasure
	}
	return owner.Subjects(), nil
}

func isArchive(backend any) bool {
	_, ok := backend.(Archive)
	return ok
}
