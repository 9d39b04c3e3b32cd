package main

import (
	"context"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// absent stands in the place of a node that is not there. It tells how things are, and answers everything else with the
// reason; nothing is applied.
type absent struct {
	id      uint64
	why     string
	code    condition.Code // the code of why
	failed  bool           // there was one, and it failed
	rebuilt *node.Node     // what is to serve next, and tells how far it is; may be nil
	members []nodeapi.View // this node alone while discovery runs: those with it in cluster.join need its raft address

	keys    *access.Table // those of the node before, as it knew them last; nil for an open ledger, or none
	keysErr error         // why that node did not tell
}

var _ httpapi.Backend = (*absent)(nil)

// starting returns the backend of a node that is still starting, for the given reason.
func starting(why string) *absent { return &absent{why: why, code: condition.Starting} }

// failedWith returns the backend of a node that has stopped because of err.
func failedWith(err error) *absent {
	return &absent{why: err.Error(), code: condition.Of(err, condition.Other), failed: true}
}

func (a *absent) err() error { return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: a.why} }

// Status is that of the node which is to serve next, as far as there is one, with the reason why it does not yet.
func (a *absent) Status() nodeapi.Status {
	out := nodeapi.Status{NodeID: a.id, Role: "none", Members: a.members}
	if a.rebuilt != nil {
		out = a.rebuilt.Status()
	}
	out.Ready, out.WarningCode, out.Warning = false, a.code, a.why
	if a.failed && out.Fault == "" {
		out.FaultCode, out.Fault = a.code, a.why
	}
	return out
}

func (a *absent) TierStatus() nodeapi.TierStatus { return nodeapi.TierStatus{} }

func (a *absent) Clock() clock.Report { return clock.Alone(time.Now(), time.Time{}) }

func (a *absent) SigningStatus() nodeapi.SigningStatus { return nodeapi.SigningStatus{} }

func (a *absent) Manifest() ledger.ManifestInfo { return ledger.ManifestInfo{} }

func (a *absent) NextSeq() uint64 { return 0 }

func (a *absent) Write(context.Context, *ledger.Command) (ledger.Receipt, error) {
	return ledger.Receipt{}, a.err()
}

func (a *absent) Barrier(context.Context) error { return a.err() }

func (a *absent) Undecided(_, _ []byte) error { return a.err() }

func (a *absent) Seal(context.Context) (nodeapi.SealResult, error) {
	return nodeapi.SealResult{}, a.err()
}

func (a *absent) Compact(context.Context, bool) (nodeapi.CompactResult, error) {
	return nodeapi.CompactResult{}, a.err()
}

func (a *absent) Tier(context.Context, bool) (nodeapi.TierResult, error) {
	return nodeapi.TierResult{}, a.err()
}

func (a *absent) Scrub(context.Context) (nodeapi.ScrubResult, error) {
	return nodeapi.ScrubResult{}, a.err()
}

func (a *absent) Join(context.Context, nodeapi.JoinRequest) (nodeapi.JoinResult, error) {
	return nodeapi.JoinResult{}, a.err()
}

func (a *absent) Leave(context.Context, uint64) error { return a.err() }

func (a *absent) Promote(context.Context, uint64) error { return a.err() }

func (a *absent) Demote(context.Context, uint64) error { return a.err() }

func (a *absent) ConfirmUpgrade(context.Context) error { return a.err() }

func (a *absent) Transfer(context.Context, uint64) error { return a.err() }

func (a *absent) AwaitLeader(context.Context) {}

// Access tells the keys of the node before.
func (a *absent) Access() (*access.Table, error) { return a.keys, a.keysErr }

func (a *absent) WriteAll(_ context.Context, cmds []*ledger.Command) []ledger.Result {
	return slices.Repeat([]ledger.Result{{Err: a.err()}}, len(cmds))
}

func (a *absent) ChangeKeys(context.Context, string, func(*access.Table) (access.Change, error)) error {
	return a.err()
}

func (a *absent) ReplaceKey(context.Context, string, nodeapi.KeyReplacement) (nodeapi.ReplacedKey, error) {
	return nodeapi.ReplacedKey{}, a.err()
}

func (a *absent) KeyChanges() ([]string, error) { return nil, a.err() }

func (a *absent) Record(context.Context, string, string, []byte) error { return a.err() }

func (a *absent) Get([]byte, ledger.Selector) (*ledger.Entry, error) { return nil, a.err() }

func (a *absent) Peek([]byte, ledger.Selector) (*ledger.Entry, error) { return nil, a.err() }

func (a *absent) OpenValue(uint64) (ledger.Value, error) { return nil, a.err() }

func (a *absent) History([]byte, uint64, bool) (ledger.Iterator, error) { return nil, a.err() }

func (a *absent) Exists([]byte) (bool, error) { return false, a.err() }

func (a *absent) Scan(ledger.ScanOptions) (ledger.Iterator, error) { return nil, a.err() }

func (a *absent) Entries(uint64, bool) (ledger.Iterator, error) { return nil, a.err() }

func (a *absent) SeqAtTime(int64) (uint64, error) { return 0, a.err() }

func (a *absent) Prove([]byte, ledger.Selector, ledger.Cover) (*ledger.Proof, error) {
	return nil, a.err()
}

func (a *absent) TileHashes(merkle.Tile) ([]merkle.Hash, error) { return nil, a.err() }

func (a *absent) AppendBundle([]byte, uint64, int) ([]byte, error) { return nil, a.err() }

func (a *absent) Signing() *sign.State { return nil }

func (a *absent) Covering(context.Context, uint64) (sign.Signed, error) {
	return sign.Signed{}, a.err()
}

func (a *absent) Consistency(_, _ uint64) (fromRoot, toRoot merkle.Hash, proof []merkle.Hash, err error) {
	return fromRoot, toRoot, nil, a.err()
}

func (a *absent) ProveLatest([]byte, ledger.Cover) (*ledger.LatestProof, error) { return nil, a.err() }

func (a *absent) ProveRange(ledger.RangeProofOptions, ledger.Cover) (*ledger.RangeProof, error) {
	return nil, a.err()
}

func (a *absent) Provable(context.Context, []byte, []byte, uint64) error { return a.err() }
