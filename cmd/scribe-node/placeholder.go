package main

import (
	"context"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// A placeholder is the HTTP backend while there is no open node. It reports status and rejects
// every other request with the reason; nothing is applied.
type placeholder struct {
	id      uint64
	reason  string
	code    condition.Code // condition code of reason
	failed  bool           // a node was open and failed
	next    *node.Node     // the node that will serve next, for progress reports; may be nil
	members []nodeapi.View // only this node, during discovery: cluster.join peers need its raft address

	protected bool          // the ledger requires access keys, or may do so
	keys      *access.Table // the last known access keys; nil if there are none
}

// startingPlaceholder returns the backend of a node that is still starting, for the given reason.
func startingPlaceholder(why string) *placeholder {
	return &placeholder{reason: why, code: condition.Starting}
}

// failedPlaceholder returns the backend of a node that has stopped because of err.
func failedPlaceholder(err error) *placeholder {
	return &placeholder{reason: err.Error(), code: condition.Of(err, condition.Other), failed: true}
}

func (a *placeholder) err() error {
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: a.reason}
}

// Status returns the status of the node that is being opened, if there is one, and the reason it is
// not serving yet.
func (a *placeholder) Status() nodeapi.Status {
	out := nodeapi.Status{NodeID: a.id, Role: "none", Members: a.members}
	if a.next != nil {
		out = a.next.Status()
	}
	out.Ready, out.WarningCode, out.Warning = false, a.code, a.reason
	if a.failed && out.Fault == "" {
		out.FaultCode, out.Fault = a.code, a.reason
	}
	return out
}

func (a *placeholder) TierStatus() nodeapi.TierStatus { return nodeapi.TierStatus{} }

func (a *placeholder) Clock() clock.Report { return clock.Alone(time.Now(), time.Time{}) }

func (a *placeholder) SigningStatus() nodeapi.SigningStatus { return nodeapi.SigningStatus{} }

func (a *placeholder) Manifest() ledger.ManifestInfo { return ledger.ManifestInfo{} }

func (a *placeholder) NextSeq() uint64 { return 0 }

func (a *placeholder) Write(context.Context, *ledger.Command) (ledger.Receipt, error) {
	return ledger.Receipt{}, a.err()
}

func (a *placeholder) Barrier(context.Context) error { return a.err() }

func (a *placeholder) Undecided(_, _ []byte) error { return a.err() }

func (a *placeholder) Seal(context.Context) (nodeapi.SealResult, error) {
	return nodeapi.SealResult{}, a.err()
}

func (a *placeholder) Compact(context.Context, bool) (nodeapi.CompactResult, error) {
	return nodeapi.CompactResult{}, a.err()
}

func (a *placeholder) Tier(context.Context, bool) (nodeapi.TierResult, error) {
	return nodeapi.TierResult{}, a.err()
}

func (a *placeholder) Scrub(context.Context) (nodeapi.ScrubResult, error) {
	return nodeapi.ScrubResult{}, a.err()
}

func (a *placeholder) Join(context.Context, nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	return nodeapi.JoinResult{}, a.err()
}

func (a *placeholder) Leave(context.Context, uint64) error { return a.err() }

func (a *placeholder) ForceLeave(context.Context, uint64) error { return a.err() }

func (a *placeholder) Promote(context.Context, uint64) error { return a.err() }

func (a *placeholder) Demote(context.Context, uint64) error { return a.err() }

func (a *placeholder) ConfirmUpgrade(context.Context) error { return a.err() }

func (a *placeholder) Transfer(context.Context, uint64) error { return a.err() }

func (a *placeholder) AwaitLeader(context.Context) {}

// Access returns an error for a protected ledger, whose current access keys only a node can know.
// Anonymous callers receive that error, so it omits the reason.
func (a *placeholder) Access() (*access.Table, error) {
	if !a.protected {
		return nil, nil
	}
	return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
		Detail: "the ledger is protected, and this node is starting or stopping and does not have the current access keys"}
}

// LastAccess returns the access keys with which operators can still monitor the process.
func (a *placeholder) LastAccess() *access.Table { return a.keys }

func (a *placeholder) WriteAll(_ context.Context, cmds []*ledger.Command) []ledger.Result {
	return slices.Repeat([]ledger.Result{{Err: a.err()}}, len(cmds))
}

func (a *placeholder) ChangeKeys(context.Context, string, func(*access.Table) (access.Change, error)) error {
	return a.err()
}

func (a *placeholder) ReplaceKey(context.Context, string, nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error) {
	return nodeapi.ReplacedKey{}, a.err()
}

func (a *placeholder) KeyChanges() ([]string, error) { return nil, a.err() }

func (a *placeholder) Indexes() *index.Table { return nil }

func (a *placeholder) Subjects() *subject.Keys { return nil }

func (a *placeholder) Erasure() *erasure.State { return new(erasure.State) }

func (a *placeholder) SubjectStatus(erasure.SubjectID) (erasure.Status, error) {
	return erasure.Status{}, a.err()
}

func (a *placeholder) QueryIndex(ledger.IndexQuery) (ledger.IndexIterator, error) {
	return nil, a.err()
}

func (a *placeholder) AddIndex(context.Context, string, index.Definition) error { return a.err() }

func (a *placeholder) RebuildIndex(context.Context, string, index.Definition) error { return a.err() }

func (a *placeholder) DropIndex(context.Context, string, string) error { return a.err() }

func (a *placeholder) Record(context.Context, string, string, []byte) error { return a.err() }

func (a *placeholder) Get([]byte, ledger.Selector) (*ledger.Entry, error) { return nil, a.err() }

func (a *placeholder) Peek([]byte, ledger.Selector) (*ledger.Entry, error) { return nil, a.err() }

func (a *placeholder) OpenValue(uint64) (ledger.Value, error) { return nil, a.err() }

func (a *placeholder) History([]byte, uint64, bool) (ledger.Iterator, error) { return nil, a.err() }

func (a *placeholder) Exists([]byte) (bool, error) { return false, a.err() }

func (a *placeholder) Scan(ledger.ScanOptions) (ledger.Iterator, error) { return nil, a.err() }

func (a *placeholder) Entries(ledger.EntriesOptions) (ledger.Iterator, error) { return nil, a.err() }

func (a *placeholder) SeqAtTime(int64) (uint64, error) { return 0, a.err() }

func (a *placeholder) Prove([]byte, ledger.Selector, prove.Cover) (*prove.Proof, error) {
	return nil, a.err()
}

func (a *placeholder) TileHashes(merkle.Tile) ([]merkle.Hash, error) { return nil, a.err() }

func (a *placeholder) AppendBundle([]byte, uint64, int) ([]byte, error) { return nil, a.err() }

func (a *placeholder) Signing() *sign.State { return nil }

func (a *placeholder) Covering(context.Context, uint64) (sign.Signed, error) {
	return sign.Signed{}, a.err()
}

func (a *placeholder) Consistency(_, _ uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error) {
	return fromRoot, toRoot, nil, a.err()
}

func (a *placeholder) ProveLatest([]byte, prove.LatestOptions, prove.Cover) (*prove.LatestProof, error) {
	return nil, a.err()
}

func (a *placeholder) ProveHistory([]byte, prove.HistoryProofOptions, prove.Cover) (*prove.RangeProof, error) {
	return nil, a.err()
}

func (a *placeholder) ProveRange(prove.RangeProofOptions, prove.Cover) (*prove.RangeProof, error) {
	return nil, a.err()
}

func (a *placeholder) ProveEvidence(prove.EvidenceOptions, prove.Cover) (*prove.Evidence, error) {
	return nil, a.err()
}

func (a *placeholder) ProveIndex(prove.IndexProofOptions, prove.Cover) (*prove.IndexProof, error) {
	return nil, a.err()
}

func (a *placeholder) Provable(context.Context, []byte, []byte, uint64) error { return a.err() }
