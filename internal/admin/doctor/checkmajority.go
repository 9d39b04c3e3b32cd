package doctor

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// checkMajority reports a cluster without a leader as one finding. The finding lists the nodes that
// are waiting for a leader and the voters that are missing.
func (d *diagnosis) checkMajority() {
	if d.leader != 0 || d.hasFinding(Critical, runbook.AddressesChanged) || !slices.ContainsFunc(d.nodes, d.waitsForLeader) {
		return
	}
	var evidence []string
	voters, missing, mayLive := d.votingMembers(), map[uint64]bool{}, false
	for _, m := range voters {
		if n := d.nodeByID(m.NodeID); n == nil {
			mayLive, missing[m.NodeID] = mayLive || m.Liveness == "alive" || d.failedAttempt(m).Barred, true
			evidence = append(evidence, fmt.Sprintf("node %d: %s", m.NodeID, d.failedAttempt(m).Failure+lastContactSuffix(m)))
		} else if !d.waitsForLeader(n) {
			missing[m.NodeID], evidence = true, append(evidence, n.name()+" responds, but is not participating")
		}
	}
	problem := describeLostMajority(voters, missing)
	steps := []Step{{"Start the members that are down, each on its machine", startCommand}, {"If one is running or does not start, run on its machine", "scribe doctor"}}
	switch {
	case len(voters) == 0:
		problem = "no responding node knows of a leader"
		for _, n := range d.asked {
			if n.Health == nil {
				evidence = append(evidence, n.URL+": "+n.Failure)
			}
		}
	case slices.ContainsFunc(d.nodes, func(n *Node) bool { return isFenced(n) && n.cluster() == d.best.cluster() }),
		slices.ContainsFunc(d.foreign, d.isSuccessor):
		// A recovery or another failover would fork the ledger.
		problem = "there is no leader, because the ledger has failed over to another cluster"
		if slices.ContainsFunc(d.nodes, func(n *Node) bool { return n.Health.condition() == condition.FencedByRecovery }) {
			problem = "there is no leader, because the ledger was recovered as another cluster"
		}
		steps = []Step{{"Keep the data of these nodes, and check the cluster that has taken over", "scribe doctor --endpoint SURVIVOR"}}
	case problem == "" && d.hasFinding(Critical, runbook.Certificate):
		return
	case problem == "":
		problem = "there is no leader, although a majority of the voters is running"
		steps = []Step{{"An election takes a few seconds, so run again", "scribe doctor"}, {"If it persists, check why they cannot reach each other's raft ports", logCommand}}
	case mayLive:
	case d.failoverEndpoint(missing) != "":
		steps = append(steps, Step{"Only if the missing voters are lost: read docs/operations/regions.md and fail over to a replica " +
			"(it shows a plan and asks for confirmation)", "scribe region failover --endpoint " + d.failoverEndpoint(missing)})
	case d.lostRegion() != "":
		steps = append(steps, Step{"Only if region " + d.lostRegion() + " is lost: read docs/operations/regions.md and fail over (it shows a plan and asks for confirmation)",
			"scribe region failover --endpoint " + humanize.ShellWord(d.best.URL)})
	default:
		steps = append(steps, Step{"Only if their data is permanently lost: read the runbook, stop the survivors, and " +
			"compare their recovery plans, starting with " + d.best.name() + ", which appears to have the most entries",
			"scribe recover " + d.dirArg(d.best.Health.NodeID)})
	}
	for _, n := range d.nodes {
		if d.waitsForLeader(n) {
			evidence = append(evidence, n.name()+" knows of no leader")
		}
	}
	for _, e := range evidence {
		d.addFinding(Critical, runbook.MajorityLost, problem, e, steps...)
	}
}

// failoverEndpoint returns the --endpoint argument for a failover to a replica, or "" if every
// replica is in a region with missing voters, or there are no replicas. While a replica exists,
// even one that does not respond, a failover is safer than a recovery, which could lose entries that
// the replica has.
func (d *diagnosis) failoverEndpoint(missing map[uint64]bool) (endpoint string) {
	for _, m := range d.members {
		isMissingThere := func(v client.Member) bool { return missing[v.NodeID] && v.Region == m.Region }
		if m.Voter || m.Region == "" || slices.ContainsFunc(d.members, isMissingThere) {
			continue
		}
		if n := d.nodeByID(m.NodeID); n != nil && d.waitsForLeader(n) {
			return humanize.ShellWord(n.URL)
		}
		endpoint = "REPLICA"
	}
	return endpoint
}

// describeLostMajority explains why the voters that are not missing cannot elect a leader, or
// returns "" if they can. During a change of voters, an election needs a majority of the voters both
// before and after the change.
func describeLostMajority(voters []client.Member, missing map[uint64]bool) string {
	isJoint := slices.ContainsFunc(voters, func(m client.Member) bool { return m.Joint != "" })
	for _, set := range []struct{ excludes, when string }{{"incoming", "before"}, {"outgoing", "after"}} {
		size, up := 0, 0
		for _, m := range voters {
			if m.Joint == set.excludes {
				continue
			}
			size++
			if !missing[m.NodeID] {
				up++
			}
		}
		switch needed := size/2 + 1; {
		case up >= needed:
		case isJoint:
			return fmt.Sprintf("there is no leader: a change of voters is unfinished, and of the %d voters %s it, %d are needed and %s available",
				size, set.when, needed, humanize.Count(up, "is", "are"))
		default:
			return fmt.Sprintf("there is no leader: of %d voters, %d are needed and %s available", size, needed, humanize.Count(up, "is", "are"))
		}
	}
	return ""
}
