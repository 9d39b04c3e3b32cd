package doctor

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// checkLocal reports problems on this machine. If the local node is stopped, these problems replace
// the finding that the node is down.
func (d *diagnosis) checkLocal() {
	l := d.local
	if d.checkRemoved() {
		return // the directory's other problems no longer matter
	}
	cause := func(h runbook.Heading, problem, evidence string, steps ...Step) {
		urgency := Warning
		if evidence == "" {
			return
		}
		if l.Stopped || (l.Dir == "" && len(d.nodes) == 0) {
			urgency, d.explained[l.NodeID] = d.outageUrgency(), d.best == nil || d.isLocalInCluster()
		}
		d.addFinding(urgency, h, problem, evidence, steps...)
	}
	check := Step{"Correct it, then check", "scribe-node --check-config"}
	if l.ConfigFile != "" {
		check.Command += " --config " + humanize.ShellWord(l.ConfigFile)
	}
	wrong := append([]string{l.ConfigError, l.Mismatch}, l.BadCertificates...)
	if d.leader != 0 {
		wrong = append(wrong, l.Moved)
	}
	for _, evidence := range wrong {
		cause(runbook.DoesNotStart, "a node cannot start with the configuration on this machine", evidence, check)
	}
	cause(runbook.DoesNotStart, "files in "+l.Dir+" do not belong to user "+l.Owner, l.Foreign,
		Step{"If the node runs as that user, restore their ownership", "chown -R " + humanize.ShellWord(l.Owner) + " " + humanize.ShellWord(l.Dir+"/")})
	cause(runbook.Copied, l.Dir+" is a copy of another node's data directory", l.Copy,
		Step{"For a separate ledger, back up the original", "scribe backup BACKUP"},
		Step{"Restore the backup into a new directory, and start that with its own cluster.name and store", "scribe restore BACKUP NEW_DIR"})
	for _, evidence := range l.Damage {
		cause(runbook.DamagedDisk, "the data in "+l.Dir+" is corrupt", evidence, d.corruptionSteps()...)
	}
	if n := d.nodeByID(l.NodeID); n == nil || n.Status == nil { // otherwise the node reports these itself
		if problem, steps := d.adviceFor(runbook.FullDisk, l.NodeID, ""); l.FreeBytes < l.ReserveBytes {
			d.addFinding(d.outageUrgency(), runbook.FullDisk, problem, fmt.Sprintf("%s: %d MiB are free", l.Dir, l.FreeBytes>>20), steps...)
		}
		for _, evidence := range l.ExpiringCertificates {
			problem, steps := d.adviceFor(runbook.Certificate, l.NodeID, "")
			d.addFinding(Warning, runbook.Certificate, problem, evidence, steps...)
		}
	}
	if l.Unreadable != "" {
		d.addFinding(Notice, runbook.CannotAsk, "this user may not read the node's files", l.Unreadable, Step{"Run as a user who can", "sudo scribe doctor"})
	} else if l.Unchecked {
		d.addFinding(Notice, runbook.DamagedDisk, "the data directory was not fully checked for corruption", l.Dir,
			Step{"If the node does not start, check all of it", "scribe fsck " + humanize.ShellWord(l.Dir)})
	}
	fenced := slices.ContainsFunc(d.foreign, func(n *Node) bool { return isFenced(n) && n.cluster() == l.ClusterID })
	if d.best != nil && l.ClusterID != "" && !d.isLocalInCluster() && !fenced {
		d.addFinding(Warning, runbook.TwoClusters, "the data directory belongs to a different cluster than the responding nodes",
			fmt.Sprintf("%s belongs to cluster %s, but %s belongs to %s", l.Dir, l.ClusterID, d.best.URL, d.best.cluster()),
			Step{"See what it holds", "scribe inspect " + humanize.ShellWord(l.Dir)})
	}
}

// checkRemoved reports a data directory that is no longer a member's, and whether it is one. A node
// that responds reports its removal itself.
func (d *diagnosis) checkRemoved() bool {
	l := d.local
	if d.leader == 0 || !d.isLocalInCluster() {
		return false
	}
	isListed := slices.ContainsFunc(d.members, func(m client.Member) bool { return m.NodeID == l.NodeID })
	var evidence string
	switch n := d.nodeByID(l.NodeID); {
	case !isListed && n == nil:
		evidence = fmt.Sprintf("%s holds node %d, which %s does not list as a member", l.Dir, l.NodeID, d.best.URL)
	case isListed && n != nil && l.Stopped && l.Copy == "":
		evidence = fmt.Sprintf("no process uses %s, and node %d runs at %s with another directory", l.Dir, l.NodeID, n.URL)
	default:
		return false
	}
	d.addFinding(Warning, runbook.Refused, "the node in "+l.Dir+" was removed from the cluster, and cannot rejoin with this directory", evidence,
		Step{"Only if this machine is to join again: stop its node, and move the directory aside", "mv " + humanize.ShellWord(l.Dir) + " " + humanize.ShellWord(l.Dir+".removed")},
		Step{"Then start the node with an empty directory, and with --join unless it uses discovery", startCommand})
	return true
}

// isLocalInCluster reports whether the local directory belongs to the cluster that responded.
func (d *diagnosis) isLocalInCluster() bool {
	return d.best != nil && d.best.cluster() == d.local.ClusterID
}

// corruptionSteps returns the remedies for a corrupt data directory. It suggests replacing the
// member only if the rest of the cluster has a leader.
func (d *diagnosis) corruptionSteps() []Step {
	l := d.local
	steps := []Step{{"See what is lost and how to repair it", "scribe fsck " + humanize.ShellWord(l.Dir)},
		{"Start the node: it replaces segments that have another copy, and truncates nothing", startCommand}}
	if d.leader != 0 && d.leader != l.NodeID && d.isLocalInCluster() && d.nodeByID(l.NodeID) == nil {
		steps = append(steps, Step{"Only if it refuses to start: remove the member, move its directory aside, and start it with --join",
			fmt.Sprintf("scribe leave %d --endpoint %s", l.NodeID, humanize.ShellWord(d.best.URL))})
	}
	return steps
}
