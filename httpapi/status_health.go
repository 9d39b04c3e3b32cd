package httpapi

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// publicHealthJSON is the part of a node's health that is shown without authentication.
type publicHealthJSON struct {
	Status string `json:"status"` // "ok", "degraded" (serving despite a fault), "not_ready" or "failed"
	NodeID uint64 `json:"node_id"`
	Role   string `json:"role"`
	Leader uint64 `json:"leader"`
	Region string `json:"region,omitempty"`

	LeaderRegion string `json:"leader_region,omitempty"`
	// Staleness is an upper bound on the age of the node's state, if known.
	Staleness *float64 `json:"staleness_seconds,omitempty"`
	// NeededForQuorum is set while stopping this node would stop the ledger because another voter is
	// down or draining.
	NeededForQuorum bool `json:"needed_for_quorum,omitempty"`
	// RaftAddr is set only during discovery, when no ledger exists that could authenticate a peer.
	RaftAddr string `json:"raft_addr,omitempty"`
}

// healthJSON is the response to /health and /readyz.
type healthJSON struct {
	publicHealthJSON
	Term     uint64         `json:"term"`
	TreeSize uint64         `json:"tree_size"`
	Detail   string         `json:"detail,omitempty"`
	Code     condition.Code `json:"code,omitempty"`    // the code of Detail
	Runbook  string         `json:"runbook,omitempty"` // link for Detail; each problem below has its own

	// WritesRejected is set if the node serves reads but rejects writes.
	WritesRejected bool `json:"writes_rejected,omitempty"`

	// Conditions has one entry for each code that applies. Detail repeats the most urgent one.
	Conditions []conditionJSON `json:"conditions,omitempty"`
	// FailingJobs has the message of every problem with the code job_failing.
	FailingJobs []string `json:"failing_jobs,omitempty"`
	// Settings is Options.SharedSettings.
	Settings map[string]string `json:"settings,omitempty"`
	// KeyProbe is set if the node has a key service that may be probed. See probeKeys.
	KeyProbe string `json:"key_probe,omitempty"`

	Tier    *tierHealthJSON   `json:"tier,omitempty"`
	Signing *signingJSON      `json:"signing,omitempty"`
	Clock   *clockJSON        `json:"clock,omitempty"`
	Damaged []corruptCopyJSON `json:"damaged,omitempty"`
	Backup  *backupJSON       `json:"backup,omitempty"`

	Open        string           `json:"open,omitempty"`
	OpenRunbook string           `json:"open_runbook,omitempty"`
	Certificate *certificateJSON `json:"certificate,omitempty"`         // presented to clients
	Cluster     *certificateJSON `json:"cluster_certificate,omitempty"` // presented to other members
}

// conditionJSON describes the first problem with a code.
type conditionJSON struct {
	Code    condition.Code `json:"code"`
	Problem string         `json:"problem"`
	Runbook string         `json:"runbook"`
}

// backupJSON describes the last completed backup.
type backupJSON struct {
	At  string  `json:"completed_at"`
	Age float64 `json:"age_seconds"`
}

// clockJSON is present while the clocks and the ledger's time disagree.
type clockJSON struct {
	Problem     string  `json:"problem"`
	Offset      float64 `json:"offset_seconds"`
	LedgerAhead float64 `json:"ledger_ahead_seconds"`
	Runbook     string  `json:"runbook,omitempty"`
}

// certificateJSON describes one of this node's TLS certificates.
type certificateJSON struct {
	Expires string         `json:"expires"`
	Problem string         `json:"problem,omitempty"`
	Code    condition.Code `json:"code,omitempty"`
	Runbook string         `json:"runbook,omitempty"`
}

// corruptCopyJSON describes a corrupt copy of a segment that is being repaired.
type corruptCopyJSON struct {
	Segment string         `json:"segment"`
	What    string         `json:"what"` // "file", "object", or "upload"
	Problem string         `json:"problem"`
	Code    condition.Code `json:"code,omitempty"`
	Runbook string         `json:"runbook,omitempty"`
	Remedy  string         `json:"remedy,omitempty"` // a shell command
}

// isNeededForQuorum reports whether the healthy voters, including this node, are a bare majority.
// It returns false if all voters are healthy, even if the cluster is too small to lose one.
func isNeededForQuorum(s nodeapi.Status) bool {
	voters, healthy, isAmong := 0, 0, false
	for _, m := range s.Members {
		if m.Voter {
			voters++
		}
		if m.Voter && m.Healthy && !m.Draining {
			healthy++
			isAmong = isAmong || m.NodeID == s.NodeID
		}
	}
	return s.Leader != 0 && isAmong && healthy < voters && healthy == voters/2+1
}

// certificateOf returns nil if TLS is not in use.
func certificateOf(c Certificate) *certificateJSON {
	if c.Expires.IsZero() {
		return nil
	}
	return &certificateJSON{c.Expires.UTC().Format(time.RFC3339), c.Problem, c.Code,
		runbook.Certificate.LinkFor(c.Problem)}
}

// getHealth serves /health. It responds with 503 if the node cannot serve requests. A node that
// serves despite a fault is reported as degraded with status 200.
func (h healthHandler) getHealth(c *call) error {
	// A monitor only observes, so it neither causes requests to the key service nor sees settings.
	isOperator := c.auth.hasPermission(access.Operate)
	var keyProbe string
	if isOperator {
		keyProbe = h.probeKeys(c) // first, so that the conditions include its result
	}
	n := readConditions(h.backend.Status, h.opt)
	s, ports, now := &n.node, n.access, n.clock
	status, body := n.health()
	body.Region = h.opt.Region
	if s.ClusterID != "" {
		c.resp.head.add(identity.ClusterTagHeader, identity.ClusterTag(s.ClusterID))
	}
	for _, m := range s.Members {
		if m.NodeID == s.Leader {
			body.LeaderRegion = m.Region
		}
	}
	if age := h.staleness(); age.Known {
		body.Staleness = new(age.Seconds())
	}
	if status != http.StatusOK {
		c.resp.head.add("Retry-After", "1")
	}
	if !isOperator && !c.auth.hasPermission(access.Observe) {
		return c.resp.encodeJSON(status, body.publicHealthJSON)
	}
	if isOperator {
		body.KeyProbe = keyProbe
		body.Settings = h.opt.SharedSettings
	}
	body.Runbook = runbook.For(body.Code).LinkFor(body.Detail)
	for _, p := range n.problems() {
		if p.Code == condition.JobFailing {
			body.FailingJobs = append(body.FailingJobs, p.Message)
		}
		if !slices.ContainsFunc(body.Conditions, func(c conditionJSON) bool { return c.Code == p.Code }) {
			body.Conditions = append(body.Conditions, conditionJSON{p.Code, p.Message, runbook.For(p.Code).Link()})
		}
	}
	for _, d := range s.Damaged {
		body.Damaged = append(body.Damaged,
			corruptCopyJSON{d.Segment, d.What, d.Problem, d.Code, runbook.ForCopy(d.What, d.Code).Link(), d.Remedy})
	}
	body.Tier, body.Signing = tierHealthOf(n.tier), signingOf(n.signing)
	if problem := now.Warning(); problem != "" {
		body.Clock = &clockJSON{problem, now.Offset().Seconds(), now.LedgerAhead().Seconds(), runbook.WrongClock.Link()}
	}
	if !s.LastBackup.IsZero() {
		body.Backup = &backupJSON{s.LastBackup.Format(time.RFC3339), s.BackupAge.Seconds()}
	}
	body.Open, body.OpenRunbook = ports.Open, runbook.OpenPort.LinkFor(ports.Open)
	body.Certificate, body.Cluster = certificateOf(ports.Client), certificateOf(ports.Cluster)
	return c.resp.encodeJSON(status, body)
}

// getReadiness serves /readyz, which is intended for load balancers.
func (h healthHandler) getReadiness(c *call) error {
	status, body := readConditions(h.backend.Status, h.opt).health()
	all := c.auth.hasPermission(access.Observe)
	switch {
	case h.draining.Load():
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady,
			detail: "this node is shutting down; use another node"}
	case status != http.StatusOK && !all:
		return &problem{status: status, code: codeNotReady,
			detail: "this node cannot serve requests; an operator can see the reason in /health"}
	case status != http.StatusOK:
		return &problem{status: status, code: codeNotReady, detail: body.Detail}
	case !all:
		return c.resp.encodeJSON(status, body.publicHealthJSON)
	}
	return c.resp.encodeJSON(status, body)
}

// getLiveness serves /livez, which is intended for process supervisors. It shows only that the
// process responds. A failed node stays up, because a restart would not fix it and it can still
// report the fault.
func (h healthHandler) getLiveness(c *call) error {
	return c.resp.encodeJSON(http.StatusOK, struct {
		Status string `json:"status"`
	}{"ok"})
}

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
	n := &nodeConditions{b.Status(), b.TierStatus(), b.SigningStatus(), b.Clock(), opt.Access()}
	if opt.FailingJobs != nil {
		n.node.Problems = slices.Concat(n.node.Problems, opt.FailingJobs())
	}
	return n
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
	problems := n.problems()
	first := slices.IndexFunc(problems, func(p condition.Report) bool { return !p.Code.IsInformational() })
	switch {
	case s.Fault != "":
		status, body.Status, first = http.StatusServiceUnavailable, "failed", 0
	case !s.Ready && s.Leader != 0 && s.WarningCode == condition.DiskStalled:
		// The node sends its clients to the other members, and serves again when the disk responds.
		status, body.Status, first = http.StatusServiceUnavailable, "degraded", 0
	case !s.Ready:
		status, body.Status, first = http.StatusServiceUnavailable, "not_ready", 0
	case first >= 0:
		status, body.Status, body.WritesRejected = http.StatusOK, "degraded", s.WritesFault != ""
	default:
		return http.StatusOK, body
	}
	body.Code, body.Detail = problems[first].Code, problems[first].Message
	return status, body
}

// problems returns everything that is wrong with the node. It is the source of the status, of the
// conditions in /health and of the metric scribe_health_condition. The reason why the node does not
// serve comes first, and causes come before their effects.
func (n *nodeConditions) problems() []condition.Report {
	var out []condition.Report
	add := func(code condition.Code, message string) {
		if message != "" {
			out = append(out, condition.Report{Code: cmp.Or(code, condition.Other), Message: message})
		}
	}
	s := &n.node
	add(s.FaultCode, s.Fault)
	if s.Fault == "" && !s.Ready {
		add(s.WarningCode, s.Warning)
		if isMember := s.Term > 0; s.Leader == 0 && (isMember || s.Warning == "") {
			add(condition.NoLeader, "this node knows of no leader")
		} else if s.Warning == "" {
			add(condition.CatchingUp, "this node has not caught up with its leader yet")
		}
	}
	if s.WritesFault != "" {
		add(s.WritesFaultCode, "writes are refused: "+s.WritesFault)
	}
	add(s.WarningCode, s.Warning)
	add(condition.ReadLogUnavailable, n.access.ReadLog)
	add(condition.AuditGap, n.access.Audit)
	add(condition.NotSigned, n.signing.Warning)
	add(condition.ClockSkew, n.clock.Warning())
	add(condition.FewKeyHolders, n.signing.Holders.Problem)
	if n.tier.Code != condition.ArchiveIncomplete { // an effect of lost objects, which s.Problems has too
		add(cmp.Or(n.tier.Code, condition.StoreUnavailable), n.tier.Problem)
	}
	for _, d := range s.Damaged {
		add(cmp.Or(d.Code, condition.Corrupt), d.What+" of segment "+d.Segment+": "+d.Problem)
	}
	add(condition.NotSigned, n.signing.Problem)
	add(n.access.Client.Code, n.access.Client.Problem)
	add(n.access.Cluster.Code, n.access.Cluster.Problem)
	add(condition.KeyStoreAtRisk, s.KeyStoreRisk)
	for _, p := range s.Problems {
		add(p.Code, p.Message)
	}
	return out
}

// staleness returns the age of the node's state, which is unknown while the node is closed.
func (h healthHandler) staleness() clock.Staleness {
	if h.backend.Closed != nil {
		return clock.Staleness{}
	}
	return h.backend.Replica.Staleness()
}
