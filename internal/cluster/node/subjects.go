package node

import (
	"context"
	"errors"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/keystore"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Subjects returns the keys of the ledger's subjects, or nil without Options.KeyStore.
func (n *Node) Subjects() *subject.Keys { return n.subjects }

// openSubjects creates the keys of subjects. It runs before the ledger is opened, because the ledger
// reports changes to them.
func (n *Node) openSubjects(lo *ledger.Options) {
	o, l := &n.opts, n.lifecycle
	host := &keystore.Host{NodeID: o.NodeID, ClusterID: n.ClusterID(), LedgerID: n.LedgerID(), FS: o.FS, Dir: o.Dir, KeyStore: o.KeyStore,
		Heartbeat: o.Heartbeat, Now: o.Now, Logger: o.Logger, Owner: n.owners.keys, ArchiveOwner: n.owners.archive,
		Ledger: n.Ledger, Status: n.status.Load, Query: n.queries.sendQuery,
		Sleep: l.sleep,
		IsSilent: func(id uint64) bool {
			liveness, _ := n.detector.Liveness(id, time.Time{})
			return id != o.NodeID && liveness.State == nodeapi.Silent
		},
		CountFailure: func() { n.metrics.erasureFailures.Inc() },
	}
	if o.Tier != nil {
		host.Archive = o.Tier.Store
	}
	n.keyStore = keystore.New(host, subject.Options{Ledger: subjectLedger{n}, IsWithheld: n.WithholdsValues,
		BeforeRestore: n.withholdForAddedKeys,
		Access:        func() *access.Table { return n.ledger.Access() },
		Index:         subject.IndexOptions{History: subjectLedger{n}, FS: o.FS, Dir: path.Join(o.Dir, "cache")}})
	n.subjects = n.keyStore.Keys
	if n.subjects != nil {
		lo.OnSubjectChange = n.subjects.Forget
	}
}

// isInDataDir reports whether a store is a folder of the data directory.
func (o *Options) isInDataDir(store objstore.Store) bool {
	dir, isDir := strings.CutPrefix(store.Name(), "dir:")
	dir, _ = filepath.Abs(dir)
	data, _ := filepath.Abs(o.Dir)
	rel, err := filepath.Rel(data, dir)
	return isDir && err == nil && filepath.IsLocal(rel)
}

// hasKeysInDataDir reports whether the key store is lost or copied together with the data directory.
func (o *Options) hasKeysInDataDir() bool {
	return o.KeyStore != nil && (o.KeyStore.IsPrivate || o.isInDataDir(o.KeyStore.Objects))
}

// keyStoreRisk returns a message if the archive would survive the loss of this node's disk, but the
// keys of its values would not.
func keyStoreRisk(opts *Options, state *erasure.State) string {
	if state.Revision == 0 || !opts.hasKeysInDataDir() {
		return ""
	}
	if t := opts.Tier; t == nil || t.Private || t.Backup || opts.isInDataDir(t.Store) {
		return ""
	}
	return "the key store is in this node's data directory, so no value that has a subject could be restored from the archive " +
		"after the loss of this disk; move the key store off the disk, and set erasure.dir or erasure.s3"
}

// subjectLedger implements subject.Ledger and subject.History.
type subjectLedger struct{ *Node }

func (l subjectLedger) Erasure() *erasure.State { return l.ledger.Erasure() }

func (l subjectLedger) SubjectStatus(id erasure.SubjectID) (erasure.Status, error) {
	return l.ledger.SubjectStatus(id)
}

func (l subjectLedger) HasLossMarker(marker erasure.SubjectID) (bool, error) {
	return l.ledger.HasLossMarker(marker)
}

func (l subjectLedger) NextSeq() uint64 { return l.ledger.NextSeq() }

func (l subjectLedger) RootAt(size uint64) (merkle.Hash, error) { return l.ledger.KeepRootAt(size) }

func (l subjectLedger) ScanSubjectKeys(ctx context.Context, from uint64, visit func(erasure.KeyID) error) (uint64, error) {
	return l.ledger.ScanSubjectKeys(ctx, from, visit)
}

// Barrier is Node.Barrier, which a task in manual mode can call too.
func (l subjectLedger) Barrier(ctx context.Context) error {
	if !stepwise.IsStepped(ctx) {
		return l.Node.Barrier(ctx)
	}
	read := l.reads.begin(time.Time{}, nil)
	isDone := stepwise.Await(ctx, func() bool {
		_, _, done := read.Outcome()
		return done
	})
	if !isDone {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the read could not be confirmed in time"}
	}
	return read.err
}

// submit is submitter.submit, which a task in manual mode can call too.
func (l subjectLedger) submit(ctx context.Context, p *proposal) (ledger.Result, error) {
	if !stepwise.IsStepped(ctx) {
		return l.submitter.submit(ctx, p)
	}
	if err := l.submitter.enqueue(p); err != nil {
		return ledger.Result{}, err
	}
	o, ok := stepwise.Receive(ctx, p.done)
	if !ok {
		return p.abandon("the write was not confirmed in time")
	}
	return o.result, o.err
}

func (l subjectLedger) ChangeErasure(ctx context.Context, c erasure.Change) error {
	for {
		if _, err := l.ledger.CheckErasureChange(&c); err != nil {
			return err
		}
		result, err := l.submit(ctx, newProposal(command.EncodeErasure(&c)))
		if err != nil {
			return err
		}
		// On a follower, the leader's response can arrive before the command is applied locally.
		switch err := l.Barrier(ctx); {
		case err != nil && result.Err == nil:
			return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "the change was recorded, but this node did not apply it in time: " + err.Error()}
		case err != nil:
			return err
		case !errors.Is(result.Err, ledger.ErrStaleLookups):
			return result.Err
		}
	}
}
