package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/base/runbook"
)

// The commands for a node that the package has installed.
const (
	startCommand = "systemctl start scribe"
	logCommand   = "journalctl -u scribe -n 50"
)

// farBehind is the lag, in log entries, that no healthy member has under load.
const farBehind = 100_000

func (d *diagnosis) checkClusters() {
	for _, n := range d.strangers {
		if d.reportFailover(n) {
			continue
		}
		if n.Health.condition() == condition.Rejected {
			d.report(Warning, runbook.Refused, n, n.Health.Detail)
			continue
		}
		for _, n := range []*Node{d.best, n} {
			d.add(Critical, runbook.TwoClusters, "the nodes belong to different clusters", fmt.Sprintf("%s is of cluster %s", n.URL, n.cluster()),
				Step{"See who belongs to cluster " + n.cluster(), "scribe status --endpoint " + word(n.URL)})
		}
	}
}

// checkAddresses finds a cluster without a leader in which too few voters are where the others look for them.
func (d *diagnosis) checkAddresses() {
	if d.leader != 0 {
		return
	}
	var evidence, list []string
	for _, m := range d.members {
		now := "HOST:PORT"
		if n := d.node(m.NodeID); n != nil && n.member(m.NodeID).RaftAddr != "" {
			now = n.member(m.NodeID).RaftAddr
			for _, other := range d.nodes {
				if was := other.member(m.NodeID).RaftAddr; m.Voter && was != "" && was != now {
					evidence = append(evidence, fmt.Sprintf("node %d is at %s, and %s looks for it at %s", m.NodeID, now, other.name(), was))
					break
				}
			}
		}
		list = append(list, fmt.Sprintf("%d=%s", m.NodeID, now))
	}
	if 2*len(evidence) < len(d.voters()) {
		evidence = nil
	}
	if d.local.Moved != "" {
		evidence, d.explained[d.local.NodeID] = append(evidence, d.local.Moved), true
	}
	for _, e := range evidence {
		d.add(Critical, runbook.AddressesChanged, "members are not at the addresses that the cluster has of them", e,
			Step{"Only if a majority has moved for good: stop all members, and run on each (it shows its plan, and asks)",
				"scribe recover " + d.dir(d.local.NodeID) + " --members " + word(cmp.Or(strings.Join(list, ","), "ID=HOST:PORT,..."))})
	}
}

func (d *diagnosis) voters() []client.Member {
	return slices.DeleteFunc(slices.Clone(d.members), func(m client.Member) bool { return !m.Voter })
}

// checkAccess finds what keeps this command from seeing all.
func (d *diagnosis) checkAccess() {
	for _, n := range d.asked {
		// A member may have answered under another name, which its certificate has.
		if slices.ContainsFunc(d.members, func(m client.Member) bool { return n.Health == nil && n.isAt(m.HTTPAddr) && d.node(m.NodeID) != nil }) {
			continue
		}
		switch {
		case n.Barred:
			d.add(Warning, runbook.CannotAsk, "not all could be checked with this key and these certificates", n.URL+": "+n.Failure,
				Step{"Ask again with what is missing", "scribe doctor --endpoint " + word(n.URL) + missingFlag(n)})
		case n.Failure != "" && d.leader != 0 && (n.Health == nil && d.best == nil || n.Health != nil && n.Health.Leader != 0):
			d.unreachable(n.URL + ": " + n.Failure)
		}
	}
}

func missingFlag(n Node) string {
	if n.Health == nil {
		return " --ca-file CA_FILE"
	}
	return " --key-from KEY_FILE"
}

func (d *diagnosis) unreachable(evidence string) {
	d.add(Warning, runbook.CannotAsk, "a node could not be checked from here", evidence, Step{"Ask on its machine", "scribe doctor"})
}

// checkSilence handles the case that no node has answered.
func (d *diagnosis) checkSilence() {
	if len(d.nodes) > 0 || d.explained[d.local.NodeID] || d.found(Warning, runbook.CannotAsk) {
		return
	}
	others := Step{"If members run at other addresses, name them", "scribe doctor --endpoint URL,URL"}
	for _, n := range d.asked {
		switch evidence := n.URL + ": " + n.Failure; {
		case d.local.Empty && d.local.Stopped:
			d.add(Critical, runbook.Restore, "no node answers, and "+d.local.Dir+" holds no ledger", evidence, others,
				Step{"If the ledger should be here, see that its disk is mounted", "df -h " + word(d.local.Dir)},
				Step{"Only if no member has its data any more, restore a backup", "scribe restore BACKUP " + word(d.local.Dir)},
				Step{"If this node is new, start it", startCommand})
		case d.local.Stopped:
			d.add(Critical, runbook.MemberDown, fmt.Sprintf("node %d on this machine does not run, and no other answers", d.local.NodeID), evidence,
				Step{"See why it has ended", logCommand}, Step{"Start it", startCommand}, others)
		default:
			d.add(Critical, runbook.CannotAsk, "no node answers", evidence, others, Step{"On a member's machine, read its log", logCommand})
		}
	}
}

// checkMajority makes one finding of all nodes that wait for a leader, and all that they miss.
func (d *diagnosis) checkMajority() {
	if d.leader != 0 || d.found(Critical, runbook.AddressesChanged) || !slices.ContainsFunc(d.nodes, d.waitsForLeader) {
		return
	}
	var evidence []string
	voters, mayLive := d.voters(), false
	for _, m := range voters {
		if n := d.node(m.NodeID); n == nil {
			mayLive = mayLive || m.Liveness == "alive" || d.attempt(m).Barred
			evidence = append(evidence, fmt.Sprintf("node %d: %s", m.NodeID, d.attempt(m).Failure+lastHeard(m)))
		} else if !d.waitsForLeader(n) {
			evidence = append(evidence, n.name()+" answers, and takes no part")
		}
	}
	up, needed := len(voters)-len(evidence), len(voters)/2+1
	problem := fmt.Sprintf("there is no leader: of %d voters %d are needed, and %d can be found", len(voters), needed, up)
	steps := []Step{{"Start the members that are down, each on its machine", startCommand}, {"Where one runs or does not start, ask there", "scribe doctor"}}
	switch {
	case up >= needed && d.found(Critical, runbook.Certificate):
		return
	case len(voters) == 0:
		problem = "no node that answers knows of a leader"
		for _, n := range d.asked {
			if n.Health == nil {
				evidence = append(evidence, n.URL+": "+n.Failure)
			}
		}
	case up >= needed:
		problem = "there is no leader, though a majority of the voters runs"
		steps = []Step{{"An election takes seconds, so ask again", "scribe doctor"}, {"If it stays so, see what keeps them from each other's raft port", logCommand}}
	case !mayLive && d.lostRegion() != "":
		steps = append(steps, Step{"Only if region " + d.lostRegion() + " is lost: read docs/operations/regions.md, and go on without it (it shows its plan, and asks)",
			"scribe region failover --endpoint " + word(d.best.URL)})
	case !mayLive:
		steps = append(steps, Step{"Only if their data is gone for good: read the runbook, stop the survivors, and see the plan for one",
			"scribe recover " + d.dir(d.best.Health.NodeID)})
	}
	for _, n := range d.nodes {
		if d.waitsForLeader(n) {
			evidence = append(evidence, n.name()+" knows of no leader")
		}
	}
	for _, e := range evidence {
		d.add(Critical, runbook.MajorityLost, problem, e, steps...)
	}
}

// waitsForLeader says that a node is a member which would serve if it had a leader.
func (d *diagnosis) waitsForLeader(n *Node) bool {
	return n.Health.Status == "not_ready" && n.Health.Leader == 0 && n.Health.Role != "none"
}

// checkMembers finds the members that a cluster with a leader lacks.
func (d *diagnosis) checkMembers() {
	if d.leader == 0 {
		return
	}
	for _, n := range d.nodes {
		if d.waitsForLeader(n) && !d.explained[n.Health.NodeID] {
			d.explained[n.Health.NodeID] = true
			d.cutOff(n.name() + " knows of no leader")
		}
	}
	for _, m := range d.members {
		n, name := d.node(m.NodeID), fmt.Sprintf("node %d", m.NodeID)
		missed := !m.Healthy && d.best.Health.NodeID == d.leader // only the leader knows
		switch heading := runbook.For(conditionOf(m.Code, m.Detail)); {
		case d.explained[m.NodeID]:
		case missed && (heading == runbook.FullDisk || heading == runbook.Upgrade || heading == runbook.Refused):
			problem, steps := d.advice(heading, m.NodeID, d.best.URL)
			d.add(Warning, heading, problem, name+": "+m.Detail, steps...)
		case n == nil && d.local.Stopped && d.local.NodeID == m.NodeID && d.isOfCluster():
			d.add(Warning, runbook.MemberDown, name+" on this machine does not run", "no process uses "+d.local.Dir+lastHeard(m),
				Step{"See why it has ended", logCommand}, Step{"Start it", startCommand})
		case n == nil && missed:
			d.add(Warning, runbook.MemberDown, "a member answers neither the leader nor here", name+": "+d.attempt(m).Failure+lastHeard(m),
				Step{"Start it, on its machine", startCommand}, Step{"If it runs or does not start, ask there", "scribe doctor"})
		case n == nil && !d.attempt(m).Barred:
			d.unreachable(name + ": " + d.attempt(m).Failure)
		case missed:
			d.cutOff("the leader does not hear " + name + " at " + m.RaftAddr)
		case m.Lag > farBehind && d.best.Health.NodeID == d.leader:
			d.add(Warning, runbook.NotReady, "a member is far behind", fmt.Sprintf("%s lacks %d log entries", name, m.Lag),
				Step{"See whether LAG shrinks; if not, its disk or its link is too slow", "scribe status --endpoint " + word(d.best.URL)})
		}
	}
}

// lastHeard adds when any member has last heard this one, where that is known.
func lastHeard(m client.Member) string {
	if m.LastHeard.IsZero() {
		return ""
	}
	return fmt.Sprintf("; last heard by a member %s ago", time.Duration(m.SilentSeconds)*time.Second)
}

func (d *diagnosis) cutOff(evidence string) {
	d.add(Warning, runbook.MemberDown, "a node runs, and has no contact with the leader", evidence,
		Step{"On its machine, see what keeps it from the others' raft ports", logCommand})
}

func (d *diagnosis) checkUpgrade() {
	if d.best != nil && d.best.Status.Upgrade != nil && d.best.Status.Upgrade.State == "unconfirmed" {
		d.add(Notice, runbook.Upgrade, "new features wait for the upgrade to be confirmed", "all members run the newer program",
			Step{"Only if no member is to go back to the version before", "scribe upgrade confirm --endpoint " + word(d.best.URL)})
	}
	var newest uint16
	for _, m := range d.members {
		if m.Level != nil {
			newest = max(newest, *m.Level)
		}
	}
	for _, m := range d.members {
		if m.Level != nil && *m.Level < newest {
			problem, steps := d.advice(runbook.Upgrade, m.NodeID, d.best.URL)
			d.add(Notice, runbook.Upgrade, problem, fmt.Sprintf("node %d understands level %d, and others level %d", m.NodeID, *m.Level, newest), steps...)
		}
	}
}
