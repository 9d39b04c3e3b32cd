package e2e

import (
	"fmt"
	"strings"
	"testing"
)

// NewDiscoveryCluster configures nodes that have neither an ID nor a list of initial members.
func NewDiscoveryCluster(t *testing.T, nodes int, env ...string) *Cluster {
	c := &Cluster{T: t, Dir: t.TempDir(), Opts: ClusterOptions{Env: append(SmallFiles(), env...)}}
	for range nodes {
		p := c.AddPeer()
		p.Args = []string{"--listen", p.Addr, "--raft-listen", p.Raft}
	}
	return c
}

func StartEach(nodes ...*Peer) {
	for _, p := range nodes {
		p.Start()
	}
}

// CheckOneLedger returns "" if all holds the statuses of all members of one ledger, and otherwise
// describes the difference. A second ledger fails the test.
func CheckOneLedger(t testing.TB, voters int, all []ClusterStatus) (missing string) {
	t.Helper()
	ledgers, ids := map[string]bool{"": true}, map[uint64]bool{}
	for _, st := range all {
		ledgers[st.ClusterID], ids[st.NodeID] = true, true
		votes := 0
		for _, m := range st.Members {
			if m.Voter {
				votes++
			}
		}
		if (st.Status != "ok" && st.Status != "degraded") || len(st.Members) != len(all) || votes != voters {
			missing = fmt.Sprintf("node %d is %s with %d members and %d voters: %s", st.NodeID, st.Status, len(st.Members), votes, st.Detail)
		}
	}
	if len(ledgers) > 2 || (missing == "" && len(ids) != len(all)) {
		t.Fatalf("two ledgers, or a duplicate node ID: %+v", all)
	}
	return missing
}

// AwaitOneLedger waits until nodes are all the members of one ledger, and records their IDs.
func (c *Cluster) AwaitOneLedger(voters int, nodes ...*Peer) {
	c.T.Helper()
	c.AwaitReady(nodes...)
	Eventually(c.T, func() string {
		all := make([]ClusterStatus, len(nodes))
		for i, p := range nodes {
			if err := p.GetJSON("/cluster/status", &all[i]); err != nil {
				return err.Error()
			}
			p.ID = all[i].NodeID
		}
		return CheckOneLedger(c.T, voters, all)
	})
}

// AwaitSeeking waits until a node reports that it has no cluster for the given reason.
func (p *Peer) AwaitSeeking(reason string) {
	p.T.Helper()
	Eventually(p.T, func() string {
		var st ClusterStatus
		if err := p.GetJSON("/cluster/status", &st); err != nil || st.ClusterID != "" || !strings.Contains(st.Detail, reason) {
			return fmt.Sprintf("no %q in %+v (%v)", reason, st, err)
		}
		return ""
	})
}
