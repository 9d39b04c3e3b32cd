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
	// lostPatience is how long a survey waits for the region that is to be left.
	lostPatience = 400 * time.Millisecond
	// finalPatience is how long a member may take to halt, beyond the leases that it has granted.
	finalPatience = 5 * time.Second
)

// Attempt is one run through the steps of a fail-over. Agent.mu guards it until done is closed.
type Attempt struct {
	agent   *Agent
	request Request
	done    chan struct{}
	plan    *Plan
	err     error

	survey
	membersIndex uint64
	call         message // of the present step
	began        time.Time
	asked        roll
	waiting      map[uint64]bool
	again        roll // have promised, and are not final yet
}

// Begin starts an attempt.
func (a *Agent) Begin(r Request) *Attempt {
	a.mu.Lock()
	defer a.unlock()
	st := a.host.Status()
	self, _ := st.Members.Get(st.ID)
	named := r.Region
	r.Region = cmp.Or(r.Region, self.Region)
	t := &Attempt{agent: a, request: r, done: make(chan struct{}), survey: survey{members: rollOf(st.Members)}, membersIndex: st.MembersIndex}
	home, _ := t.members.home()
	f := a.Failover()
	// A request is for the fail-over that has happened if it says so, or asks for nothing else.
	repeated := f != nil && !r.Abort && (r.Cluster == f.Former || r.Cluster == "" && !a.Halted() && (!r.Force || st.Leader != 0) &&
		(r.Region == f.Region || named == "" && !r.Force && st.Leader != 0) && (home == f.Region || a.Passive() || a.id.Load().Interim != 0))
	switch {
	case a.Fenced() != nil:
		t.end(nil, refused("%s", a.Fault().Message))
	case repeated && a.host.Ready():
		t.end(planOf(f, Done), nil)
	case repeated:
		t.end(planOf(f, Decided), nil)
	case r.Cluster != "" && r.Cluster != a.host.Identity.ClusterID:
		t.end(nil, refused("this node is of cluster %s, not of %q", a.host.Identity.ClusterID, r.Cluster))
	case !spansRegions(st.Members) && r.Abort:
		t.show(nil, Aborted, nil)
		t.end(t.plan, nil)
	case !spansRegions(st.Members):
		t.end(nil, refused("the members do not stand in several regions (node.region); scribe recover helps when a majority is lost"))
	case len(t.members.in(r.Region)) == 0:
		t.end(nil, refused("no member stands in region %q; name another region by --to", r.Region))
	case a.leaving || !a.fit:
		t.end(nil, interrupted("this node is starting, or is no member"))
	case len(a.attempts) >= maxAttempts:
		t.end(nil, &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: "too many fail-overs are asked for at once"})
	default:
		a.attempts = append(a.attempts, t)
		t.begin(message{Step: stepSurvey}, t.members)
	}
	return t
}

// Wait returns the outcome. The attempt goes on when the context ends. Errors: *nodeapi.ChangeError, *nodeapi.Unavailable.
func (t *Attempt) Wait(ctx context.Context) (*Plan, error) {
	select {
	case <-t.done:
		return t.plan, t.err
	case <-ctx.Done():
		return nil, interrupted("the members have not agreed yet")
	}
}

// Ended says that Wait returns at once.
func (t *Attempt) Ended() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

func (t *Attempt) end(p *Plan, err error) {
	t.plan, t.err = p, err
	close(t.done)
}

// advanceAttempts does what time has made due.
func (a *Agent) advanceAttempts() {
	for _, t := range a.attempts {
		t.ask(t.again)
		t.again = nil
		t.advance()
	}
	a.attempts = slices.DeleteFunc(a.attempts, (*Attempt).Ended)
}

// begin starts a step.
func (t *Attempt) begin(call message, to roll) {
	t.call, t.began, t.asked = call, t.agent.host.Now(), to
	t.reports, t.waiting = map[uint64]*report{}, map[uint64]bool{}
	t.ask(to)
}

func (t *Attempt) ask(members roll) {
	step := t.call.Step
	for _, m := range members {
		t.waiting[m.NodeID] = true
		t.agent.call(m.Member, t.call, func(reply *message) {
			if !t.Ended() && t.call.Step == step {
				t.take(m, reply)
				t.advance()
			}
		})
	}
}

// take notes a member's reply; nil for none.
func (t *Attempt) take(from identity.RegionMember, reply *message) {
	now := t.agent.host.Now()
	switch {
	case reply == nil || reply.Report == nil:
	case reply.Problem != "":
		t.end(nil, interrupted("node %d refuses: %s", from.NodeID, reply.Problem))
	case t.call.Step == stepPromise && !reply.Report.Final && !t.request.Abort:
		if reply.Report.Lease > 0 {
			t.began = now
		}
		if now.Sub(t.began) < finalPatience {
			t.again = append(t.again, from)
			return
		}
	default:
		t.reports[from.NodeID] = reply.Report
		if r := reply.Report; t.call.Step == stepSurvey && r.MembersIndex > t.membersIndex {
			t.members, t.membersIndex = r.Members, r.MembersIndex
			more := t.members.without(t.asked)
			t.asked = slices.Concat(t.asked, more)
			t.ask(more)
		}
	}
	delete(t.waiting, from.NodeID)
}

// advance ends the present step, if all have answered that it waits for.
func (t *Attempt) advance() {
	a := t.agent
	switch {
	case t.Ended():
	case t.call.Step == stepLead && (a.leaving || len(t.waiting) == 0):
		t.end(t.plan, nil)
	case a.leaving:
		t.end(nil, interrupted("this node changes its cluster, or stops"))
	case a.Fenced() != nil:
		t.end(nil, refused("%s", a.Fault().Message))
	case t.call.Step == stepSurvey:
		needed := t.members.candidates(t.request.Region).where(func(m identity.RegionMember) bool { return t.waiting[m.NodeID] })
		if len(t.waiting) == 0 || len(needed) == 0 && a.host.Now().Sub(t.began) >= lostPatience {
			t.surveyed()
		}
	case len(t.waiting) > 0:
	case len(t.reports) < len(t.asked): // going on would fence a member that the plan has shown as a survivor
		t.end(nil, interrupted("no answer any more from %s", t.asked.without(t.answered())))
	case t.call.Step == stepPromise:
		t.promised()
	case t.request.Abort:
		t.end(t.plan, nil)
	default:
		t.begin(message{Step: stepLead, Decision: t.call.Decision}, t.members.among([]uint64{t.call.Decision.Head}))
	}
}

func (t *Attempt) surveyed() {
	a := t.agent
	d, overruled, err := t.decide(t.request)
	if err != nil {
		t.end(nil, err)
		return
	}
	if t.show(d, Planned, overruled); !t.request.Confirm {
		t.end(t.plan, nil)
		return
	}
	for _, r := range t.reports {
		a.round = max(a.round, r.Promise.Ballot.Round)
	}
	a.round++
	electorate := t.members.electorate()
	t.begin(message{Step: stepPromise, Ballot: identity.Ballot{Round: a.round, Node: a.host.Identity.NodeID}},
		t.answered().where(func(m identity.RegionMember) bool {
			return electorate.has(m.NodeID) || t.reports[m.NodeID].Promise.Halted || d != nil && slices.Contains(d.Members, m.NodeID)
		}))
}

func (t *Attempt) promised() {
	d, _, err := t.decide(t.request)
	if err != nil {
		t.end(nil, err)
		return
	}
	state := Decided
	if d == nil {
		state = Aborted
	} else if d.Cluster == "" {
		d.Cluster, d.Time = t.agent.host.NewCluster().String(), t.agent.host.TimeOfDay().UTC()
		if replaced := t.accepted(); replaced != nil && !d.Time.After(replaced.Time) {
			d.Time = replaced.Time.Add(time.Microsecond) // the later one holds, whatever the clocks say
		}
	}
	t.show(d, state, t.plan.Warnings)
	t.begin(message{Step: stepAccept, Ballot: t.call.Ballot, Decision: d}, t.asked)
}

// show makes the plan that the attempt ends with, if all goes well.
func (t *Attempt) show(d *identity.Decision, state State, warnings []string) {
	if t.plan = (&Plan{Survivors: []Survivor{}, Lost: roll{}}); d != nil {
		t.plan = t.survey.plan(d)
	}
	t.plan.State, t.plan.Cluster, t.plan.Warnings = state, t.agent.host.Identity.ClusterID, warnings
}
