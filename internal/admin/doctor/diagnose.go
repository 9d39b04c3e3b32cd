package doctor

import (
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/runbook"
)

// Diagnose returns what is wrong, the most urgent first.
func Diagnose(f Facts) Report {
	d := newDiagnosis(f)
	// Causes come before their effects: a check passes over the nodes that an earlier one has explained, and findings of equal
	// urgency stay in this order.
	for _, check := range []func(){
		d.checkClusters, d.checkAddresses, d.checkLocal, d.checkAccess, d.checkSilence, d.checkDetails, d.checkMajority, d.checkRegions,
		d.checkMembers, d.checkSections, d.checkUpgrade,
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

// diagnosis is the facts put together, and what was found so far.
type diagnosis struct {
	asked     []Node
	local     Local
	nodes     []*Node         // that have answered, but for strangers
	strangers []*Node         // of another cluster than best
	best      *Node           // whose view counts: the leader, else the one that is furthest; nil where none gave its status
	members   []client.Member // as best has them
	leader    uint64          // 0 where no node knows of one

	explained map[uint64]bool // the nodes for whose absence a cause was found
	findings  []Finding
}

func newDiagnosis(f Facts) *diagnosis {
	d := &diagnosis{asked: f.Nodes, explained: map[uint64]bool{}, findings: []Finding{}}
	if f.Local != nil {
		d.local = *f.Local
	}
	answered := distinct(f.Nodes)
	for _, n := range answered {
		if n.cluster() != "" && (d.best == nil || knowsBetter(n.Status, d.best.Status)) {
			d.best = n
		}
	}
	for _, n := range answered {
		if n.cluster() != "" && n.cluster() != d.best.cluster() && n.Health.NodeID != 0 {
			d.strangers = append(d.strangers, n)
			continue
		}
		if d.nodes = append(d.nodes, n); n.Health.Status != "failed" && (d.leader == 0 || n == d.best) {
			d.leader = cmp.Or(n.Health.Leader, d.leader)
		}
	}
	slices.SortStableFunc(d.nodes, func(a, b *Node) int { return cmp.Compare(a.Health.NodeID, b.Health.NodeID) })
	if d.best != nil {
		d.members = d.best.Status.Members
	}
	return d
}

// knowsBetter says whether a's view of the cluster counts before b's.
func knowsBetter(a, b *client.Status) bool {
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
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.CommitIndex, b.CommitIndex)) > 0
}

// add records evidence of a problem. All evidence of the same problem makes one finding.
func (d *diagnosis) add(u Urgency, h runbook.Heading, problem, evidence string, steps ...Step) {
	at := slices.IndexFunc(d.findings, func(f Finding) bool { return f.Problem == problem })
	if at < 0 {
		at, d.findings = len(d.findings), append(d.findings, Finding{Heading: h, Runbook: h.Link(), Problem: problem})
	}
	f := &d.findings[at]
	if f.Urgency = max(f.Urgency, u); !slices.Contains(f.Evidence, evidence) {
		f.Evidence = append(f.Evidence, evidence)
	}
	for _, s := range steps {
		if !slices.ContainsFunc(f.Steps, func(other Step) bool { return other.Do == s.Do }) {
			f.Steps = append(f.Steps, s)
		}
	}
}

// found says whether there is a finding under a heading that is at least so urgent.
func (d *diagnosis) found(u Urgency, h runbook.Heading) bool {
	return slices.ContainsFunc(d.findings, func(f Finding) bool { return f.Heading == h && f.Urgency >= u })
}

// outage is the urgency of a node that does not serve.
func (d *diagnosis) outage() Urgency {
	if d.leader == 0 {
		return Critical
	}
	return Warning
}

// node returns the answer of a member; nil for none.
func (d *diagnosis) node(id uint64) *Node {
	if at := slices.IndexFunc(d.nodes, func(n *Node) bool { return n.Health.NodeID == id }); at >= 0 {
		return d.nodes[at]
	}
	return nil
}

// attempt returns what came of asking a member that has not answered.
func (d *diagnosis) attempt(m client.Member) Node {
	for _, n := range d.asked {
		if n.isAt(m.HTTPAddr) {
			n.Failure = n.URL + ": " + cmp.Or(n.Failure, "another node answers there")
			return n
		}
	}
	return Node{Failure: "its HTTP address is not known"}
}

// dir is the data directory of a node as a word of a command; a placeholder for one on another machine.
func (d *diagnosis) dir(id uint64) string {
	if d.local.Dir != "" && d.local.NodeID == id {
		return word(d.local.Dir)
	}
	return "DATA_DIR"
}
