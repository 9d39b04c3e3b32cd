package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"testing"
)

// Code returns the code of a problem response.
func (a *Response) Code() string {
	var p Problem
	_ = a.Read(&p)
	return p.Code
}

// ClusterID returns the ID of the node's cluster.
func (s *Process) ClusterID() string {
	s.T.Helper()
	var out struct {
		ClusterID string `json:"cluster_id"`
	}
	if err := json.Unmarshal(s.Get("/cluster/status").WantStatus(200).Body, &out); err != nil || out.ClusterID == "" {
		s.T.Fatalf("%+v, %v", out, err)
	}
	return out.ClusterID
}

// AwaitMembers waits until all nodes know the voters and their addresses, and the leader, which
// alone tracks this, reports them all healthy.
func (c *Cluster) AwaitMembers(voters []*Peer, nodes ...*Peer) {
	c.T.Helper()
	Eventually(c.T, func() string {
		for _, p := range nodes {
			members, err := p.Members()
			if err != nil {
				return err.Error()
			}
			if len(members) != len(voters) {
				return fmt.Sprintf("node %d knows %d members: %+v", p.ID, len(members), members)
			}
			for _, v := range voters {
				m := members[v.ID]
				if !m.Voter || m.RaftAddr != v.Raft || m.HTTPAddr != v.Addr || (!m.Healthy && (v == p || members[p.ID].Role == "leader")) {
					return fmt.Sprintf("node %d knows node %d, raft %s, http %s, as %+v", p.ID, v.ID, v.Raft, v.Addr, m)
				}
			}
		}
		return ""
	})
}

// Members returns the members that a node knows, keyed by ID.
func (p *Peer) Members() (map[uint64]Member, error) {
	var got struct {
		Members []Member `json:"members"`
	}
	err := p.GetJSON("/cluster/members", &got)
	out := make(map[uint64]Member)
	for _, m := range got.Members {
		out[m.NodeID] = m
	}
	return out, err
}

// ChangeMembers requests a membership change and waits until it is committed. It retries after a
// failed or indeterminate attempt, which is safe because joins and leaves are idempotent.
func (p *Peer) ChangeMembers(what, body string) {
	p.C.T.Helper()
	client := NewHTTPClient(p.C.T)
	Eventually(p.C.T, func() string {
		a, v, err := p.Attempt(client, WaitTimeout, "POST", "/cluster/"+what, []byte(body), "Content-Type", "application/json")
		if v == Malformed || (v == Definite && a.Status != 200) {
			p.C.T.Fatalf("%s %s at node %d: status %d: %.300s (%v)", what, body, p.ID, a.Status, a.Body, err)
		}
		if v != Definite {
			return fmt.Sprintf("%s %s at node %d: %+v, %v", what, body, p.ID, a, err)
		}
		return ""
	})
}

func (p *Peer) Leave(gone *Peer) { p.ChangeMembers("leave", fmt.Sprintf(`{"node_id":%d}`, gone.ID)) }
func (p *Peer) Transfer(who *Peer) {
	p.ChangeMembers("transfer", fmt.Sprintf(`{"node_id":%d}`, who.ID))
}

// Recover runs scribe recover on the directory of a stopped node and requires success.
func (c *Cluster) Recover(p *Peer, args ...string) (out string) {
	c.T.Helper()
	code, out, stderr := Run(c.T, nil, "scribe", append([]string{"recover", p.Dir}, args...)...)
	if code != 0 {
		c.T.Fatalf("node %d: exit %d, %s%s", p.ID, code, out, stderr)
	}
	return out
}

// SharedDirStore returns settings that make all nodes share a directory as their object store.
func SharedDirStore(t *testing.T) []string {
	return append(NoCompaction(), "SCRIBE_TIER_DIR="+filepath.Join(t.TempDir(), "store"), "SCRIBE_TIER_POLICY_INTERVAL=50ms")
}
