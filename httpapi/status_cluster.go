package httpapi

import (
	"net/http"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// memberJSON is a member in the response to /cluster/members.
type memberJSON struct {
	NodeID     uint64            `json:"node_id"`
	RaftAddr   string            `json:"raft_addr"`
	HTTPAddr   string            `json:"http_addr"`
	Region     string            `json:"region,omitempty"`
	Role       string            `json:"role"`
	Voter      bool              `json:"voter"`
	Healthy    bool              `json:"healthy"`
	MatchIndex uint64            `json:"match_index"`
	Lag        uint64            `json:"lag"`
	Detail     string            `json:"detail,omitempty"`
	Code       nodeapi.Condition `json:"code,omitempty"`
	// Level is the member's feature level. It is omitted if unknown.
	Level   *uint16 `json:"level,omitempty"`
	Version string  `json:"version,omitempty"`
	Standby bool    `json:"standby,omitempty"`
	Joint   string  `json:"joint,omitempty"`
	// Draining is set while the member still serves but is about to stop.
	Draining bool `json:"draining,omitempty"`

	Liveness      string    `json:"liveness,omitempty"`
	LastHeard     time.Time `json:"last_heard,omitzero"`
	SilentSeconds *float64  `json:"silent_seconds,omitempty"`
	HeardBy       []uint64  `json:"heard_by,omitempty"`
}

func membersJSON(members []nodeapi.View) []memberJSON {
	out := make([]memberJSON, 0, len(members))
	for _, m := range members {
		j := memberJSON{NodeID: m.NodeID, RaftAddr: m.RaftAddr, HTTPAddr: m.HTTPAddr, Region: m.Region,
			Role: m.Role, Voter: m.Voter,
			Healthy: m.Healthy, MatchIndex: m.MatchIndex, Lag: m.Lag, Detail: m.Detail, Code: m.Code,
			Version: m.Version, Standby: m.Standby, Joint: m.Joint, Draining: m.Draining}
		if l := m.Liveness; l.State != "" {
			j.Liveness, j.LastHeard, j.HeardBy = l.State, l.LastHeard.UTC().Truncate(time.Millisecond), l.HeardBy
			j.SilentSeconds = new(float64(l.Silence.Milliseconds()) / 1000)
		}
		if m.LevelKnown {
			j.Level = &m.Level
		}
		out = append(out, j)
	}
	return out
}

// getStatus serves /cluster/status. Like all reads under /cluster, it returns this node's view
// without contacting other members.
func (h clusterHandler) getStatus(c *call) error {
	n := readConditions(h.backend.Status, h.opt)
	s := n.node
	_, health := n.health()
	return c.resp.encodeJSON(http.StatusOK, struct {
		NodeID       uint64                `json:"node_id"`
		ClusterID    string                `json:"cluster_id"`
		Status       string                `json:"status"`
		Detail       string                `json:"detail,omitempty"`
		Code         nodeapi.Condition     `json:"code,omitempty"`
		Role         string                `json:"role"`
		Leader       uint64                `json:"leader"`
		Term         uint64                `json:"term"`
		CommitIndex  uint64                `json:"commit_index"`
		AppliedIndex uint64                `json:"applied_index"`
		FirstIndex   uint64                `json:"first_index"`
		LastIndex    uint64                `json:"last_index"`
		TreeSize     uint64                `json:"tree_size"`
		Root         string                `json:"root"`
		Level        uint16                `json:"level"`
		Upgrade      upgradeJSON           `json:"upgrade,omitzero"`
		Regions      *nodeapi.Regions      `json:"regions,omitempty"`
		Members      []memberJSON          `json:"members"`
		Absent       []absentJSON          `json:"absent,omitempty"`
		Stores       []nodeapi.StoreOwner  `json:"stores,omitempty"`
		Checklist    *nodeapi.Checklist    `json:"checklist,omitempty"`
		Expiry       *nodeapi.ExpiryStatus `json:"expiry,omitempty"`
		SplitBooks   []nodeapi.SplitBook   `json:"split_books,omitempty"`
	}{s.NodeID, s.ClusterID, health.Status, health.Detail, health.Code, s.Role, s.Leader, s.Term, s.CommitIndex,
		s.AppliedIndex, s.FirstIndex, s.LastIndex,
		s.TreeSize, s.Root.String(), s.Level, upgradeOf(s.Upgrade), s.Regions, membersJSON(s.Members), absentMembers(&s, time.Now()),
		s.Stores, s.Checklist, s.Expiry, h.findSplitBooks()})
}

// findSplitBooks returns the books that a tenant cuts through, or nil while the node is closed.
func (h clusterHandler) findSplitBooks() []nodeapi.SplitBook {
	keys, err := h.backend.Keys.Access()
	if err != nil || h.backend.Closed != nil || !keys.HasTenants() {
		return nil
	}

	var split []nodeapi.SplitBook
	for _, book := range h.backend.Reads.Books().Books() {
		if tenant, isFound := bookplan.FindCuttingTenant(keys, book); isFound {
			split = append(split, nodeapi.SplitBook{Records: book.Records, Tenant: tenant})
		}
	}
	return split
}

// getMembers serves /cluster/members.
func (h clusterHandler) getMembers(c *call) error {
	return c.resp.encodeJSON(http.StatusOK, struct {
		Members []memberJSON `json:"members"`
	}{membersJSON(h.backend.Status.Status().Members)})
}

// getLeader serves /cluster/leader.
func (h clusterHandler) getLeader(c *call) error {
	s := h.backend.Status.Status()
	if s.Leader == 0 {
		return &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "this node knows of no leader"}
	}
	response := struct {
		Leader   uint64 `json:"leader"`
		Term     uint64 `json:"term"`
		RaftAddr string `json:"raft_addr"`
		HTTPAddr string `json:"http_addr"`
	}{Leader: s.Leader, Term: s.Term}
	for _, m := range s.Members {
		if m.NodeID == s.Leader {
			response.RaftAddr, response.HTTPAddr = m.RaftAddr, m.HTTPAddr
		}
	}
	return c.resp.encodeJSON(http.StatusOK, response)
}

// absentFor is how long after a failover the status lists the members that have not returned.
const absentFor = 90 * 24 * time.Hour

// absentJSON is a member that a failover excluded and that has not returned.
type absentJSON struct {
	NodeID   uint64    `json:"node_id"`
	HTTPAddr string    `json:"http_addr"`
	Voter    bool      `json:"voter"`
	Since    time.Time `json:"since"`
}

// absentMembers returns the absent members of all recent failovers, newest failover first.
func absentMembers(s *nodeapi.Status, now time.Time) (absent []absentJSON) {
	seen := map[uint64]bool{}
	for _, m := range s.Members {
		seen[m.NodeID] = true
	}
	for _, id := range s.Returned {
		seen[id] = true
	}
	for _, f := range slices.Concat([]*nodeapi.Failover{s.Failover}, s.EarlierFailovers) {
		if f == nil || s.Fenced != nil || len(s.Members) == 0 || now.Sub(f.Time) > absentFor {
			continue
		}
		for _, m := range f.Lost {
			if !seen[m.NodeID] {
				seen[m.NodeID], absent = true, append(absent, absentJSON{m.NodeID, m.HTTPAddr, m.Voter, f.Time})
			}
		}
		for _, m := range f.Members { // they may have been removed since
			seen[m.NodeID] = true
		}
	}
	return absent
}
