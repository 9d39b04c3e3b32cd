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

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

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

	wakeup            chan struct{} // capacity 1
	started, finished atomic.Uint64 // surveys

	mu       sync.Mutex
	found    map[uint64]keyStoreAccess // by member ID
	unusable error                     // why the last survey could not use a probe
}

// keyStoreAccess is what a survey has found out about one member.
type keyStoreAccess struct {
	instance uint64
	store    erasure.StoreID // the ledger's at that time
	holding  membership.Holding
	problem  string // why it lacks the store, or cannot reach it now
}

// run surveys the members until the node ends.
func (h *keyStoreHolders) run(ctx context.Context) {
	select {
	case <-h.host.Ready:
	case <-ctx.Done():
		return
	}
	interval := eraserTicks * h.host.Heartbeat
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	var surveyed string
	var pause time.Duration
	var dueAt time.Time
	for isRequested := false; ; {
		if now := h.describeInputs(); isRequested || now != surveyed || time.Now().After(dueAt) {
			number := h.started.Add(1)
			if h.survey(ctx) {
				pause, dueAt = 0, time.Now().Add(surveyInterval)
			} else {
				pause = min(max(2*pause, interval), maxSurveyPause)
				dueAt = time.Now().Add(pause)
			}
			surveyed = now
			h.finished.Store(number)
		}
		select {
		case <-ticker.C:
			isRequested = false
		case <-h.wakeup:
			isRequested = true
		case <-ctx.Done():
			return
		}
	}
}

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

// survey examines the members that are up, and reports whether all of them are holders. A member is a
// holder if it opens the ledger's keyring and, since a copy of the store would too, reads a probe.
func (h *keyStoreHolders) survey(ctx context.Context) (isWell bool) {
	state, members := h.host.Ledger().Erasure(), h.host.Status().Members
	if h.keys == nil && state.Revision == 0 {
		return true
	}
	own := parseAccess(checkOpens(ctx, h.keys, state.Store))
	isWell = h.record(members, state, map[uint64]keyStoreAccess{h.host.NodeID: own}, false)
	isSurveyed := false
	askOthers := func(p *subject.Probe) error {
		isOutage := own.holding == membership.MayHold
		isWell, isSurveyed = h.record(members, state, h.askOthers(ctx, members, state, p), isOutage) && isWell, true
		return nil
	}
	var unusable error
	if own.holding == membership.Holds && !h.host.KeyStore.IsPrivate {
		unusable = h.keys.WithProbe(ctx, askOthers)
	}
	if !isSurveyed && state.Revision > 0 {
		askOthers(nil)
	}
	if ctx.Err() == nil {
		h.mu.Lock()
		h.unusable = unusable
		h.mu.Unlock()
	}
	return isWell && unusable == nil
}

// askOthers examines the other members concurrently. p may be nil.
func (h *keyStoreHolders) askOthers(ctx context.Context, members raft.Membership, state *erasure.State, p *subject.Probe) map[uint64]keyStoreAccess {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	results := make(map[uint64]keyStoreAccess)
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, m := range members.Members {
		if m.ID != h.host.NodeID && m.Instance != 0 && !h.host.IsSilent(m.ID) {
			group.Go(func() {
				access := h.askMember(ctx, m.ID, state, p)
				mu.Lock()
				defer mu.Unlock()
				results[m.ID] = access
			})
		}
	}
	group.Wait()
	return results
}

// askMember returns the zero keyStoreAccess if the member does not respond.
func (h *keyStoreHolders) askMember(ctx context.Context, id uint64, state *erasure.State, p *subject.Probe) (access keyStoreAccess) {
	if level, _ := h.host.PeerLevel(id); level >= identity.LevelStores && state.Revision > 0 {
		result, err := h.host.Query(ctx, id, opensQuery+hex.EncodeToString(state.Store[:]))
		if err != nil {
			return keyStoreAccess{}
		}
		if access = parseAccess(result); access.holding != membership.Holds {
			return access
		}
	}
	if p == nil {
		return access
	}
	result, err := h.host.Query(ctx, id, probeQuery+p.Name)
	if err != nil {
		return keyStoreAccess{}
	}
	return parseAccess(result)
}

// parseAccess interprets the result of a probeQuery or an opensQuery.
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

// record stores results, and reports whether all are holders. A holder that does not respond remains
// one. So does a holder that cannot reach the store during an outage, which affects this node too.
func (h *keyStoreHolders) record(members raft.Membership, state *erasure.State, results map[uint64]keyStoreAccess, isOutage bool) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.found, func(id uint64, old keyStoreAccess) bool {
		m, _ := members.Get(id)
		return m.ID != id || m.Instance != old.instance || old.store != state.Store
	})
	isWell := true
	for id, access := range results {
		isWell = isWell && access.holding == membership.Holds
		if access.holding == membership.MayHold && (access.problem == "" || isOutage || id == h.host.NodeID) {
			access.holding = h.found[id].holding
			if access.problem == "" {
				continue
			}
		}
		m, _ := members.Get(id)
		access.instance, access.store = m.Instance, state.Store
		h.found[id] = access
	}
	return isWell
}

// accessOf returns what is known about a current member and the current store.
func (h *keyStoreHolders) accessOf(id uint64) keyStoreAccess {
	m, _ := h.host.Status().Members.Get(id)
	h.mu.Lock()
	defer h.mu.Unlock()
	if access := h.found[id]; access.instance == m.Instance && access.store == h.host.Ledger().Erasure().Store {
		return access
	}
	return keyStoreAccess{}
}

// isTracked reports whether the ledger has subjects, and this node runs surveys.
func (h *keyStoreHolders) isTracked() bool {
	return h.host.Ledger().Erasure().Revision > 0 && !h.host.Manual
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
	removes := slices.ContainsFunc(st.Members.Members, func(m raft.Member) bool {
		next, _ := target.Get(m.ID)
		return m.Instance != 0 && next.Instance != m.Instance
	})
	if !h.isTracked() || c.Op.IsForced() || (!removes && c.Op != membership.Promote) {
		return false, nil
	}
	if *survey == 0 {
		*survey = h.requestSurvey()
	}
	if h.finished.Load() < *survey && waited < surveyWait {
		return true, nil
	}
	holdings, reason := membership.Holdings(h.holding), ""
	if id := holdings.LastHolder(st, target); id != 0 {
		reason = fmt.Sprintf("node %d may be the last member that can open the key store, so its removal could lose every value "+
			"that has a subject; %s, or accept the loss with scribe leave %[1]d --force", id, sameSettings)
	} else if a := h.accessOf(c.NodeID); c.Op == membership.Promote && a.holding == membership.Lacks && !holdings.IsLackedByAll(st.Members) {
		reason = fmt.Sprintf("node %d cannot open the key store: %s; %s", c.NodeID, a.problem, sameSettings)
	} else {
		return false, nil
	}
	return false, &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: reason}
}

// checkNoHolder returns an error if a new survey finds a running member that opens the key store.
func (h *keyStoreHolders) checkNoHolder(ctx context.Context) error {
	for number := h.requestSurvey(); h.finished.Load() < number; {
		if !h.host.Sleep(h.host.Heartbeat) || ctx.Err() != nil {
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
	unusable := h.unusable
	h.mu.Unlock()
	switch own := h.accessOf(h.host.NodeID); {
	case h.keys != nil && h.host.KeyStore.IsPrivate && len(members) > 1:
		return condition.Report{Code: condition.KeyStoreNotShared,
			Message: "writes with a subject are rejected because of the key store: " + errPrivateKeyStore.Error()}
	case strings.HasSuffix(own.problem, subject.ErrNoMaster.Error()):
		return condition.Report{} // see KeyServiceWarning
	case own.problem != "":
		return condition.Report{Code: condition.KeyStoreUnavailable, Message: "this node cannot read values that have a subject: " + own.problem}
	case unusable != nil:
		return condition.Report{Code: condition.KeyStoreUnavailable,
			Message: fmt.Sprintf("subjects cannot be written or erased in the key store %s: %v", h.host.KeyStore.Objects.Name(), unusable)}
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
