package doctor

import (
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// Diagnose returns the findings, most urgent first.
func Diagnose(f Facts) Report {
	d := newDiagnosis(f)
	// Causes come before effects: a check skips nodes that an earlier check has explained, and
	// findings of equal urgency keep this order.
	for _, check := range []func(){
		d.checkClusters, d.checkCopies, d.checkAddresses, d.checkLocal, d.checkAccess, d.checkNoResponse, d.checkDetails, d.checkMajority,
		d.checkRegions, d.checkAbsent, d.checkMembers, d.checkSections, d.checkJobs, d.checkSettings,
		d.checkKeyProbes, d.checkSteps, d.checkExpiry, d.checkBooks, d.checkUpgrade,
	} {
		check()
	}
	slices.SortStableFunc(d.findings, func(a, b Finding) int { return cmp.Compare(b.Urgency, a.Urgency) })
	r := Report{Members: len(d.members), Answered: len(d.nodes), Leader: d.leader, DataDir: d.local.Dir, Findings: d.findings}
	if len(r.Findings) > 0 {
		r.Status = r.Findings[0].Urgency
	}
	return r
}

// diagnosis holds the combined facts and the findings so far.
type diagnosis struct {
	asked   []Node
	local   Local
	nodes   []*Node         // responding nodes, except foreign ones
	foreign []*Node         // nodes of a different cluster than best
	best    *Node           // the authoritative view: the leader's, or the most advanced; nil if none
	members []client.Member // according to best
	leader  uint64          // 0 if no node knows of one

	isInMember bool // see Facts.IsInMember

	explained map[uint64]bool // nodes whose absence has a known cause
	findings  []Finding
}

func newDiagnosis(f Facts) *diagnosis {
	d := &diagnosis{asked: f.Nodes, isInMember: f.IsInMember, explained: map[uint64]bool{}, findings: []Finding{}}
	if f.Local != nil {
		d.local = *f.Local
	}
	answered := distinctNodes(f.Nodes)
	for _, n := range answered {
		if n.cluster() != "" && (d.best == nil || hasBetterView(n.Status, d.best.Status)) {
			d.best = n
		}
	}
	for _, n := range answered {
		if n.cluster() != "" && n.cluster() != d.best.cluster() && n.Health.NodeID != 0 {
			d.foreign = append(d.foreign, n)
			continue
		}
		d.nodes = append(d.nodes, n)
		if n.Health.Status != "failed" && (d.leader == 0 || n == d.best) {
			d.leader = cmp.Or(n.Health.Leader, d.leader)
		}
	}
	slices.SortStableFunc(d.nodes, func(a, b *Node) int { return cmp.Compare(a.Health.NodeID, b.Health.NodeID) })
	if d.best != nil {
		d.members = d.best.Status.Members
	}
	return d
}

// hasBetterView reports whether a's view of the cluster takes precedence over b's.
func hasBetterView(a, b *client.Status) bool {
	rank := func(s *client.Status) int {
		switch {
		case s.Status == "failed" || len(s.Members) == 0:
			return 0
		case s.Leader == 0:
			return 1
		case s.Leader != s.NodeID || a.ClusterID != b.ClusterID:
			return 2
		}
		return 3
	}
	if rank(a) != rank(b) || a.ClusterID != b.ClusterID {
		return rank(a) > rank(b)
	}
	// The longer log may hold acknowledged writes, and a configuration that is not committed yet.
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.LastIndex, b.LastIndex), cmp.Compare(a.CommitIndex, b.CommitIndex)) > 0
}

// addFinding records evidence of a problem. All evidence for the same problem forms one finding.
func (d *diagnosis) addFinding(u Urgency, h runbook.Heading, problem, evidence string, steps ...Step) {
	at := slices.IndexFunc(d.findings, func(f Finding) bool { return f.Problem == problem })
	if at < 0 {
		at, d.findings = len(d.findings), append(d.findings, Finding{Heading: h, Runbook: h.Link(), Problem: problem, Steps: []Step{}})
	}
	f := &d.findings[at]
	f.Urgency = max(f.Urgency, u)
	if !slices.Contains(f.Evidence, evidence) {
		f.Evidence = append(f.Evidence, evidence)
	}
	for _, s := range steps {
		if !slices.ContainsFunc(f.Steps, func(other Step) bool { return other.Do == s.Do }) {
			f.Steps = append(f.Steps, s)
		}
	}
}

// hasFinding reports whether there is a finding under h with at least urgency u.
func (d *diagnosis) hasFinding(u Urgency, h runbook.Heading) bool {
	return slices.ContainsFunc(d.findings, func(f Finding) bool { return f.Heading == h && f.Urgency >= u })
}

// outageUrgency returns the urgency of a node that is not serving.
func (d *diagnosis) outageUrgency() Urgency {
	if d.leader == 0 {
		return Critical
	}
	return Warning
}

// nodeByID returns a member's response, or nil.
func (d *diagnosis) nodeByID(id uint64) *Node {
	if at := slices.IndexFunc(d.nodes, func(n *Node) bool { return n.Health.NodeID == id }); at >= 0 {
		return d.nodes[at]
	}
	return nil
}

// failedAttempt returns the result of querying a member that did not respond.
func (d *diagnosis) failedAttempt(m client.Member) Node {
	for _, n := range d.asked {
		if n.isAt(m.HTTPAddr) {
			n.Failure = n.URL + ": " + cmp.Or(n.Failure, "another node responds there")
			return n
		}
	}
	return Node{Failure: "the member's HTTP address is not known"}
}

// dirArg returns a node's data directory as a shell argument, or a placeholder for a remote node.
func (d *diagnosis) dirArg(id uint64) string {
	if d.local.Dir != "" && d.local.NodeID == id {
		return humanize.ShellWord(d.local.Dir)
	}
	return "DATA_DIR"
}
