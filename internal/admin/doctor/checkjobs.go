package doctor

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// checkJobs reports the background jobs that keep failing, and the conditions of serving nodes that
// have no section in /health and that a more urgent condition may hide.
func (d *diagnosis) checkJobs() {
	for _, n := range d.nodes {
		h := n.Health
		if h.Status != "ok" && h.Status != "degraded" {
			continue // Its jobs fail for the reason that is already reported.
		}
		for _, problem := range h.FailingJobs {
			d.reportNode(Notice, runbook.JobFailing, n, problem)
		}
		for _, c := range h.Conditions {
			isOfLaterVersion := !slices.Contains(condition.All, c.Code)
			switch {
			case d.hasEvidence(n, c.Problem):
			case c.Code == condition.ArchiveUnreadable, c.Code == condition.IndexStalled:
				d.reportNode(Warning, runbook.For(c.Code), n, c.Problem)
			case isOfLaterVersion:
				d.addFinding(Notice, runbook.Other, "a node reports a condition that this version of scribe does not know",
					n.name()+": "+c.Problem, Step{"Read its log, on its machine", logCommand})
			}
		}
	}
}

// hasEvidence reports whether a finding already quotes a node's message.
func (d *diagnosis) hasEvidence(n *Node, message string) bool {
	quotes := func(evidence string) bool {
		return strings.HasPrefix(evidence, n.name()+": ") && strings.HasSuffix(evidence, message)
	}
	return slices.ContainsFunc(d.findings, func(f Finding) bool { return slices.ContainsFunc(f.Evidence, quotes) })
}

// reportHidden reports a segment that a delete marker hides. remedy is the node's command for that marker.
func (d *diagnosis) reportHidden(n *Node, segment, remedy string) {
	d.addFinding(Warning, runbook.SegmentHidden, "a delete marker hides a segment that the bucket still stores",
		n.name()+": the object of segment "+segment+" is hidden",
		Step{"Remove the lifecycle rule or the script that deletes objects, and then only the marker of segment " + segment +
			". Never remove a marker in the key store", remedy})
}
