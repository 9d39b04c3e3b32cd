package keystore

import (
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// A holder is a member that can open the key store with its master key. Removing the last holder could
// lose every value that has a subject, so the cluster must know its holders. Each member finds them
// with a survey, which asks the other members two questions:
//
//  1. Does your master key open the ledger's keyring? (opensQuery)
//  2. Can you read the probe, an object that I have just written? (probeQuery)
//
// The second question exposes a member that uses a copy of the store, which would pass the first. The
// results guard membership changes (CheckChange), and appear in the node's health (warning).

const (
	// surveyInterval is the time between surveys while all is well and nothing changes. After a
	// problem, the pause doubles up to maxSurveyPause.
	surveyInterval = 5 * time.Minute
	maxSurveyPause = 10 * time.Second
	// surveyWait is how long a membership change waits for a new survey before it uses the last one.
	surveyWait = 8 * time.Second
)

// keyStoreHolders tracks which members can open the key store with their master key. Every member
// surveys all others, so a new leader already knows them. It is safe for concurrent use.
type keyStoreHolders struct {
	host *Host
	keys *subject.Keys // nil without a key store

	isRequested atomic.Bool
	wakeup      chan struct{} // signaled after a request; capacity 1
	// Surveys are numbered from 1, so that a caller can wait for one that started after its request.
	started, finished atomic.Uint64

	mu       sync.Mutex
	found    map[uint64]keyStoreAccess // by member ID
	probeErr error                     // why the last survey could not use a probe

	// Owned by the caller of the Task methods.
	lastInputs string
	retryPause time.Duration
	nextCheck  stepwise.Timer // of the inputs
	nextSurvey stepwise.Timer
}

// keyStoreAccess is a survey's result for one member. The zero value indicates no response.
type keyStoreAccess struct {
	holding membership.Holding
	problem string // why the member lacks the store, or cannot reach it now

	// The result is obsolete once the member or the ledger's key store has been replaced.
	instance uint64
	store    erasure.StoreID
}

// IsDue implements Task. A survey is due on request, after a change and periodically.
func (h *keyStoreHolders) IsDue() bool {
	hasNothingToSurvey := h.keys == nil && !h.isTracked()
	if h.isRequested.Load() && !hasNothingToSurvey {
		return true
	}
	now := h.host.Now()
	if !h.nextCheck.IsDue(now) {
		return false
	}
	h.nextCheck.Set(now, h.host.checkInterval())
	return !hasNothingToSurvey && (h.nextSurvey.IsDue(now) || h.describeInputs() != h.lastInputs)
}

// Run implements Task.
func (h *keyStoreHolders) Run(ctx context.Context) {
	h.isRequested.Store(false)
	h.lastInputs = h.describeInputs()
	number := h.started.Add(1)
	isHealthy := h.survey(ctx)
	if isHealthy {
		h.retryPause = 0
		h.nextSurvey.Set(h.host.Now(), surveyInterval)
	} else {
		h.retryPause = min(max(2*h.retryPause, h.host.checkInterval()), maxSurveyPause)
		h.nextSurvey.Set(h.host.Now(), h.retryPause)
	}
	h.finished.Store(number)
}

// Woken implements Task.
func (h *keyStoreHolders) Woken() <-chan struct{} { return h.wakeup }

// Wait implements Task.
func (h *keyStoreHolders) Wait() time.Duration { return h.nextCheck.Remaining(h.host.Now()) }

// describeInputs returns a text that changes whenever the result of a survey is likely to.
func (h *keyStoreHolders) describeInputs() string {
	text := fmt.Sprint(h.host.Ledger().Erasure().Store)
	if h.keys != nil {
		text += fmt.Sprintf(" %p %t", h.host.KeyStore.Master(), h.keys.IsOpen())
	}
	for _, m := range h.host.Status().Members.Members {
		text += fmt.Sprint(" ", m.ID, m.Instance, h.host.IsSilent(m.ID))
	}
	return text
}

// survey examines the members that are up. It reports whether all of them are holders, and the store
// accepted the probe.
func (h *keyStoreHolders) survey(ctx context.Context) bool {
	state := h.host.Ledger().Erasure()
	members := h.host.Status().Members
	hasSubjects := state.Revision > 0
	own := parseAccess(checkOpens(ctx, h.keys, state.Store))
	isHolder := own.holding == membership.Holds
	isOutage := own.holding == membership.MayHold
	h.recordResults(members, state, map[uint64]keyStoreAccess{h.host.NodeID: own}, isOutage)

	var others map[uint64]keyStoreAccess // nil until they have been asked
	var probeErr error
	if isHolder && !h.host.KeyStore.IsPrivate {
		probeErr = h.keys.WithProbe(ctx, func(probe *subject.Probe) error {
			others = h.askOthers(ctx, members, state, probe)
			h.recordResults(members, state, others, isOutage)
			return nil
		})
	}
	if others == nil && hasSubjects {
		// This node wrote no probe, but the others can still try the keyring.
		others = h.askOthers(ctx, members, state, nil)
		h.recordResults(members, state, others, isOutage)
	}
	if ctx.Err() == nil { // A shutdown is no fault of the store.
		h.mu.Lock()
		h.probeErr = probeErr
		h.mu.Unlock()
	}
	return isHolder && hasOnlyHolders(others) && probeErr == nil
}

func hasOnlyHolders(results map[uint64]keyStoreAccess) bool {
	for _, access := range results {
		if access.holding != membership.Holds {
			return false
		}
	}
	return true
}

// askOthers examines the other members that are up, concurrently. probe may be nil. The result is not nil.
func (h *keyStoreHolders) askOthers(ctx context.Context, members raft.Membership, state *erasure.State, probe *subject.Probe) map[uint64]keyStoreAccess {
	ctx, cancel := stepwise.WithTimeout(ctx, probeTimeout)
	defer cancel()
	type response struct {
		member uint64
		access keyStoreAccess
	}
	responses, asked := make(chan response, len(members.Members)), 0
	for _, m := range members.Members {
		isRunningPeer := m.ID != h.host.NodeID && m.Instance != 0 && !h.host.IsSilent(m.ID)
		if !isRunningPeer {
			continue
		}
		asked++
		stepwise.Go(ctx, func() { responses <- response{m.ID, h.askMember(ctx, m.ID, state, probe)} })
	}
	results := make(map[uint64]keyStoreAccess)
	for range asked {
		r, ok := stepwise.Receive(context.WithoutCancel(ctx), responses) // each query ends with ctx
		if ok {
			results[r.member] = r.access
		}
	}
	return results
}

// askMember asks a member to open the keyring, and then to read the probe, unless that is nil.
func (h *keyStoreHolders) askMember(ctx context.Context, id uint64, state *erasure.State, probe *subject.Probe) keyStoreAccess {
	var access keyStoreAccess
	if state.Revision > 0 {
		access = h.queryAccess(ctx, id, opensQuery+hex.EncodeToString(state.Store[:]))
		if access.holding != membership.Holds {
			return access
		}
	}
	if probe == nil {
		return access
	}
	return h.queryAccess(ctx, id, probeQuery+probe.Name)
}

// queryAccess sends one query to a member. It returns the zero value if the member does not respond.
func (h *keyStoreHolders) queryAccess(ctx context.Context, id uint64, query string) keyStoreAccess {
	result, err := h.host.Query(ctx, id, query)
	if err != nil {
		return keyStoreAccess{}
	}
	return parseAccess(result)
}

// parseAccess interprets the result of a probeQuery or an opensQuery: a status byte, and then the problem.
func parseAccess(result []byte) keyStoreAccess {
	if string(result[:1]) == probeRead {
		return keyStoreAccess{holding: membership.Holds}
	}
	problem := fmt.Sprintf("%.300s", result[1:])
	if strings.HasPrefix(problem, storeErrorPrefix) {
		return keyStoreAccess{holding: membership.MayHold, problem: problem}
	}
	return keyStoreAccess{holding: membership.Lacks, problem: problem}
}

// recordResults stores results, and drops the obsolete ones. isOutage indicates that this node cannot
// reach the store.
func (h *keyStoreHolders) recordResults(members raft.Membership, state *erasure.State, results map[uint64]keyStoreAccess, isOutage bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.found, func(id uint64, old keyStoreAccess) bool {
		m, _ := members.Get(id)
		isSameMember := m.ID == id && m.Instance == old.instance
		return !isSameMember || old.store != state.Store
	})
	for id, access := range results {
		isInconclusive := access.holding == membership.MayHold
		if isInconclusive && access.problem == "" {
			// The member did not respond, so its last result still counts.
			continue
		}
		if isInconclusive && isOutage {
			// An outage of the store says nothing about the member's settings.
			access.holding = h.found[id].holding
		}
		m, _ := members.Get(id)
		access.instance = m.Instance
		access.store = state.Store
		h.found[id] = access
	}
}

// accessOf returns the last result for a member, or the zero value if that result is obsolete.
func (h *keyStoreHolders) accessOf(id uint64) keyStoreAccess {
	m, _ := h.host.Status().Members.Get(id)
	h.mu.Lock()
	defer h.mu.Unlock()
	access := h.found[id]
	isCurrent := access.instance == m.Instance && access.store == h.host.Ledger().Erasure().Store
	if !isCurrent {
		return keyStoreAccess{}
	}
	return access
}

// isTracked reports whether the ledger has subjects.
func (h *keyStoreHolders) isTracked() bool {
	return h.host.Ledger().Erasure().Revision > 0
}

// Holding implements membership.Holdings.
func (m *Maintainer) Holding(id uint64) membership.Holding { return m.holders.holding(id) }

func (h *keyStoreHolders) holding(id uint64) membership.Holding {
	if !h.isTracked() {
		return membership.Holds
	}
	return h.accessOf(id).holding
}

// requestSurvey returns the number of a survey that starts after the call.
func (h *keyStoreHolders) requestSurvey() uint64 {
	number := h.started.Load() + 1
	h.isRequested.Store(true)
	select {
	case h.wakeup <- struct{}{}:
	default:
	}
	return number
}

// CheckChange decides on a change that has waited for the given time and would result in target. It
// rejects the removal of the last holder, and the promotion of a member that is not one. survey must be
// zero at the first call for a change, and be passed again while that waits. It does not block.
func (m *Maintainer) CheckChange(c *membership.Change, survey *uint64, target raft.Membership, st *raft.Status, waited time.Duration) (wait bool, rejection error) {
	h := m.holders
	needsHolders := c.Op == membership.Promote || hasRemoval(st.Members, target)
	if !h.isTracked() || c.Op.IsForced() || !needsHolders {
		return false, nil
	}
	if *survey == 0 {
		*survey = h.requestSurvey()
	}
	if h.finished.Load() < *survey && waited < surveyWait {
		return true, nil
	}
	if reason := h.rejectionReason(c, target, st); reason != "" {
		return false, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: reason}
	}
	return false, nil
}

// hasRemoval reports whether target removes or replaces an instance of the current membership.
func hasRemoval(current, target raft.Membership) bool {
	return slices.ContainsFunc(current.Members, func(m raft.Member) bool {
		next, _ := target.Get(m.ID)
		return m.Instance != 0 && next.Instance != m.Instance
	})
}

// rejectionReason returns why the last survey forbids a change, or "" if the change may proceed.
func (h *keyStoreHolders) rejectionReason(c *membership.Change, target raft.Membership, st *raft.Status) string {
	holdings := membership.Holdings(h.holding)
	if id := holdings.LastHolder(st, target); id != 0 {
		return fmt.Sprintf("node %d may be the last member that can open the key store, so its removal could lose every value "+
			"that has a subject; %s, or accept the loss with scribe leave %[1]d --force", id, sameSettings)
	}
	access := h.accessOf(c.NodeID)
	promotesNonHolder := c.Op == membership.Promote && access.holding == membership.Lacks
	// If every member lacks the store, the new voter is no worse than the others.
	if promotesNonHolder && !holdings.IsLackedByAll(st.Members) {
		return fmt.Sprintf("node %d cannot open the key store: %s; %s", c.NodeID, access.problem, sameSettings)
	}
	return ""
}

// checkNoHolder returns an error if a new survey finds a running member that opens the key store.
func (h *keyStoreHolders) checkNoHolder(ctx context.Context) error {
	number := h.requestSurvey()
	for h.finished.Load() < number {
		isRunning := h.host.Sleep(h.host.Heartbeat)
		if !isRunning || ctx.Err() != nil {
			return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the members could not be asked about the key store in time"}
		}
	}
	for _, m := range h.host.Status().Members.Members {
		if h.holding(m.ID) == membership.Holds && !h.host.IsSilent(m.ID) {
			return &subject.StoreError{Store: h.host.KeyStore.Objects.Name(),
				Err: fmt.Errorf("it is not lost, because node %d can open it; %s", m.ID, sameSettings)}
		}
	}
	return nil
}

// warning returns the reason why subjects do not work on some member, if there is one.
func (h *keyStoreHolders) warning() condition.Report {
	members := h.host.Status().Members.Members
	h.mu.Lock()
	probeErr := h.probeErr
	h.mu.Unlock()
	own := h.accessOf(h.host.NodeID)
	switch {
	case h.keys != nil && h.host.KeyStore.IsPrivate && len(members) > 1:
		return condition.Report{Code: condition.KeyStoreNotShared,
			Message: "writes with a subject are rejected because of the key store: " + errPrivateKeyStore.Error()}
	case strings.HasSuffix(own.problem, subject.ErrNoMaster.Error()):
		return condition.Report{} // see KeyServiceWarning
	case own.problem != "":
		return condition.Report{Code: condition.KeyStoreUnavailable, Message: "this node cannot read values that have a subject: " + own.problem}
	case probeErr != nil:
		return condition.Report{Code: condition.KeyStoreUnavailable,
			Message: fmt.Sprintf("subjects cannot be written or erased in the key store %s: %v", h.host.KeyStore.Objects.Name(), probeErr)}
	}
	var problems []string
	for _, m := range members {
		if access := h.accessOf(m.ID); access.holding == membership.Lacks {
			problems = append(problems, fmt.Sprintf("node %d: %s", m.ID, access.problem))
		}
	}
	if problems == nil {
		return condition.Report{}
	}
	return condition.Report{Code: condition.KeyStoreNotShared,
		Message: fmt.Sprintf("not every member can use the key store of subjects (%s); %s", strings.Join(problems, "; "), sameSettings)}
}
