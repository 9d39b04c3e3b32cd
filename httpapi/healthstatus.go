package httpapi

import (
	"cmp"
	"net/http"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// nodeConditions is everything that a node reports about itself. /health, /readyz and
// /cluster/status all derive the node's status from it.
type nodeConditions struct {
	node    nodeapi.Status
	tier    nodeapi.TierStatus
	signing nodeapi.SigningStatus
	clock   clock.Report
	access  Access
}

func readConditions(b StatusReporter, opt *Options) *nodeConditions {
	return &nodeConditions{b.Status(), b.TierStatus(), b.SigningStatus(), b.Clock(), opt.Access()}
}

// health returns the HTTP status and the response body, without its sections. A node that serves
// gets status 200 even if it is degraded, so that load balancers keep it.
func (n *nodeConditions) health() (status int, body healthJSON) {
	s := &n.node
	body = healthJSON{publicHealthJSON: publicHealthJSON{Status: "ok", NodeID: s.NodeID, Role: s.Role,
		Leader: s.Leader, NeededForQuorum: isNeededForQuorum(*s)}, Term: s.Term, TreeSize: s.TreeSize}
	if s.ClusterID == "" && len(s.Members) == 1 {
		body.RaftAddr = s.Members[0].RaftAddr
	}
	switch {
	case s.Fault != "":
		body.set("failed", s.FaultCode, s.Fault)
		return http.StatusServiceUnavailable, body
	case !s.Ready:
		switch {
		case s.Warning != "":
			body.set("not_ready", s.WarningCode, s.Warning)
		case s.Leader == 0:
			body.set("not_ready", condition.NoLeader, "this node knows of no leader")
		default:
			body.set("not_ready", condition.CatchingUp, "this node has not caught up with its leader yet")
		}
		return http.StatusServiceUnavailable, body
	case s.WritesFault != "":
		body.set("degraded", s.WritesFaultCode, "writes are refused: "+s.WritesFault)
		body.WritesRejected = true
	default:
		if p := n.firstFault(); p.Message != "" {
			body.set("degraded", p.Code, p.Message)
		}
	}
	return http.StatusOK, body
}

// firstFault returns the first condition that makes data unreadable or keeps a configured feature
// from working, or the zero Report. Causes come before their effects.
func (n *nodeConditions) firstFault() condition.Report {
	problems := []condition.Report{
		{Code: n.node.WarningCode, Message: n.node.Warning},
		{Code: condition.AuditGap, Message: n.access.Audit},
		{Code: condition.NotSigned, Message: n.signing.Warning},
		{Code: condition.ClockSkew, Message: n.clock.Warning()},
		{Code: condition.FewKeyHolders, Message: n.signing.Holders.Problem},
		{Code: cmp.Or(n.tier.Code, condition.StoreUnavailable), Message: n.tier.Problem},
	}
	for _, d := range n.node.Damaged {
		problems = append(problems, condition.Report{Code: cmp.Or(d.Code, condition.Corrupt),
			Message: d.What + " of segment " + d.Segment + ": " + d.Problem})
	}
	if !n.signing.AwaitsUpgrade {
		problems = append(problems, condition.Report{Code: condition.NotSigned, Message: n.signing.Problem})
	}
	for _, c := range []Certificate{n.access.Client, n.access.Cluster} {
		problems = append(problems, condition.Report{Code: c.Code, Message: c.Problem})
	}
	problems = append(problems, condition.Report{Code: condition.KeyStoreAtRisk, Message: n.node.KeyStoreRisk})
	for _, p := range problems {
		if p.Message != "" && !p.Code.IsInformational() {
			return p
		}
	}
	return condition.Report{}
}
