package httpapi

import (
	"context"
	"io"

	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/transferplan"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/retention"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// This file has the parts of a Backend that only a member has. *node.Node implements those of a Member,
// and documents the methods that have no comment here.

// Lookups reads what only a member's ledger knows. *ledger.Ledger implements it.
type Lookups interface {
	privacy.SubjectIndex
	Idempotency() *manifest.IdempotencyWindow
	FindOutcome(idempotencyKey string) (*ledger.Outcome, error)
	FindRejection(idempotencyKey string) (int64, error)
	Inclusion(seq, size uint64) ([]merkle.Hash, error)
}

// ExtractProver builds the proofs that show no other entries than those requested. Each needs a
// member, which signs it or records it in the ledger. *prove.Prover implements it.
type ExtractProver interface {
	ProveAnswer(opts prove.AnswerOptions, cover prove.Cover) (*prove.Answer, error)
	ExtractEvidence(context.Context, prove.EvidenceOptions, prove.ExtractRecorder, prove.Cover) (*prove.Evidence, error)
	ExtractAnswer(context.Context, prove.QueryExtractOptions, prove.ExtractRecorder, prove.Cover) (*prove.Evidence, error)
	RecordTime(ctx context.Context, record prove.ExtractRecorder) error
	HideFollowing(ctx context.Context, seq, size uint64, record prove.ExtractRecorder) (bool, error)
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
	// Record appends an audit trail entry, such as members/3, under the reserved prefix. It does
	// nothing if the ledger is unprotected. It can return *nodeapi.Unavailable.
	Record(ctx context.Context, principal, name string, value []byte) error
}

// KeyManager changes access keys, and replaces the signing key.
type KeyManager interface {
	// ChangeKeys calls change with the latest key table, and returns once the result is durable and
	// applied locally. If another change is applied first, change is called again. ChangeKeys
	// returns the error from change, or *nodeapi.Unavailable.
	ChangeKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error
	// ReplaceKey replaces the ledger's signing key. Nothing was changed if the error is
	// *nodeapi.KeyElsewhereError, *nodeapi.ChangeError or sign.ErrNoSigner. ReplaceKey can also
	// return *nodeapi.Unavailable.
	ReplaceKey(ctx context.Context, principal string, r nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error)
	// CheckAdmins returns an error if the last known admin keys must not authorize a failover.
	CheckAdmins() error
}

// BookManager declares, changes and drops books, and decides transfers.
type BookManager interface {
	PlanTransfers(caller transferplan.Caller, list *transfer.List) *transferplan.Plan
	DecideTransfers(newContext func() context.Context, plan *transferplan.Plan) error
	ChangeBook(ctx context.Context, c bookplan.Change) ([]accounts.Total, error)
}

// IndexManager adds, rebuilds and drops indexes. Its methods return the errors of package index, or
// *nodeapi.Unavailable.
type IndexManager interface {
	// AddIndex returns once the definition is committed. It succeeds if the same index exists.
	AddIndex(ctx context.Context, principal string, d index.Definition) error
	DropIndex(ctx context.Context, principal, name string) error
	// RebuildIndex begins to build a supplement with d.Clear for the index with d's ID.
	RebuildIndex(ctx context.Context, principal string, d index.Definition) error
}

// Signer signs answers, and appends the records on which proofs rely.
type Signer interface {
	// SigningKeys returns the ledger's current signing keys, as far as this node has them.
	SigningKeys() []*sign.Key
	CountWaitingWrites(writes uint64)
	// CanRecordTree reports whether Replica.Provable can currently extend proofs without a new segment.
	CanRecordTree() bool
	RecordFilters(ctx context.Context)
	// RecordExtract is a prove.ExtractRecorder.
	RecordExtract(ctx context.Context, x *stateproof.Extract, pads int) (uint64, error)
	RecordAudit(ctx context.Context, audit sign.Audit) error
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
	// SplitLeave is like ForceLeave, for an operator who accepts a split brain.
	SplitLeave(ctx context.Context, id uint64) error
	Promote(ctx context.Context, id uint64) error
	Demote(ctx context.Context, id uint64) error
	Transfer(ctx context.Context, id uint64) error
	// ConfirmUpgrade raises the cluster to the highest feature level that all members support. It
	// behaves like Join in other respects.
	ConfirmUpgrade(ctx context.Context) error
	// QueryMember returns the result of [API.ServeRelayed] on another member. It can return
	// *nodeapi.Unavailable.
	QueryMember(ctx context.Context, id uint64, target string) ([]byte, error)
}

// Maintainer runs storage maintenance on demand, and reports when values expire.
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
	ExpirySchedule() retention.Schedule
}

// An ApplicationGate keeps applications out of a restored ledger, which may lack revocations.
type ApplicationGate interface {
	// MayBlockApplications reports whether to call AdmitApplications. It never blocks.
	MayBlockApplications() bool
	// AdmitApplications returns a *nodeapi.Unavailable unless applications may use the ledger.
	AdmitApplications(ctx context.Context) error
}

// Recovery makes backups, and takes the steps of a failover and those after a restore.
type Recovery interface {
	// OpenSnapshot returns a snapshot of everything that this node has applied. It can return
	// *nodeapi.Unavailable.
	OpenSnapshot(ctx context.Context) (Snapshot, error)
	// RecordBackup notes that a backup was completed just now.
	RecordBackup()
	// InspectStores returns the owner of each store, after comparing the stores with the ledger.
	InspectStores(ctx context.Context) (nodeapi.StoreInspection, error)
	// TakeStores makes the cluster the owner of its archive and key store. With discardFormer, what
	// only former owners need is no longer kept. It can return *nodeapi.ChangeError or
	// *nodeapi.Unavailable.
	TakeStores(ctx context.Context, discardFormer bool) ([]nodeapi.StoreOwner, error)
	// MarkChecklist stores an operator's mark on a quorum. It can return *nodeapi.ChangeError or
	// *nodeapi.Unavailable.
	MarkChecklist(ctx context.Context, mark string) error
	// Failover takes the step of a failover that r requests, and returns the plan.
	Failover(ctx context.Context, r failover.Request) (*failover.Plan, error)
}

// A Snapshot is a state of the ledger that is retained until Close. *backup.Snapshot implements it.
type Snapshot interface {
	// SendFor writes the data that is missing from the backup that r describes. It calls flush while it
	// has nothing to send, so that the client keeps waiting.
	SendFor(ctx context.Context, w io.Writer, flush func() error, r nodeapi.BackupRequest) error
	Close()
}

// Rejoiner performs a member's part of a failback. Package recovery implements it.
type Rejoiner interface {
	State() ([]byte, error)
	Tail(ctx context.Context, cluster string, from uint64) (io.ReadCloser, error)
	Begin(ctx context.Context, order []byte) error
}
