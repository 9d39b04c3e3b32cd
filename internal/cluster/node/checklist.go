package node

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// checklistTicks is the number of heartbeats between two attempts to put a new checklist into the log.
const checklistTicks = 5

// MarkChecklist stores an operator's mark on a quorum. It returns a *nodeapi.ChangeError if the ledger has
// no checklist, and otherwise the errors of a write. The mark with which a ledger's only member stops
// withholding values needs no checklist.
func (n *Node) MarkChecklist(ctx context.Context, mark string) error {
	list, isRecorded := n.currentChecklist()
	endsWithholding := mark == checklist.ErasuresDone && n.withheld.Load() != nil
	isOnlyMember := len(n.status.Load().Members.Members) == 1
	switch {
	case list != nil:
	case endsWithholding && isOnlyMember:
		// No other member needs to learn of the mark.
		return n.removeWithheldFile()
	default:
		return &nodeapi.ChangeError{Problem: nodeapi.Conflict,
			Reason: "this cluster does not come from a restore, a recovery or a failover, so it has no steps to finish; check the endpoint"}
	}

	if err := n.addMark(ctx, checklist.Change{List: *list, Begins: !isRecorded}, mark); err != nil {
		return err
	}
	if endsWithholding {
		return n.removeWithheldFile()
	}
	return nil
}

// addMark proposes change with one more mark, and returns once this node has applied it.
func (n *Node) addMark(ctx context.Context, change checklist.Change, mark string) error {
	change.List.Marks = append(slices.Clone(change.List.Marks), mark)
	data, err := command.EncodeChecklist(change)
	if err != nil {
		return err
	}
	if _, err := n.submitter.submit(ctx, newProposal(data)); err != nil {
		return err
	}

	// A follower learns the outcome from the leader, possibly before it has applied the command.
	if err := n.Barrier(ctx); err != nil {
		return err
	}
	if !n.ledger.Checklist().HasMark(mark) {
		return &nodeapi.ChangeError{Problem: nodeapi.Conflict,
			Reason: "the steps of a later restore or recovery have replaced the list; run scribe doctor again"}
	}
	return nil
}

// checklistRecording is the state of recordChecklist, whose caller owns it.
type checklistRecording struct {
	pending *Pending // the attempt in flight, or nil
	next    stepwise.Timer
}

// recordChecklist is the step that puts the checklist of this node's event into the log, so that the
// list no longer depends on this node. It also removes the file that withholds values,
// once another member has taken the operator's mark.
func (n *Node) recordChecklist() (worked bool) {
	r := &n.checklistRecording
	if r.pending != nil {
		_, err, done := r.pending.Outcome()
		if done {
			n.finishChecklistAttempt(err)
		}
		return done
	}
	if n.isObsolete(n.withheld.Load()) && r.next.IsDue(n.opts.Now()) {
		// The file would otherwise withhold the values again after a later recovery.
		n.finishChecklistAttempt(n.removeWithheldFile())
		return false
	}
	if n.pendingDisaster().Cluster == "" {
		n.jobs.Forget(checklistJob) // Another member may have recorded the list.
		return false
	}
	if !r.next.IsDue(n.opts.Now()) {
		return false
	}
	list, isRecorded := n.currentChecklist()
	if n.waitsForSigningKey(list) {
		n.finishChecklistAttempt(nil)
		return false
	}
	data, err := command.EncodeChecklist(checklist.Change{List: *list, Begins: !isRecorded})
	if err != nil {
		n.finishChecklistAttempt(err)
		return false
	}
	r.pending = n.submitter.begin(newProposal(data), time.Time{})
	return true
}

// waitsForSigningKey reports whether to record list only after the cluster's first signing key, which
// decides whether clients need a new verifier key.
func (n *Node) waitsForSigningKey(list *checklist.List) bool {
	// A member that joins learns of a restriction only from the list. Unknown keys cannot wait either, or
	// the first subject since the event would count as one that was restored.
	_, risks := n.identity.Disaster()
	isUrgent := list.WithholdsValues() || list.BlocksApplications() || list.PausesHolds() || risks.Keys == checklist.KeysUnknown
	if isUrgent || list.Cause == checklist.Failover {
		return false
	}

	signing := n.ledger.Signing()
	return signing == nil || signing.Inherited(n.ClusterID())
}

// finishChecklistAttempt schedules the next attempt. It does so after a success too, because a follower
// learns the outcome before it has applied the command.
func (n *Node) finishChecklistAttempt(err error) {
	n.jobs.Record(checklistJob, n.opts.Now(), err)
	if err != nil {
		n.opts.Logger.Debug("cannot record the steps after the restore or recovery; will retry", "error", err)
	}
	n.checklistRecording.pending = nil
	n.checklistRecording.next.Set(n.opts.Now(), checklistTicks*n.opts.Heartbeat)
}

// checklistPause returns the time until the next step of recordChecklist, or 0 if it has no more work.
func (n *Node) checklistPause() time.Duration {
	r := &n.checklistRecording
	switch {
	case r.pending != nil:
		return n.opts.Heartbeat
	case n.pendingDisaster().Cluster != "":
	case n.withheld.Load() != nil:
		return checklistTicks * n.opts.Heartbeat
	default:
		return 0
	}
	return r.next.Remaining(n.opts.Now())
}

// pendingDisaster returns the event that this node has noted and the log lacks, or the zero Event.
func (n *Node) pendingDisaster() checklist.Event {
	event, _ := n.identity.Disaster()
	if n.ledger.Checklist().IsOf(event) {
		return checklist.Event{}
	}
	return event
}

// currentChecklist returns the checklist of the latest event, or nil. Until the log has that list, the
// ledger may still hold the list of an earlier event, which no longer counts. It never blocks.
func (n *Node) currentChecklist() (list *checklist.List, isRecorded bool) {
	// The ledger's list is read first, so that a list that arrives meanwhile cannot count as the earlier one.
	recorded := n.ledger.Checklist()
	event, risks := n.identity.Disaster()
	if event.Cluster == "" || recorded.IsOf(event) {
		return recorded, true
	}

	keyCluster := event.Cluster
	if event.Cause == checklist.Failover && recorded != nil {
		keyCluster = recorded.Cluster // Clients follow a failover by themselves.
	}
	facts := checklist.Facts{
		Risks:         risks,
		HasSubjects:   n.ledger.Erasure().Revision > 0,
		HasBooks:      n.ledger.Books() != nil,
		HasBackupKeys: n.hasBackupKeys(),
		HasTrustedKey: hasTrustedKey(n.ledger.Signing(), keyCluster),
	}
	return checklist.Begin(event, recorded, facts), false
}

// predatesDisaster reports whether a time precedes the latest restore or recovery.
func (n *Node) predatesDisaster(micros int64) bool {
	list, _ := n.currentChecklist()
	return list.Follows(micros)
}

// checklistStatus returns the steps that remain, or nil without a checklist.
func (n *Node) checklistStatus() *nodeapi.Checklist {
	list, _ := n.currentChecklist()
	if list == nil {
		return nil
	}
	return &nodeapi.Checklist{Cause: list.Cause, Time: list.Time(), Backup: list.Backup,
		OriginalLost: list.HasMark(checklist.OriginalLost), Remaining: list.Remaining(n.observeSteps(list.Event)),
		ValuesWithheld: n.WithholdsValues(), ApplicationsBlocked: list.BlocksApplications()}
}

// observeSteps returns the facts that show which steps are done.
func (n *Node) observeSteps(event checklist.Event) checklist.Facts {
	stores := n.owners.status()
	lacks := func(kind ownership.Kind) bool {
		return slices.ContainsFunc(stores, func(s nodeapi.StoreOwner) bool {
			// A store that this cluster owns and cannot reach is an outage, and no step.
			hasOtherOwner := !s.Owned && s.Cluster != "" && s.Cluster != n.ClusterID()
			return s.Kind == string(kind) && (s.IsReader || hasOtherOwner)
		})
	}
	lastBackup, _ := n.lastBackup()
	return checklist.Facts{
		LacksArchive:  lacks(ownership.Archive),
		LacksKeyStore: lacks(ownership.Keys),
		HasBackup:     !lastBackup.IsZero(),
		HasTrustedKey: hasTrustedKey(n.ledger.Signing(), event.Cluster),
	}
}

// hasTrustedKey reports whether clients accept the first signing key of cluster without an operator.
func hasTrustedKey(signing *sign.State, cluster string) bool {
	if signing == nil {
		return false
	}
	change, _, err := sign.ParseChange(signing.Restored)
	if err != nil || change.Cluster != cluster {
		return false
	}
	hasKeptOrigin := change.Former.Origin == ""
	// The state no longer has the former keys, but a member of this cluster wrote the note, so the
	// name in a signature line suffices.
	isEndorsed := strings.Contains(signing.Restored, "\n— "+change.Former.Origin+" ")
	return hasKeptOrigin || isEndorsed
}
