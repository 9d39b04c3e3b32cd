package httpapi

import (
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/runbook"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// vitalsJSON is what everybody may know of a node, also where the ledger is protected.
type vitalsJSON struct {
	Status string `json:"status"` // "ok", "degraded" (it serves, and something fails), "not_ready" or "failed"
	NodeID uint64 `json:"node_id"`
	Role   string `json:"role"`
	Leader uint64 `json:"leader"`
	Region string `json:"region,omitempty"`

	LeaderRegion string `json:"leader_region,omitempty"`
	// Staleness is how old the state is at most, where that is known.
	Staleness *float64 `json:"staleness_seconds,omitempty"`
}

// healthJSON is the answer of /health and /readyz.
type healthJSON struct {
	vitalsJSON
	Term     uint64 `json:"term"`
	TreeSize uint64 `json:"tree_size"`
	Detail   string `json:"detail,omitempty"`
	Runbook  string `json:"runbook,omitempty"` // the heading for Detail; each problem below has its own

	Tier    *tierHealthJSON `json:"tier,omitempty"`
	Signing *signingJSON    `json:"signing,omitempty"`
	Clock   *clockJSON      `json:"clock,omitempty"`
	Damaged []damageJSON    `json:"damaged,omitempty"`

	Open        string           `json:"open,omitempty"`
	OpenRunbook string           `json:"open_runbook,omitempty"`
	Certificate *certificateJSON `json:"certificate,omitempty"`         // that clients are shown
	Cluster     *certificateJSON `json:"cluster_certificate,omitempty"` // that other members are shown
}

// clockJSON is there while clocks and the ledger's time disagree.
type clockJSON struct {
	Problem     string  `json:"problem"`
	Offset      float64 `json:"offset_seconds"`
	LedgerAhead float64 `json:"ledger_ahead_seconds"`
	Runbook     string  `json:"runbook,omitempty"`
}

// certificateJSON is a certificate of this node.
type certificateJSON struct {
	Expires string `json:"expires"`
	Problem string `json:"problem,omitempty"`
	Runbook string `json:"runbook,omitempty"`
}

// damageJSON is a copy of a segment that is bad, and is being mended.
type damageJSON struct {
	Segment string `json:"segment"`
	What    string `json:"what"` // "file", "object", or "upload"
	Problem string `json:"problem"`
	Runbook string `json:"runbook,omitempty"`
}

// healthOf is what a node's status comes to.
func healthOf(s nodeapi.Status) (status int, body healthJSON) {
	body = healthJSON{vitalsJSON: vitalsJSON{Status: "ok", NodeID: s.NodeID, Role: s.Role, Leader: s.Leader}, Term: s.Term, TreeSize: s.TreeSize}
	switch {
	case s.Fault != "":
		body.Status, body.Detail = "failed", s.Fault
		return http.StatusServiceUnavailable, body
	case !s.Ready:
		body.Status, body.Detail = "not_ready", "this node has a leader and has not caught up with it yet"
		switch {
		case s.Warning != "":
			body.Detail = s.Warning
		case s.Leader == 0:
			body.Detail = "this node knows of no leader"
		}
		return http.StatusServiceUnavailable, body
	case s.WritesFault != "":
		body.Status, body.Detail = "degraded", "writes are refused: "+s.WritesFault
	case s.Warning != "":
		body.Status, body.Detail = "degraded", s.Warning
	}
	return http.StatusOK, body
}

// certificateOf is nil where there is no TLS.
func certificateOf(c Certificate) *certificateJSON {
	if c.Expires.IsZero() {
		return nil
	}
	return &certificateJSON{c.Expires.UTC().Format(time.RFC3339), c.Problem, runbook.Certificate.LinkFor(c.Problem)}
}

// health answers /health: 503 when this node cannot serve. One that serves reads alone, or will soon,
// is degraded, and 200.
func (h healthHandler) getHealth(c *call) error {
	s := h.backend.Status()
	status, body := healthOf(s)
	body.Region = h.opt.Region
	for _, m := range s.Members {
		if m.NodeID == s.Leader {
			body.LeaderRegion = m.Region
		}
	}
	if age := c.read.staleness(); age.Known {
		body.Staleness = new(age.Seconds())
	}
	access, signing := h.opt.Access(), h.backend.SigningStatus()
	now := h.backend.Clock()
	for _, problem := range []string{access.Audit, signing.Warning, now.Warning()} {
		if problem != "" && body.Status == "ok" {
			body.Status, body.Detail = "degraded", problem
		}
	}
	if status != http.StatusOK {
		c.resp.head.add("Retry-After", "1")
	}
	if !c.auth.isOperator() {
		return c.resp.encodeJSON(status, body.vitalsJSON)
	}
	body.Runbook = runbook.OfDetail(body.Detail).LinkFor(body.Detail)
	for _, d := range s.Damaged {
		body.Damaged = append(body.Damaged, damageJSON{d.Segment, d.What, d.Problem, runbook.OfDamage(d.What, d.Problem).Link()})
	}
	body.Tier, body.Signing = tierHealthOf(h.backend.TierStatus()), signingOf(signing)
	if problem := now.Warning(); problem != "" {
		body.Clock = &clockJSON{problem, now.Offset().Seconds(), now.LedgerAhead().Seconds(), runbook.WrongClock.Link()}
	}
	body.Open, body.OpenRunbook = access.Open, runbook.OpenPort.LinkFor(access.Open)
	body.Certificate, body.Cluster = certificateOf(access.Client), certificateOf(access.Cluster)
	return c.resp.encodeJSON(status, body)
}

// readyz answers /readyz, for those that route requests.
func (h healthHandler) getReadiness(c *call) error {
	status, body := healthOf(h.backend.Status())
	all := c.auth.isOperator()
	switch {
	case h.draining.Load():
		return &problem{status: http.StatusServiceUnavailable, code: codeNotReady, detail: "this node was told to stop; ask another one"}
	case status != http.StatusOK && !all:
		return &problem{status: status, code: codeNotReady, detail: "this node cannot serve now; /health tells an operator why"}
	case status != http.StatusOK:
		return &problem{status: status, code: codeNotReady, detail: body.Detail}
	case !all:
		return c.resp.encodeJSON(status, body.vitalsJSON)
	}
	return c.resp.encodeJSON(status, body)
}

// livez answers /livez, for those that restart processes: the process answers, and that is all that is asked. A node
// with a fault stays up, as a restart would not mend it and the fault can be read from it.
func (h healthHandler) getLiveness(c *call) error {
	return c.resp.encodeJSON(http.StatusOK, struct {
		Status string `json:"status"`
	}{"ok"})
}
