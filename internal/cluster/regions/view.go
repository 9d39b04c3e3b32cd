package regions

import (
	"cmp"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Network is a transport that measures its links.
type Network interface{ Links() []transport.Link }

// View returns the status of the regions, or nil if there are none. Lag and checkpoints come from
// the leader; the rest is observed locally. network may be nil.
func (m *Monitor) View(st *raft.Status, d *membership.Detector, network Network) *nodeapi.Regions {
	if st == nil || st.Removed || !st.Members.HasRegions() {
		return nil
	}
	var links []transport.Link
	if network != nil {
		links = network.Links()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	out := &nodeapi.Regions{Preferred: m.opts.Preferred, Notices: m.buildNotices(st)}
	if m.hasCurrentSurvey(st) {
		out.HeldSeconds = seconds(m.survey.held)
	}
	out.List, _ = regionLayout(st.Members)
	for i := range out.List {
		r := &out.List[i]
		m.describeRegion(r, st, d)
		r.Link = linkTo(r.Name, links)
	}
	return out
}

// hasCurrentSurvey reports whether the last survey is recent and from the current leader.
func (m *Monitor) hasCurrentSurvey(st *raft.Status) bool {
	return st.Leader != 0 && m.survey.term == st.Term && m.isRecent(m.now-m.surveyed)
}

// describeRegion fills in r from its most advanced member, whose log a failover would take over.
func (m *Monitor) describeRegion(r *nodeapi.Region, st *raft.Status, d *membership.Detector) {
	var rows []row
	silence := maxAge
	for _, x := range st.Members.Members {
		if x.Region != r.Name {
			continue
		}
		l, _ := d.Liveness(x.ID, time.Time{})
		silence = min(silence, l.Silence)
		if l.State != nodeapi.Silent {
			r.Heard++
		}
		r.Leads = r.Leads || x.ID == st.Leader
		last := m.rowOf(x)
		rows = append(rows, last)
		c := last.checkpoint
		if x.ID == st.ID {
			c = m.own.checkpoint
		}
		// For equal checkpoints use the earliest arrival, because a restarted member sees its old
		// one again.
		if have := r.Checkpoint; c.Seen && (have == nil || c.Size > have.Size || (c.Size == have.Size && seconds(c.Age) > have.AgeSeconds)) {
			r.Checkpoint = &nodeapi.RegionCheckpoint{Size: c.Size, AgeSeconds: seconds(c.Age)}
		}
	}
	r.SilentSeconds = seconds(silence)
	if m.hasCurrentSurvey(st) {
		l := slices.MaxFunc(rows, func(a, b row) int { return cmp.Compare(a.match, b.match) }).lag
		r.Lag = &nodeapi.RegionLag{Entries: l.entries, Bytes: l.bytes, Seconds: seconds(l.age), AtLeast: l.atLeast}
	}
}

func linkTo(region string, links []transport.Link) (out *nodeapi.RegionLink) {
	for _, l := range links {
		if l.Region != region {
			continue
		}
		if out == nil {
			out = &nodeapi.RegionLink{}
		}
		if l.Connected {
			out.Connected++
		}
		if trip := seconds(l.RoundTrip); trip > 0 && (out.RoundTripSeconds == 0 || trip < out.RoundTripSeconds) {
			out.RoundTripSeconds, out.VariationSeconds = trip, seconds(l.Variation)
		}
		out.Broken += l.Broken
		out.SentBytes += l.SentBytes
		out.ReceivedBytes += l.ReceivedBytes
	}
	return out
}

// seconds truncates d to microseconds, to keep the JSON short.
func seconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1e6 }
