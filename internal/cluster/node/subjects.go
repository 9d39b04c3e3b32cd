package node

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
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
	n.subjects = subject.New(subject.Options{Ledger: subjectLedger{n}, Store: *n.opts.KeyStore,
		CheckStore: checker.checkStore, CheckRotation: checker.checkRotation,
		CheckWrite: n.owners.checkKeyWrite, CheckDestroy: n.owners.checkKeyDestroy})
	checker.keys, lo.OnSubjectChange = n.subjects, n.subjects.Forget
}

// subjectLedger implements subject.Ledger.
type subjectLedger struct{ *Node }

func (l subjectLedger) Erasure() *erasure.State { return l.ledger.Erasure() }

func (l subjectLedger) SubjectStatus(id erasure.SubjectID) (erasure.Status, error) {
	return l.ledger.SubjectStatus(id)
}

func (l subjectLedger) ChangeErasure(ctx context.Context, c erasure.Change) error {
	if err := l.keyChanger.awaitLevel(ctx, command.LevelErasure, "subjects"); err != nil {
		return err
	}
	for {
		if _, err := l.ledger.CheckErasureChange(&c); err != nil {
			return err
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
