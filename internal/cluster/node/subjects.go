package node

import (
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
)

// Subjects returns the keys of the ledger's subjects, or nil without Options.KeyStore.
func (n *Node) Subjects() *subject.Keys { return n.subjects }

// openSubjects creates the keys of subjects. It runs before the ledger is opened, because the ledger
// reports changes to them.
func (n *Node) openSubjects(lo *ledger.Options) {
	if n.opts.KeyStore == nil {
		return
	}
	checker := &keyStoreChecker{opts: &n.opts, status: &n.status, queries: n.queries}
	var owner subject.Owner
	if n.owners.keys != nil {
		owner = keyStoreOwner{n, n.owners.keys}
	}
	n.subjects = subject.New(subject.Options{Ledger: subjectLedger{n}, Owner: owner, Store: *n.opts.KeyStore,
		CheckStore: checker.checkStore, CheckRotation: checker.checkRotation,
		CheckWrite: n.owners.checkKeyWrite, CheckDestroy: n.owners.checkKeyDestroy,
		CheckLoss:  func(ctx context.Context, isWholeStore bool) error { return n.checkLoss(ctx, checker, isWholeStore) },
		HasTenants: func() bool { return n.ledger.Access().HasTenants() },
		Index:      subject.IndexOptions{History: subjectLedger{n}, FS: n.opts.FS, Dir: path.Join(n.opts.Dir, "cache")}})
	checker.keys, lo.OnSubjectChange = n.subjects, n.subjects.Forget
}

// checkLoss implements subject.Options.CheckLoss. One member's wrong settings must not make the
// cluster give up a store that the others still use.
func (n *Node) checkLoss(ctx context.Context, checker *keyStoreChecker, isWholeStore bool) error {
	if err := n.keyChanger.awaitLevel(ctx, command.LevelLoss, "records of lost keys"); err != nil || !isWholeStore {
		return err
	}
	if err := n.keyStoreHolders.checkNoHolder(ctx); err != nil {
		return err
	}
	if err := checker.probe(ctx, n.status.Load().Members.Members, false); err != nil {
		return &subject.StoreError{Store: n.opts.KeyStore.Objects.Name(), Err: err}
	}
	return nil
}

// scrubKeys reads every key that a value needs. It returns a finding if any cannot be read.
func (n *Node) scrubKeys(ctx context.Context) []nodeapi.ScrubFinding {
	switch {
	case n.ledger.Erasure().Revision == 0:
		return nil
	case n.subjects == nil:
		return []nodeapi.ScrubFinding{{File: "key store", Reason: "this node cannot check it: " + noMasterKey}}
	}
	missing, err := n.subjects.FindMissing(ctx, subject.Reading)
	reason := missing.Problem()
	if err != nil {
		reason = "the keys of subjects cannot be checked: " + err.Error()
	} else if reason == "" {
		return nil
	}
	return []nodeapi.ScrubFinding{{File: n.opts.KeyStore.Objects.Name(), Reason: reason}}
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

func (l subjectLedger) RootAt(size uint64) (merkle.Hash, error) { return l.ledger.RootAt(size) }

func (l subjectLedger) ScanSubjectKeys(ctx context.Context, from uint64, visit func(erasure.KeyID) error) (uint64, error) {
	return l.ledger.ScanSubjectKeys(ctx, from, visit)
}

func (l subjectLedger) ChangeErasure(ctx context.Context, c erasure.Change) error {
	if err := l.keyChanger.awaitLevel(ctx, command.LevelErasure, "subjects"); err != nil {
		return err
	}
	for {
		next, err := l.ledger.CheckErasureChange(&c)
		if err != nil {
			return err
		}
		// The change applies only to the revision that was checked, so no member exceeds the limit.
		if len(next.Pending) > erasure.MaxPendingBefore && l.status.Load().Members.Level < erasure.LevelManyPending {
			return fmt.Errorf("%w; scribe upgrade confirm raises the limit from %d to %d",
				erasure.ErrTooManyPending, erasure.MaxPendingBefore, erasure.MaxPending)
		}
		result, err := l.submitter.submit(ctx, newProposal(command.EncodeErasure(&c)))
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
