package membership

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// reportInterval is the time between a member's reports, unless its ticks are further apart.
	reportInterval = time.Second
	// missedReports is the number of missed reports after which a member is considered silent.
	missedReports = 3
)

// A Detector tracks the last contact that any member had with each of the others. Its current time
// is that of the last Tick. The zero value knows no members. It is safe for concurrent use.
type Detector struct {
	mu         sync.Mutex
	self       uint64
	term       uint64
	now        time.Duration // the owner's monotonic time, like all times here
	limit      time.Duration // silence after which a member is not considered alive
	reportAt   time.Duration
	isDraining bool          // this member is about to stop
	members    []memberState // sorted by ID, including this member
}

// memberState is the Detector's state for one member.
type memberState struct {
	id, instance uint64
	since        time.Duration            // when the Detector learned of the member
	heard        map[uint64]time.Duration // each other member's last contact with it
	// missed is how long the member has been silent, counted in the ticks of this node as the
	// leader of this term.
	missed time.Duration
	alone  time.Duration // the unbroken part of missed during which its region was reachable

	hasReported bool
	reported    time.Duration // when its last report arrived, which set the next fields
	version     string
	hasKeys     bool
	isDraining  bool
}

// lastContact returns the latest contact by any member. If there has been no contact, it returns
// w.since.
func (w *memberState) lastContact() (at time.Duration, ever bool) {
	at = w.since
	for _, t := range w.heard {
		if !ever || t > at {
			at, ever = t, true
		}
	}
	return at, ever
}

func (d *Detector) findMember(id uint64) *memberState {
	for i := range d.members {
		if d.members[i].id == id {
			return &d.members[i]
		}
	}
	return nil
}

// Tick advances by one heartbeat and reports whether a report should be sent. Silence is measured
// in heartbeats instead of clock time, because a paused leader's lack of contact says nothing about
// the other members.
func (d *Detector) Tick(now, heartbeat time.Duration, st *raft.Status) (report bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.self, d.now, d.limit = st.ID, now, missedReports*max(reportInterval, heartbeat)
	d.setMembers(st.Members)
	for i := range d.members {
		w := &d.members[i]
		w.missed += heartbeat
		if st.Role != raft.Leader || st.Term != d.term {
			w.missed = 0
		}
		last, _ := w.lastContact()
		w.missed = min(w.missed, now-last)
		w.alone = min(w.alone+heartbeat, w.missed)
		if w.alone > 0 && !d.isRegionReachable(st.Members, st.Members.Members[i].Region) {
			w.alone = 0
		}
	}
	d.term = st.Term
	report = now >= d.reportAt
	if report {
		d.reportAt = now + reportInterval
	}
	return report
}

// isRegionReachable reports whether any member of a region had recent contact. The last contacts of
// members that are partitioned together differ by up to one report, so the threshold is well below
// the silence limit. Otherwise the member with the latest contact would make the region appear
// reachable after another of those members is already considered silent.
func (d *Detector) isRegionReachable(members raft.Membership, region string) bool {
	for i, m := range members.Members {
		if region == "" || m.Region != region {
			continue
		}
		if last, ever := d.members[i].lastContact(); m.ID == d.self || (ever && d.now-last < d.limit/2) {
			return true
		}
	}
	return false
}

// setMembers forgets removed members and resets those whose instance changed.
func (d *Detector) setMembers(members raft.Membership) {
	if slices.EqualFunc(d.members, members.Members, func(w memberState, m raft.Member) bool { return w.id == m.ID && w.instance == m.Instance }) {
		return
	}
	next := make([]memberState, 0, len(members.Members))
	for _, m := range members.Members {
		w := memberState{id: m.ID, since: d.now, heard: make(map[uint64]time.Duration)}
		if old := d.findMember(m.ID); old != nil && (old.instance == m.Instance || old.instance == 0) {
			w = *old
		}
		w.instance = m.Instance
		maps.DeleteFunc(w.heard, func(by uint64, _ time.Duration) bool { _, stays := members.Get(by); return !stays })
		next = append(next, w)
	}
	d.members = next
}

// NoteContact records that a message arrived from a member.
func (d *Detector) NoteContact(from uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if w := d.findMember(from); w != nil {
		w.heard[d.self], w.missed = d.now, 0
	}
}

// HandleReport records another member's report. Reports from non-members are ignored.
func (d *Detector) HandleReport(from uint64, r Report) {
	d.mu.Lock()
	defer d.mu.Unlock()
	sender := d.findMember(from)
	if sender == nil {
		return
	}
	sender.hasReported, sender.reported, sender.version, sender.hasKeys = true, d.now, r.Version, r.HasKeys
	sender.isDraining = r.IsDraining
	for _, c := range r.Heard {
		if w := d.findMember(c.ID); w != nil && w.instance == c.Instance {
			w.heard[from], w.missed = d.now-c.Ago, min(w.missed, c.Ago)
		}
	}
}

// Drain records that this member is about to stop.
func (d *Detector) Drain() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.isDraining = true
}

// Draining returns the members, including this one, that have announced that they are about to stop
// and are not silent yet.
func (d *Detector) Draining() (ids []uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range d.members {
		if (w.id == d.self && d.isDraining) || (w.isDraining && d.now-w.reported < d.limit) {
			ids = append(ids, w.id)
		}
	}
	return ids
}

// Contacts returns this member's own contacts, for its report.
func (d *Detector) Contacts() (out []Contact) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, w := range d.members {
		if at, ok := w.heard[d.self]; ok {
			out = append(out, Contact{ID: w.id, Instance: w.instance, Ago: d.now - at})
		}
	}
	return out
}

// Liveness returns a member's liveness and its last reported version. wall is the current time of
// day.
func (d *Detector) Liveness(id uint64, wall time.Time) (l nodeapi.Liveness, version string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	l.State = nodeapi.Unheard
	w := d.findMember(id)
	if w == nil {
		return l, ""
	}
	for _, by := range d.members {
		if at, ok := w.heard[by.id]; ok && d.now-at < d.limit {
			l.HeardBy = append(l.HeardBy, by.id)
		}
	}
	last, ever := w.lastContact()
	if id == d.self {
		last, ever = d.now, true
	}
	l.Silence = d.now - last
	if ever {
		l.State, l.LastHeard = nodeapi.Alive, wall.Add(-l.Silence)
	}
	if l.Silence >= d.limit {
		l.State = nodeapi.Silent
	}
	return l, w.version
}

// Evidence returns the basis on which a leader replaces members. needsKey indicates that this node
// lacks the ledger's newest signing key.
func (d *Detector) Evidence(needsKey bool) Evidence {
	d.mu.Lock()
	defer d.mu.Unlock()
	e := Evidence{Term: d.term, Missed: make(map[uint64]time.Duration), Alone: make(map[uint64]time.Duration), NeedsKey: needsKey}
	for _, w := range d.members {
		if w.id != d.self && w.missed >= d.limit {
			e.Missed[w.id] = w.missed
		}
		if w.id != d.self && w.alone >= d.limit {
			e.Alone[w.id] = w.alone
		}
		if w.hasKeys && d.now-w.reported < d.limit {
			e.Holders = append(e.Holders, w.id)
		}
	}
	return e
}
