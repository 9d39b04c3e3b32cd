package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// regionBehind is a lag, in seconds, that no region reaches on an adequate link. The alert uses the
// same threshold.
const regionBehind = 30

// regionStatus returns the best node's view of the regions, or the zero value.
func (d *diagnosis) regionStatus() client.Regions {
	if d.best == nil || d.best.Status.Regions == nil {
		return client.Regions{}
	}
	return *d.best.Status.Regions
}

// checkRegions reports silent or lagging regions of a cluster that has a leader. A silent region is
// one finding, not one per member.
func (d *diagnosis) checkRegions() {
	if d.best == nil || d.best.Status.Leader == 0 {
		return
	}
	look := "scribe region --endpoint " + humanize.ShellWord(d.best.URL)
	for _, r := range d.regionStatus().List {
		switch {
		case r.Heard == 0:
			d.reportSilentRegion(r, look)
		case r.Lag != nil && r.Lag.Seconds > regionBehind:
			d.addFinding(Warning, runbook.RegionBehind, "a region is far behind", "region "+r.Name+" is reachable"+regionFigures(r),
				Step{"Check whether LAG shrinks; if not, its link or disks are too slow for the write load", look})
		}
	}
	for _, n := range d.regionStatus().Notices {
		problem := "the leader may not be in the region that regions.preferred names"
		if n.Kind == "majority" {
			problem = "the loss of one region would stop writes"
		}
		d.addFinding(Notice, runbook.RegionLayout, problem, n.Text, Step{"Check where the voters are and how far the other regions lag", look})
	}
}

func (d *diagnosis) reportSilentRegion(r client.Region, look string) {
	evidence := []string{"region " + r.Name + " has been silent for " + humanize.Seconds(r.SilentSeconds) + regionFigures(r)}
	for _, m := range d.members {
		if m.Region != r.Name || d.explained[m.NodeID] || (d.local.Stopped && d.local.NodeID == m.NodeID) {
			continue
		}
		state := d.failedAttempt(m).Failure
		if d.nodeByID(m.NodeID) != nil {
			state = "it is running and responds here"
		}
		evidence, d.explained[m.NodeID] = append(evidence, fmt.Sprintf("node %d: %s", m.NodeID, state)), true
	}
	for _, e := range evidence {
		d.addFinding(Warning, runbook.RegionBehind, "no member of a region is reachable", e,
			Step{"On a machine there, check whether the node is running and why it cannot reach the other raft ports", logCommand},
			Step{"Once it is back, watch it catch up", look})
	}
}

// regionFigures describes a region's lag, checkpoint and link, as far as they are known.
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

// lostRegion returns a silent region that has voters and in which no member responds to this
// command. It returns "" if there is no such region.
func (d *diagnosis) lostRegion() string {
	for _, r := range d.regionStatus().List {
		answers := func(m client.Member) bool { return m.Region == r.Name && d.nodeByID(m.NodeID) != nil }
		if r.Voters > 0 && r.Heard == 0 && !slices.ContainsFunc(d.members, answers) {
			return r.Name
		}
	}
	return ""
}

// reportFailover adds a finding if a failover or a recovery keeps n from serving, and reports whether it added
// one.
func (d *diagnosis) reportFailover(n *Node) bool {
	detail, at := n.Health.Detail, " --endpoint "+humanize.ShellWord(n.URL)
	add := func(u Urgency, problem string, steps ...Step) {
		d.addFinding(u, runbook.Failover, problem, n.name()+": "+detail, steps...)
	}
	switch n.Health.condition() {
	case condition.Fenced:
		at = d.survivorFlag(n)
		add(Warning, "the ledger has failed over without a node", Step{"Keep the node's data, and list the writes that exist only there", "scribe reconcile" + at},
			Step{"Once the link is stable, bring its region back", "scribe region failback" + at})
	case condition.FencedByRecovery:
		d.addFinding(Warning, runbook.Recovered, "the ledger was recovered without a node", n.name()+": "+detail,
			Step{"Keep the node's data, and list the writes that exist only there; after a restore, stop the node and add --from " +
				"with its directory", "scribe reconcile" + d.survivorFlag(n)},
			Step{"Only if the recovery or the restore was a rehearsal, and no member that was copied can be started: stop one fenced " +
				"node, run this on its machine, and start it", "scribe recover --unfence " + d.dirArg(n.Health.NodeID)})
	case condition.FailoverVoid:
		add(Warning, "a node failed over after it was removed from the cluster",
			Step{"Keep the node's data, and save the writes that exist only there", "scribe region tail " + humanize.ShellWord(n.URL) + " FILE"},
			Step{"List them against the real cluster, and append those that you need", "scribe reconcile --endpoint MEMBER --from FILE"})
	case condition.FailoverPending:
		add(d.outageUrgency(), "a failover is unfinished", Step{"Only if no one is running the failover now: finish it, or add --abort", "scribe region failover" + at})
	case condition.FailoverSwitch:
		add(d.outageUrgency(), "a node is switching to the new cluster after a failover", Step{"That takes a few seconds, so run again", "scribe doctor" + at})
	case condition.LeaseExpired:
		add(Critical, "the leader has too little contact with the other regions", Step{"See which regions are silent, and repair their links", "scribe region" + at},
			Step{"Before you remove a member or unset regions.fence_after, check that the silent regions have not failed over",
				"scribe status --endpoint REPLICA"})
	default:
		return false
	}
	return true
}

// survivorFlag returns the flag that names a member of the cluster that continues without n.
func (d *diagnosis) survivorFlag(n *Node) string {
	if d.leader != 0 && d.best != nil && d.best.cluster() != n.cluster() {
		return " --endpoint " + humanize.ShellWord(d.best.URL)
	}
	return " --endpoint SURVIVOR"
}

// checkAbsent reports the members that any failover left behind and that have not returned, unless
// they have responded as fenced.
func (d *diagnosis) checkAbsent() {
	if d.best == nil || d.leader == 0 {
		return
	}
	at := " --endpoint " + humanize.ShellWord(d.best.URL)
	for _, m := range d.best.Status.Absent {
		if slices.ContainsFunc(d.foreign, func(n *Node) bool { return n.Health.NodeID == m.NodeID && isFenced(n) }) {
			continue
		}
		evidence := fmt.Sprintf("node %d at %s was lost in the failover of %s", m.NodeID, m.HTTPAddr, m.Since.Format(time.RFC3339))
		if m.Voter {
			evidence += ", and may hold acknowledged writes"
		}
		d.addFinding(Notice, runbook.Failover, "members have not returned since a failover", evidence,
			Step{"Keep their data, start them, and list the writes that exist only there", "scribe reconcile" + at},
			Step{"Once the link is stable, bring them back", "scribe region failback" + at})
	}
}

func isFenced(n *Node) bool {
	code := n.Health.condition()
	return code == condition.Fenced || code == condition.FailoverVoid || code == condition.FencedByRecovery
}
