package doctor

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/runbook"
)

// regionBehind is the lag, in seconds, that no region has behind a line that is fast enough. The alert has the same.
const regionBehind = 30

// regions are as best has them; empty in a cluster without any.
func (d *diagnosis) regions() client.Regions {
	if d.best == nil || d.best.Status.Regions == nil {
		return client.Regions{}
	}
	return *d.best.Status.Regions
}

// checkRegions finds the regions that a cluster with a leader lacks. A silent one is one finding, and not one for each member.
func (d *diagnosis) checkRegions() {
	if d.best == nil || d.best.Status.Leader == 0 {
		return
	}
	look := "scribe region --endpoint " + word(d.best.URL)
	for _, r := range d.regions().List {
		switch {
		case r.Heard == 0:
			d.silentRegion(r, look)
		case r.Lag != nil && r.Lag.Seconds > regionBehind:
			d.add(Warning, runbook.RegionBehind, "a region is far behind", "region "+r.Name+" is heard"+regionFigures(r),
				Step{"See whether LAG shrinks; if not, its line or its disks are too slow for the writes", look})
		}
	}
	for _, n := range d.regions().Notices {
		problem := "the leader may not stand where regions.preferred says"
		if n.Kind == "majority" {
			problem = "the loss of one region would stop writes"
		}
		d.add(Notice, runbook.RegionLayout, problem, n.Text, Step{"See where the votes are, and how far the other regions are behind", look})
	}
}

func (d *diagnosis) silentRegion(r client.Region, look string) {
	evidence := []string{"region " + r.Name + " is silent for " + humanize.Seconds(r.SilentSeconds) + regionFigures(r)}
	for _, m := range d.members {
		if m.Region != r.Name || d.explained[m.NodeID] || d.local.Stopped && d.local.NodeID == m.NodeID {
			continue
		}
		state := d.attempt(m).Failure
		if d.node(m.NodeID) != nil {
			state = "it runs, and answers here"
		}
		evidence, d.explained[m.NodeID] = append(evidence, fmt.Sprintf("node %d: %s", m.NodeID, state)), true
	}
	for _, e := range evidence {
		d.add(Warning, runbook.RegionBehind, "no member of a region is heard", e,
			Step{"On a machine there, see whether the node runs, and what keeps it from the others' raft ports", logCommand},
			Step{"Once it is back, see it catch up", look})
	}
}

// regionFigures adds what is known of a region's lag, checkpoint and line.
func regionFigures(r client.Region) (text string) {
	if l := r.Lag; l != nil && l.Entries > 0 {
		text = "; it lacks "
		if l.AtLeast {
			text += "at least "
		}
		text += fmt.Sprintf("%s (%s) of the last %s", humanize.Count(int(l.Entries), "log entry", "log entries"), humanize.Size(l.Bytes),
			humanize.Seconds(l.Seconds))
	}
	if r.Checkpoint != nil {
		text += "; it saw its last checkpoint " + humanize.Seconds(r.Checkpoint.AgeSeconds) + " ago"
	}
	if l := r.Link; l != nil && l.RoundTripSeconds > 0 {
		text += fmt.Sprintf("; round trip %s, broken connections: %d", humanize.Seconds(l.RoundTripSeconds), l.Broken)
	}
	return text
}

// lostRegion names a region with voters that is silent, and of which no member answers here; empty for none.
func (d *diagnosis) lostRegion() string {
	for _, r := range d.regions().List {
		answers := func(m client.Member) bool { return m.Region == r.Name && d.node(m.NodeID) != nil }
		if r.Voters > 0 && r.Heard == 0 && !slices.ContainsFunc(d.members, answers) {
			return r.Name
		}
	}
	return ""
}

// reportFailover reports a node that a fail-over keeps from serving, and says whether it is one.
func (d *diagnosis) reportFailover(n *Node) bool {
	detail, at := n.Health.Detail, " --endpoint "+word(n.URL)
	add := func(u Urgency, problem string, steps ...Step) {
		d.add(u, runbook.Failover, problem, n.name()+": "+detail, steps...)
	}
	switch n.Health.condition() {
	case condition.Fenced:
		if at = " --endpoint SURVIVOR"; d.leader != 0 && d.best != nil && d.best.cluster() != n.cluster() {
			at = " --endpoint " + word(d.best.URL)
		}
		add(Warning, "the ledger has failed over without a node", Step{"Keep its data, and see which writes only it has", "scribe reconcile" + at},
			Step{"Once the line is steady, bring its region back", "scribe region failback" + at})
	case condition.FailoverPending:
		add(d.outage(), "a fail-over is not finished", Step{"Only if nobody is running it now: finish it, or add --abort", "scribe region failover" + at})
	case condition.FailoverSwitch:
		add(d.outage(), "a node changes to the cluster of a fail-over", Step{"That takes seconds, so ask again", "scribe doctor" + at})
	case condition.LeaseExpired:
		add(Critical, "the leader hears too little of the other regions", Step{"See which are silent, and mend their lines", "scribe region" + at})
	default:
		return false
	}
	return true
}

func isFenced(n *Node) bool { return n.Health.condition() == condition.Fenced }
