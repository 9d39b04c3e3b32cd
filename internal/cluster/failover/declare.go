package failover

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// ApprovalTimeout is how long a requested membership change should wait for Agent.ApproveChange.
const ApprovalTimeout = 2 * time.Second

// proposalTTL is how long an electorate stays declared after a change last asked for it.
const proposalTTL = time.Second

// declaration is a leader's progress in declaring its electorates (see electorate.go) during one
// term. Agent.mu guards it.
type declaration struct {
	term     uint64
	current  electorSet
	proposed []proposedSet
	latest   *identity.Electorates // nil until the leader knows its committed membership
	at       time.Time             // when latest was made
	recorded map[uint64]uint64     // by node ID, the highest Number that the member has recorded
}

// proposedSet is an electorate that a waiting membership change would create.
type proposedSet struct {
	set    electorSet
	number uint64 // the first declaration that contained it
	asked  time.Time
}

// update brings the declaration up to date and adds the wanted sets. isSettled indicates that st is
// the status of a leader whose membership is known to be committed. Without isSettled, no set is
// withdrawn, because a proposed change may still take effect.
func (d *declaration) update(st *raft.Status, isSettled bool, wanted []electorSet, now time.Time) {
	if d.term != st.Term || d.recorded == nil {
		*d = declaration{term: st.Term, recorded: map[uint64]uint64{}}
	}
	if !isSettled {
		return
	}
	next := &identity.Electorates{Term: st.Term, Number: 1, Index: st.MembersIndex}
	if d.latest != nil {
		next.Number += d.latest.Number
	}
	if current := electorsOf(st.Members); !slices.Equal(current, d.current) {
		d.current, d.proposed = current, nil
	}
	for _, set := range wanted {
		if p := d.find(set); p != nil {
			p.asked = now
		} else if len(d.proposed)+1 < identity.MaxElectorates {
			d.proposed = append(d.proposed, proposedSet{set, next.Number, now})
		}
	}
	d.proposed = slices.DeleteFunc(d.proposed, func(p proposedSet) bool { return now.Sub(p.asked) > proposalTTL })
	next.Sets = []electorSet{d.current}
	for _, p := range d.proposed {
		next.Sets = append(next.Sets, p.set)
	}
	if d.latest == nil || !slices.EqualFunc(next.Sets, d.latest.Sets, slices.Equal[electorSet]) {
		d.latest, d.at = next, now
	}
}

func (d *declaration) find(set electorSet) *proposedSet {
	if at := slices.IndexFunc(d.proposed, func(p proposedSet) bool { return slices.Equal(p.set, set) }); at >= 0 {
		return &d.proposed[at]
	}
	return nil
}

// noteRecorded notes that a member has recorded e, which may be nil.
func (d *declaration) noteRecorded(id uint64, e *identity.Electorates) {
	if e != nil && e.Term == d.term {
		d.recorded[id] = max(d.recorded[id], e.Number)
	}
}

// hasRecorded reports whether a member has recorded all the given sets.
func (d *declaration) hasRecorded(id uint64, sets []electorSet) bool {
	return !slices.ContainsFunc(sets, func(set electorSet) bool {
		p := d.find(set)
		return p == nil || d.recorded[id] < p.number
	})
}

// ApproveChange returns nil if the leader may propose target as the next membership. Otherwise it
// starts to obtain the approval and returns an error that explains what is missing. The caller
// should then call it again until it succeeds. Only the raft loop may call it, with the core's
// current status. After proposing target, the caller must publish the core's new status before the
// next Tick.
func (a *Agent) ApproveChange(st *raft.Status, target raft.Membership) error {
	if a.opts.FenceAfter == 0 {
		return nil
	}
	sets := newElectorates(st.Members, target)
	if len(sets) == 0 {
		return nil
	}
	a.mu.Lock()
	defer a.unlock()
	isSettled := a.declare(st, sets)
	current := electorsOf(st.Members)
	agrees := func(e identity.Elector) bool { return isSettled && a.declared.hasRecorded(e.NodeID, sets) }
	if canBlockFailover(current, agrees) {
		return nil
	}
	return fmt.Errorf("half of the members that decide a failover must confirm this change (regions.fence_after), because they "+
		"may have failed over, but there is no confirmation from %s; repair the link, or, only if those members are "+
		"permanently stopped and no replica has failed over, remove them with scribe leave --accept-split-brain",
		describeElectors(dissenters(current, agrees)))
}

// declare updates this node's declaration, and reports whether it leads with a committed
// membership.
func (a *Agent) declare(st *raft.Status, wanted []electorSet) (isSettled bool) {
	isSettled = st.Role == raft.Leader && !st.MembersPending && a.host.AppliedTerm() == st.Term && !a.Halted()
	d := &a.declared
	d.update(st, isSettled, wanted, a.host.Now())
	isElector := slices.ContainsFunc(d.current, identity.Elector{NodeID: st.ID}.Is)
	if isSettled && isElector && a.recordElectorates(d.latest) {
		d.noteRecorded(st.ID, d.latest)
	}
	return isSettled
}

// recordElectorates persists a declaration unless a later one is known. It reports whether e, which
// may be nil, is now the recorded declaration.
func (a *Agent) recordElectorates(e *identity.Electorates) bool {
	if known := a.id.Load().Electorates; !e.IsAfter(known) {
		return e != nil && !known.IsAfter(e)
	}
	return a.amendIdentity(func(id *identity.Record) { id.Electorates = e }) == nil
}
