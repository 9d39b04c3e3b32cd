package failover

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	maxAttempts = 8
	// lostRegionTimeout is how long a survey waits for the region that is presumed lost.
	lostRegionTimeout = 400 * time.Millisecond
	// haltTimeout is how long a member may take to halt after its leases expire.
	haltTimeout = 5 * time.Second
)

// An Attempt is one run of the failover protocol. Agent.mu guards it until done is closed.
type Attempt struct {
	agent   *Agent
	request Request
	done    chan struct{}
	plan    *Plan
	err     error

	survey
	membersIndex uint64
	call         message // the request of the current step
	began        time.Time
	asked        memberList
	waiting      map[uint64]bool
	retry        memberList // members that have promised but are not final yet
}

// Begin starts an attempt.
func (a *Agent) Begin(r Request) *Attempt {
	a.mu.Lock()
	defer a.unlock()

	st := a.host.Status()
	self, _ := st.Members.Get(st.ID)
	named := r.Region
	r.Region = cmp.Or(r.Region, self.Region)
	t := &Attempt{agent: a, request: r, done: make(chan struct{}), survey: survey{members: memberListOf(st.Members)}, membersIndex: st.MembersIndex}

	// A repeated command must report the completed failover, and not start another. A request is a
	// repeat if it names the former cluster, or if it asks for nothing that differs from that failover.
	f := a.Failover()
	repeated := false
	if f != nil && !r.Abort {
		home, _ := t.members.homeRegion()
		forcesAnother := r.Force && st.Leader == 0
		acceptsAnyRegion := named == "" && !r.Force && st.Leader != 0
		isSameRegion := r.Region == f.Region || acceptsAnyRegion
		// While the head hands over its log, the voters are not yet those of the failover's region.
		isStillInEffect := home == f.Region || a.Passive() || a.id.Load().Interim != 0
		asksNothingNew := r.Cluster == "" && !a.Halted() && !forcesAnother && isSameRegion && isStillInEffect
		repeated = r.Cluster == f.Former || asksNothingNew
	}

	switch {
	case a.Fenced() != nil:
		t.finish(nil, conflictError("%s", a.Fault().Message))
	case !r.Abort && st.Members.HasLeft(st.ID, uint64(a.host.Identity.Instance)):
		// A failover by removed members would be void. An abort creates no cluster, and is allowed.
		t.finish(nil, conflictError("this node was removed from the cluster, so it cannot fail over; run the command on a current member"))
	case repeated && a.host.Ready():
		// The command polls until it gets Done, which must mean that the new cluster is serving.
		t.finish(planOf(f, Done), nil)
	case repeated:
		t.finish(planOf(f, Decided), nil)
	case r.Cluster != "" && r.Cluster != a.host.Identity.ClusterID:
		// The request is meant for another cluster, and must not abandon this one.
		t.finish(nil, conflictError("this node belongs to cluster %s, not %q", a.host.Identity.ClusterID, r.Cluster))
	case !spansRegions(st.Members) && r.Abort:
		// Such a cluster cannot fail over, so an abort succeeds without calling any member.
		t.setPlan(nil, Aborted, nil)
		t.finish(t.plan, nil)
	case !spansRegions(st.Members):
		t.finish(nil, conflictError("the members do not span several regions (node.region); use scribe recover if a majority is lost"))
	case len(t.members.inRegion(r.Region)) == 0:
		t.finish(nil, conflictError("no member is in region %q; choose another region with --to", r.Region))
	case a.leaving || !a.eligible:
		t.finish(nil, interruptedError("this node is starting or is not a member"))
	case len(a.attempts) >= maxAttempts:
		t.finish(nil, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many concurrent failover requests"})
	default:
		a.attempts = append(a.attempts, t)
		t.startStep(message{Step: stepSurvey}, t.members)
	}
	return t
}

// Wait returns the outcome. The attempt continues if ctx is done. Errors are *nodeapi.ChangeError
// or *nodeapi.Unavailable.
func (t *Attempt) Wait(ctx context.Context) (*Plan, error) {
	select {
	case <-t.done:
		return t.plan, t.err
	case <-ctx.Done():
		return nil, interruptedError("the members have not agreed on the failover yet")
	}
}

// Ended reports whether Wait would return immediately.
func (t *Attempt) Ended() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

func (t *Attempt) finish(p *Plan, err error) {
	t.plan, t.err = p, err
	close(t.done)
}

// advanceAttempts retries calls and handles timeouts.
func (a *Agent) advanceAttempts() {
	for _, t := range a.attempts {
		t.callMembers(t.retry)
		t.retry = nil
		t.advanceStep()
	}
	a.attempts = slices.DeleteFunc(a.attempts, (*Attempt).Ended)
}

// startStep starts a step.
func (t *Attempt) startStep(call message, to memberList) {
	t.call, t.began, t.asked = call, t.agent.host.Now(), to
	t.reports, t.waiting = map[uint64]*report{}, map[uint64]bool{}
	t.callMembers(to)
}

func (t *Attempt) callMembers(members memberList) {
	step := t.call.Step
	for _, m := range members {
		t.waiting[m.NodeID] = true
		t.agent.queueCall(m.Member, t.call, func(reply *message) {
			if !t.Ended() && t.call.Step == step {
				t.handleReply(m, reply)
				t.advanceStep()
			}
		})
	}
}

// handleReply records a member's reply, which is nil if there was none.
func (t *Attempt) handleReply(from identity.RegionMember, reply *message) {
	now := t.agent.host.Now()
	switch {
	case reply == nil || reply.Report == nil:
		// A survey continues without the member. A missing report fails a promise or an accept step
		// (see advanceStep).
	case reply.Problem != "":
		// The member has, for example, promised a later ballot or failed to save its promise. The
		// error tells the caller to retry, which starts with a new survey.
		t.finish(nil, interruptedError("node %d rejected the request: %s", from.NodeID, reply.Problem))
	case !t.request.Abort && t.isRemovedBy(reply.Report):
		// This node's own log may lack its removal. A failover by removed members would be void.
		t.finish(nil, conflictError("node %d reports that this node was removed from the cluster, so it cannot fail over; "+
			"run the command on a current member", from.NodeID))
	case t.call.Step == stepPromise && reply.Report.MembersIndex > t.membersIndex && !slices.Equal(reply.Report.Members, t.members):
		// The member knows a newer membership than the survey has found. A majority of the surveyed
		// members need not be a majority of that one.
		t.finish(nil, interruptedError("the membership has changed"))
	case t.call.Step == stepPromise && !reply.Report.Final && !t.request.Abort:
		// The member's log can still change, or its lease still lets the former leader write, so it
		// is asked again. The timeout starts when its leases have expired. After the timeout, the
		// member has no report, which fails the attempt in advanceStep. An abort selects no log,
		// and need not wait.
		if reply.Report.Lease > 0 {
			t.began = now
		}
		if now.Sub(t.began) < haltTimeout {
			t.retry = append(t.retry, from)
			return
		}
	default:
		t.reports[from.NodeID] = reply.Report
		// This node's membership may be out of date, so the survey follows the newest one.
		if r := reply.Report; t.call.Step == stepSurvey && r.MembersIndex > t.membersIndex {
			t.members, t.membersIndex = r.Members, r.MembersIndex
			more := t.members.without(t.asked)
			t.asked = slices.Concat(t.asked, more)
			t.callMembers(more)
		}
	}
	delete(t.waiting, from.NodeID)
}

// isRemovedBy reports whether r shows that the node running the attempt is no longer a member.
func (t *Attempt) isRemovedBy(r *report) bool {
	id := &t.agent.host.Identity
	return slices.Contains(r.Removed, identity.Elector{NodeID: id.NodeID, Instance: uint64(id.Instance)}) ||
		(r.MembersIndex > t.membersIndex && !memberList(r.Members).has(id.NodeID))
}

// advanceStep completes the current step once all required members have responded.
func (t *Attempt) advanceStep() {
	a := t.agent
	switch {
	case t.Ended():
	case t.call.Step == stepLead && (a.leaving || len(t.waiting) == 0):
		t.finish(t.plan, nil)
	case a.leaving:
		t.finish(nil, interruptedError("this node is switching clusters or stopping"))
	case a.Fenced() != nil:
		t.finish(nil, conflictError("%s", a.Fault().Message))
	case t.call.Step == stepSurvey:
		needed := t.members.candidatesFor(t.request.Region).filter(func(m identity.RegionMember) bool { return t.waiting[m.NodeID] })
		if len(t.waiting) == 0 || (len(needed) == 0 && a.host.Now().Sub(t.began) >= lostRegionTimeout) {
			t.finishSurvey()
		}
	case len(t.waiting) > 0:
	case len(t.reports) < len(t.asked): // continuing would fence a member that the plan listed as a survivor
		t.finish(nil, interruptedError("no longer getting a response from %s", t.asked.without(t.respondingMembers())))
	case t.call.Step == stepPromise:
		t.finishPromise()
	case t.request.Abort:
		t.finish(t.plan, nil)
	default:
		t.startStep(message{Step: stepLead, Decision: t.call.Decision}, t.members.withIDs([]uint64{t.call.Decision.Head}))
	}
}

func (t *Attempt) finishSurvey() {
	a := t.agent
	d, overruled, err := t.makeDecision(t.request)
	if err != nil {
		t.finish(nil, err)
		return
	}
	t.setPlan(d, Planned, overruled)
	if !t.request.Confirm {
		t.finish(t.plan, nil)
		return
	}
	for _, r := range t.reports {
		a.round = max(a.round, r.Promise.Ballot.Round)
	}
	a.round++
	electorate := t.members.electorate()
	t.startStep(message{Step: stepPromise, Ballot: identity.Ballot{Round: a.round, Node: a.host.Identity.NodeID}},
		t.respondingMembers().filter(func(m identity.RegionMember) bool {
			return electorate.has(m.NodeID) || t.isDeclared(m.NodeID) || t.reports[m.NodeID].Promise.Halted ||
				(d != nil && slices.Contains(d.Members, m.NodeID))
		}))
}

func (t *Attempt) finishPromise() {
	d, _, err := t.makeDecision(t.request)
	if err != nil {
		t.finish(nil, err)
		return
	}
	state := Decided
	if d == nil {
		state = Aborted
	} else if d.Cluster == "" {
		d.Cluster, d.Time = t.agent.host.NewCluster().String(), t.agent.host.TimeOfDay().UTC()
		if replaced := t.acceptedDecision(); replaced != nil && !d.Time.After(replaced.Time) {
			d.Time = replaced.Time.Add(time.Microsecond) // the later decision must win, regardless of clocks
		}
	}
	t.setPlan(d, state, t.plan.Warnings)
	t.startStep(message{Step: stepAccept, Ballot: t.call.Ballot, Decision: d}, t.asked)
}

// setPlan sets the plan that the attempt returns on success.
func (t *Attempt) setPlan(d *identity.Decision, state State, warnings []string) {
	t.plan = (&Plan{Survivors: []Survivor{}, Lost: memberList{}})
	if d != nil {
		t.plan = t.survey.buildPlan(d)
	}
	t.plan.State, t.plan.Cluster, t.plan.Warnings = state, t.agent.host.Identity.ClusterID, warnings
}
