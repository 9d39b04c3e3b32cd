package doctor

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/runbook"
)

// checkLocal reports what is wrong on this machine. For a node that is down, that takes the place of the finding that it is.
func (d *diagnosis) checkLocal() {
	l := d.local
	cause := func(h runbook.Heading, problem, evidence string, steps ...Step) {
		urgency := Warning
		if evidence == "" {
			return
		}
		if l.Stopped || l.Dir == "" && len(d.nodes) == 0 {
			urgency, d.explained[l.NodeID] = d.outage(), d.best == nil || d.isOfCluster()
		}
		d.add(urgency, h, problem, evidence, steps...)
	}
	check := Step{"Correct it, and check", "scribe-node --check-config"}
	if l.ConfigFile != "" {
		check.Command += " --config " + word(l.ConfigFile)
	}
	wrong := append([]string{l.ConfigError, l.Mismatch}, l.BadCertificates...)
	if d.leader != 0 {
		wrong = append(wrong, l.Moved)
	}
	for _, evidence := range wrong {
		cause(runbook.DoesNotStart, "a node does not start with the configuration on this machine", evidence, check)
	}
	cause(runbook.DoesNotStart, "files in "+l.Dir+" do not belong to user "+l.Owner, l.Foreign,
		Step{"If the node runs as that user, give them back", "chown -R " + word(l.Owner) + " " + word(l.Dir+"/")})
	for _, evidence := range l.Damage {
		cause(runbook.DamagedDisk, "the data in "+l.Dir+" is damaged", evidence, d.damageSteps()...)
	}
	if n := d.node(l.NodeID); n == nil || n.Status == nil { // else the node tells these itself
		if problem, steps := d.advice(runbook.FullDisk, l.NodeID, ""); l.FreeBytes < l.ReserveBytes {
			d.add(d.outage(), runbook.FullDisk, problem, fmt.Sprintf("%s: %d MiB are free", l.Dir, l.FreeBytes>>20), steps...)
		}
		for _, evidence := range l.ExpiringCertificates {
			problem, steps := d.advice(runbook.Certificate, l.NodeID, "")
			d.add(Warning, runbook.Certificate, problem, evidence, steps...)
		}
	}
	if l.Unreadable != "" {
		d.add(Notice, runbook.CannotAsk, "this user may not read the node's files", l.Unreadable, Step{"Ask as one who may", "sudo scribe doctor"})
	} else if l.Unchecked {
		d.add(Notice, runbook.DamagedDisk, "the data directory was not searched for damage to its end", l.Dir,
			Step{"If the node does not start, check all of it", "scribe fsck " + word(l.Dir)})
	}
	fenced := slices.ContainsFunc(d.strangers, func(n *Node) bool { return isFenced(n) && n.cluster() == l.ClusterID })
	if d.best != nil && l.ClusterID != "" && !d.isOfCluster() && !fenced {
		d.add(Warning, runbook.TwoClusters, "the data directory is of another cluster than the nodes that answer",
			fmt.Sprintf("%s is of cluster %s, and %s of %s", l.Dir, l.ClusterID, d.best.URL, d.best.cluster()),
			Step{"See what it holds", "scribe inspect " + word(l.Dir)})
	}
}

// isOfCluster says that the local directory is known to be of the cluster that has answered.
func (d *diagnosis) isOfCluster() bool { return d.best != nil && d.best.cluster() == d.local.ClusterID }

// damageSteps offer to replace the member only while its own cluster has a leader without it.
func (d *diagnosis) damageSteps() []Step {
	l := d.local
	steps := []Step{{"See what is lost, and what mends it", "scribe fsck " + word(l.Dir)},
		{"Start the node: it replaces segments of which there is another copy, and cuts nothing away", startCommand}}
	if d.leader != 0 && d.leader != l.NodeID && d.isOfCluster() && d.node(l.NodeID) == nil {
		steps = append(steps, Step{"Only if it refuses to start: remove the member, move its directory aside, and start it with --join",
			fmt.Sprintf("scribe leave %d --endpoint %s", l.NodeID, word(d.best.URL))})
	}
	return steps
}
