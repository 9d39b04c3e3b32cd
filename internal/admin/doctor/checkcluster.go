package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// Commands for a node installed from the OS package.
const (
	startCommand = "systemctl start scribe"
	logCommand   = "journalctl -u scribe -n 50"
)

// farBehind is a lag, in log entries, that no healthy member reaches under load.
const farBehind = 100_000

func (d *diagnosis) checkClusters() {
	for _, n := range d.foreign {
		if d.reportFailover(n) {
			continue
		}
		if n.Health.condition() == condition.Rejected {
			d.reportNode(Warning, runbook.Refused, n, n.Health.Detail)
			continue
		}
		hasFailedOver := d.isSuccessor(n)
		for _, n := range []*Node{d.best, n} {
			steps := []Step{{"List the members of cluster " + n.cluster(), "scribe status --endpoint " + humanize.ShellWord(n.URL)}}
			switch {
			case hasFailedOver && n != d.best:
				steps = append(steps, Step{"The ledger has failed over to cluster " + n.cluster() + ": send clients only there, remove no " +
					"member from the old cluster, and repair the link, which fences it", "scribe region --endpoint " + humanize.ShellWord(n.URL)})
			case !hasFailedOver && n == d.best && len(d.regionStatus().List) > 1:
				steps = append(steps, Step{"If a region has failed over, send clients only there, remove no member, and repair " +
					"the link, which fences the old cluster", "scribe region --endpoint " + humanize.ShellWord(n.URL)})
			}
			d.addFinding(Critical, runbook.TwoClusters, "the nodes belong to different clusters", fmt.Sprintf("%s belongs to cluster %s", n.URL, n.cluster()), steps...)
		}
	}
}

// isSuccessor reports whether n is listed as a member of the diagnosed cluster, but has failed over
// to a new cluster without some of the other members.
func (d *diagnosis) isSuccessor(n *Node) bool {
	isOurs := func(a client.AbsentMember) bool {
		return slices.ContainsFunc(d.members, func(m client.Member) bool { return m.NodeID == a.NodeID && m.HTTPAddr == a.HTTPAddr })
	}
	return n.Status != nil && slices.ContainsFunc(n.Status.Absent, isOurs) &&
		slices.ContainsFunc(d.members, func(m client.Member) bool { return m.NodeID == n.Status.NodeID })
}

// checkCopies detects nodes that run as the same member at different raft addresses. A node that
// the cluster rejects is reported with its own message.
func (d *diagnosis) checkCopies() {
	ownAddr := func(n *Node) string {
		if n.Health == nil || n.Status == nil || n.cluster() == "" || n.Status.Status == "failed" {
			return ""
		}
		return n.memberByID(n.Status.NodeID).RaftAddr
	}
	for i := range d.asked {
		for j := range d.asked {
			n, other := &d.asked[i], &d.asked[j]
			addr, otherAddr := ownAddr(n), ownAddr(other)
			if addr == "" || otherAddr == "" || addr == otherAddr || n.cluster() != other.cluster() || n.Status.NodeID != other.Status.NodeID {
				continue
			}
			d.addFinding(Critical, runbook.Copied, "several nodes run as the same member, so their ledgers may diverge",
				fmt.Sprintf("%s is node %d at %s, with %d entries", n.URL, n.Status.NodeID, addr, n.Status.TreeSize),
				Step{"Keep every directory, because each may hold writes that the others lack. Stop the copy, on its machine", "systemctl stop scribe"})
		}
	}
}

// checkAddresses detects a leaderless cluster in which too few voters are at their recorded
// addresses.
func (d *diagnosis) checkAddresses() {
	if d.leader != 0 {
		return
	}
	var evidence, list []string
	for _, m := range d.members {
		now := "HOST:PORT"
		if n := d.nodeByID(m.NodeID); n != nil && n.memberByID(m.NodeID).RaftAddr != "" {
			now = n.memberByID(m.NodeID).RaftAddr
			for _, other := range d.nodes {
				if was := other.memberByID(m.NodeID).RaftAddr; m.Voter && was != "" && was != now {
					evidence = append(evidence, fmt.Sprintf("node %d is at %s, but %s expects it at %s", m.NodeID, now, other.name(), was))
					break
				}
			}
		}
		list = append(list, fmt.Sprintf("%d=%s", m.NodeID, now))
	}
	if 2*len(evidence) < len(d.votingMembers()) {
		evidence = nil
	}
	if d.local.Moved != "" {
		evidence, d.explained[d.local.NodeID] = append(evidence, d.local.Moved), true
	}
	for _, e := range evidence {
		d.addFinding(Critical, runbook.AddressesChanged, "members are not at their recorded addresses", e,
			Step{"Only if a majority has moved permanently: stop all members and run this on each (it " +
				"shows a plan and asks for confirmation)",
				"scribe recover " + d.dirArg(d.local.NodeID) + " --members " + humanize.ShellWord(cmp.Or(strings.Join(list, ","), "ID=HOST:PORT,..."))})
	}
}

func (d *diagnosis) votingMembers() []client.Member {
	return slices.DeleteFunc(slices.Clone(d.members), func(m client.Member) bool { return !m.Voter })
}

// checkAccess reports nodes that this command could not fully query.
func (d *diagnosis) checkAccess() {
	for _, n := range d.nodes {
		if !n.Withheld {
			continue
		}
		urgency := Notice
		if d.best == nil {
			urgency = Warning
		}
		d.addFinding(urgency, runbook.CannotAsk, "only the public health of some members was checked", n.URL+": "+withheldText,
			Step{"Only if you know that this address is your member, name it", "scribe doctor --endpoint " + humanize.ShellWord(n.URL)})
	}
	for _, n := range d.asked {
		// The member may have responded under another name, which is in its certificate.
		if slices.ContainsFunc(d.members, func(m client.Member) bool {
			return n.Health == nil && n.isAt(m.HTTPAddr) && d.nodeByID(m.NodeID) != nil
		}) {
			continue
		}
		switch {
		case n.Barred:
			d.addFinding(Warning, runbook.CannotAsk, "some checks were not possible with this access key and these certificates", n.URL+": "+n.Failure,
				accessSteps(n)...)
		case n.Failure != "" && d.leader != 0 && ((n.Health == nil && d.best == nil) || (n.Health != nil && n.Health.Leader != 0)):
			d.reportUnreachable(n.URL + ": " + n.Failure)
		}
	}
}

// accessSteps returns the remedies for a node that rejected the access key or the TLS handshake.
func accessSteps(n Node) []Step {
	retry := func(flag string) Step {
		return Step{"Run again with the missing credentials", "scribe doctor --endpoint " + humanize.ShellWord(n.URL) + flag}
	}
	if n.Health == nil {
		return []Step{retry(" --ca-file CA_FILE"), otherAddressesStep()}
	}
	return []Step{retry(" --access-key-file KEY_FILE")}
}

func otherAddressesStep() Step {
	return Step{"If members run at other addresses, specify them with their HTTP ports, not their Raft ports", "scribe doctor --endpoint URL,URL"}
}

func (d *diagnosis) reportUnreachable(evidence string) {
	d.addFinding(Warning, runbook.CannotAsk, "a node could not be checked from here", evidence, Step{"Run on its machine", "scribe doctor"})
}

// checkNoResponse handles the case in which no node responded.
func (d *diagnosis) checkNoResponse() {
	if len(d.nodes) > 0 || d.explained[d.local.NodeID] || d.hasFinding(Warning, runbook.CannotAsk) {
		return
	}
	others := otherAddressesStep()
	for _, n := range d.asked {
		switch evidence := n.URL + ": " + n.Failure; {
		case d.local.Empty && d.local.Stopped:
			d.addFinding(Critical, runbook.Restore, "no node responds, and "+d.local.Dir+" holds no ledger", evidence, others,
				Step{"If the ledger should be here, check that its disk is mounted", "df -h " + humanize.ShellWord(d.local.Dir)},
				Step{"Only if all members have lost their data, restore the archive or a backup, by adding this flag to the settings of " +
					"every node (" + totalLossPage + ")", "scribe-node --restore-from STORE"},
				Step{"If this node is new, start it", startCommand})
		case d.local.Stopped:
			d.addFinding(Critical, runbook.MemberDown, fmt.Sprintf("node %d on this machine is not running, and no other node responds", d.local.NodeID), evidence,
				Step{"Check why it stopped", logCommand}, Step{"Start it", startCommand}, others)
		default:
			d.addFinding(Critical, runbook.CannotAsk, "no node responds", evidence, others, Step{"On a member's machine, read its log", logCommand})
		}
	}
}

// waitsForLeader reports whether a node is a member that would serve if it had a leader.
func (d *diagnosis) waitsForLeader(n *Node) bool {
	return n.Health.Status == "not_ready" && n.Health.Leader == 0 && n.Health.Role != "none"
}

// checkMembers reports missing members of a cluster that has a leader.
func (d *diagnosis) checkMembers() {
	if d.leader == 0 {
		return
	}
	for _, n := range d.nodes {
		if d.waitsForLeader(n) && !d.explained[n.Health.NodeID] {
			d.explained[n.Health.NodeID] = true
			d.reportPartitioned(n.name() + " knows of no leader")
		}
	}
	for _, m := range d.members {
		n, name := d.nodeByID(m.NodeID), fmt.Sprintf("node %d", m.NodeID)
		missed := !m.Healthy && d.best.Health.NodeID == d.leader // only the leader knows
		switch heading := runbook.For(condition.Code(m.Code)); {
		case d.explained[m.NodeID]:
		case missed && slices.Contains([]runbook.Heading{runbook.FullDisk, runbook.StalledDisk, runbook.Upgrade, runbook.Refused}, heading):
			problem, steps := d.adviceFor(heading, m.NodeID, d.best.URL)
			d.addFinding(Warning, heading, problem, name+": "+m.Detail, steps...)
		case n == nil && d.local.Stopped && d.local.NodeID == m.NodeID && d.isLocalInCluster():
			d.addFinding(Warning, runbook.MemberDown, name+" on this machine is not running", "no process uses "+d.local.Dir+lastContactSuffix(m),
				Step{"Check why it stopped", logCommand}, Step{"Start it", startCommand})
		case n == nil && missed:
			problem := "a member responds neither to the leader nor to this command"
			if d.isInMember {
				problem = "a member is down or cut off"
			}
			d.addFinding(Warning, runbook.MemberDown, problem, name+": "+d.failedAttempt(m).Failure+lastContactSuffix(m),
				Step{"Start it, on its machine", startCommand}, Step{"If it is running or does not start, run on its machine", "scribe doctor"})
		case n == nil && !d.failedAttempt(m).Barred:
			d.reportUnreachable(name + ": " + d.failedAttempt(m).Failure)
		case missed:
			d.reportPartitioned("the leader has no contact with " + name + " at " + m.RaftAddr)
		case m.Lag > farBehind && d.best.Health.NodeID == d.leader:
			d.addFinding(Warning, runbook.NotReady, "a member is far behind", fmt.Sprintf("%s lacks %d log entries", name, m.Lag),
				Step{"Check whether LAG shrinks; if not, its disk or link is too slow", "scribe status --endpoint " + humanize.ShellWord(d.best.URL)})
		}
	}
}

// lastContactSuffix describes the last contact with a member, if known.
func lastContactSuffix(m client.Member) string {
	if m.LastHeard.IsZero() {
		return ""
	}
	return fmt.Sprintf("; last contact with a member %s ago", time.Duration(m.SilentSeconds)*time.Second)
}

func (d *diagnosis) reportPartitioned(evidence string) {
	d.addFinding(Warning, runbook.MemberDown, "a node is running, but has no contact with the leader", evidence,
		Step{"On its machine, check why it cannot reach the other raft ports", logCommand})
}

// upgradeAdvice is adviceFor for members with different releases. at is the flag that names the endpoint.
func (d *diagnosis) upgradeAdvice(at string) (problem string, _ []Step) {
	const belowFloor = "the cluster is below the feature level that this release needs"
	switch {
	case d.best == nil || d.best.Status.Level >= identity.Floor:
		return "a member runs an older version", []Step{{"Install the newer version on that node, and restart it", "systemctl restart scribe"}}
	case d.best.Status.Upgrade != nil && d.best.Status.Upgrade.State == "unconfirmed":
		return belowFloor, []Step{{"Take a backup, which will be the only way back, and confirm the upgrade", "scribe upgrade confirm" + at}}
	}
	return belowFloor, []Step{{"Do not continue node by node. Take a backup, which will be the only way back. Then " +
		identity.FloorRemedies + ". Check with", "scribe upgrade" + at}}
}

func (d *diagnosis) checkUpgrade() {
	if d.best != nil && d.best.Status.Upgrade != nil && d.best.Status.Upgrade.State == "unconfirmed" {
		d.addFinding(Notice, runbook.Upgrade, "new features are waiting for the upgrade to be confirmed", "all members run the newer version",
			Step{"Only if no member will be downgraded", "scribe upgrade confirm --endpoint " + humanize.ShellWord(d.best.URL)})
	}
	var newest uint16
	for _, m := range d.members {
		if m.Level != nil {
			newest = max(newest, *m.Level)
		}
	}
	for _, m := range d.members {
		if m.Level != nil && *m.Level < newest {
			problem, steps := d.adviceFor(runbook.Upgrade, m.NodeID, d.best.URL)
			d.addFinding(Notice, runbook.Upgrade, problem, fmt.Sprintf("node %d supports feature level %d, but other members support level %d", m.NodeID, *m.Level, newest), steps...)
		}
	}
}
