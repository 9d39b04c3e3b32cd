package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
)

const (
	sharedSecret  = "SCRIBE_CLUSTER_SECRET=the secret that all members have in common"
	foreignSecret = "SCRIBE_CLUSTER_SECRET=the secret of somebody who is no member"
	expectThree   = "SCRIBE_CLUSTER_EXPECT=3"
)

// newDiscoveryCluster configures nodes that have neither an ID nor a list of initial members.
func newDiscoveryCluster(t *testing.T, nodes int, env ...string) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), opts: clusterOptions{env: append(smallFiles(), env...)}}
	for range nodes {
		p := c.addPeer()
		p.args = []string{"--listen", p.addr, "--raft-listen", p.raft}
	}
	return c
}

func startEach(nodes ...*peer) {
	for _, p := range nodes {
		p.start()
	}
}

// checkOneLedger returns "" if all holds the statuses of all members of one ledger, and otherwise
// describes the difference. A second ledger fails the test.
func checkOneLedger(t testing.TB, voters int, all []clusterStatus) (missing string) {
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
		if st.Status != "ok" && st.Status != "degraded" || len(st.Members) != len(all) || votes != voters {
			missing = fmt.Sprintf("node %d is %s with %d members and %d voters: %s", st.NodeID, st.Status, len(st.Members), votes, st.Detail)
		}
	}
	if len(ledgers) > 2 || missing == "" && len(ids) != len(all) {
		t.Fatalf("two ledgers, or a duplicate node ID: %+v", all)
	}
	return missing
}

// awaitOneLedger waits until nodes are all the members of one ledger, and records their IDs.
func (c *cluster) awaitOneLedger(voters int, nodes ...*peer) {
	c.t.Helper()
	c.awaitReady(nodes...)
	eventually(c.t, func() string {
		all := make([]clusterStatus, len(nodes))
		for i, p := range nodes {
			if err := p.getJSON("/cluster/status", &all[i]); err != nil {
				return err.Error()
			}
			p.id = all[i].NodeID
		}
		return checkOneLedger(c.t, voters, all)
	})
}

// awaitSeeking waits until a node reports that it has no cluster for the given reason.
func (p *peer) awaitSeeking(reason string) {
	p.t.Helper()
	eventually(p.t, func() string {
		var st clusterStatus
		if err := p.getJSON("/cluster/status", &st); err != nil || st.ClusterID != "" || !strings.Contains(st.Detail, reason) {
			return fmt.Sprintf("no %q in %+v (%v)", reason, st, err)
		}
		return ""
	})
}

// TestDiscoveryMeetsASurvivor has two new nodes find the one survivor of three members. One of them
// has the address of the only seed, whose data is lost.
func TestDiscoveryMeetsASurvivor(t *testing.T) {
	t.Parallel()
	c := newDiscoveryCluster(t, 4, expectThree)
	seed, survivor, away, fresh := c.nodes[0], c.nodes[1], c.nodes[2], c.nodes[3]
	c.opts.env = append(c.opts.env, "SCRIBE_DISCOVERY_SEEDS="+seed.raft)
	startEach(seed, survivor, away)
	c.awaitOneLedger(3, seed, survivor, away)
	survivor.put("kept", "yes")
	seed.kill()
	away.kill()
	seed.wipe()
	startEach(seed, fresh)
	seed.awaitSeeking("a ledger exists")
	fresh.awaitSeeking("a ledger exists")

	lost, kept := seed.id, away.id
	away.start()
	seed.awaitSeeking(fmt.Sprintf("scribe leave %d", lost))
	survivor.do("POST", "/cluster/leave", fmt.Appendf(nil, `{"node_id":%d}`, lost)).wantStatus(200)
	c.awaitOneLedger(4, c.nodes...)
	if seed.get("/v1/kv/kept").wantBody("yes"); seed.id <= 3 || away.id != kept {
		t.Errorf("node %d is back as %d, and the lost node %d as %d", kept, away.id, lost, seed.id)
	}
}

// TestDiscoveryRequiresSecret checks that only nodes with the cluster secret can bootstrap or join
// a protected ledger.
func TestDiscoveryRequiresSecret(t *testing.T) {
	t.Parallel()
	key, file := client.DrawSecret(), filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newDiscoveryCluster(t, 5, "SCRIBE_CLUSTER_EXPECT=2", "SCRIBE_CLUSTER_VOTERS=2", "SCRIBE_ACCESS_ADMIN_KEY_FILE="+file)
	c.opts.env = append(c.opts.env, "SCRIBE_DISCOVERY_SEEDS="+c.nodes[0].raft)
	members, foreign, without := c.nodes[:3], c.nodes[3], c.nodes[4]
	for _, p := range members {
		p.key.Store(&key)
		p.start(sharedSecret)
	}
	foreign.key.Store(&key)
	without.key.Store(&key)
	foreign.start(foreignSecret)
	without.start()
	c.awaitOneLedger(2, members...)
	foreign.awaitSeeking("no secret in common")
	without.awaitSeeking("the peer uses TLS")
	if trail := members[0].list("/v1/history/scribe/audit/members/0"); len(trail.Entries) == 0 {
		t.Error("the join is not in the audit trail")
	}
	for _, p := range members { // connections authenticated by the secret may carry the signing key
		eventually(t, func() string {
			var health struct {
				Signing struct {
					HasKey bool `json:"has_key"`
				}
			}
			if err := p.getJSON("/health", &health); !health.Signing.HasKey {
				return fmt.Sprintf("node %d cannot sign (%v)", p.id, err)
			}
			return ""
		})
	}
	for _, p := range members {
		p.stop()
		if out, err := exec.Command(filepath.Join(binDir(), "scribe"), "fsck", p.dir).CombinedOutput(); err != nil {
			t.Errorf("fsck of node %d: %v\n%s", p.id, err, out)
		}
	}
}

// TestJoinList gives all nodes the same list of HTTP addresses. Nodes with cluster.expect bootstrap
// the ledger, and the others join it.
func TestJoinList(t *testing.T) {
	t.Parallel()
	c := newDiscoveryCluster(t, 4)
	c.opts.env = append(c.opts.env, "SCRIBE_JOIN="+strings.Join([]string{c.nodes[0].addr, c.nodes[1].addr, c.nodes[2].addr}, ", "))
	c.nodes[1].start("SCRIBE_CLUSTER_EXPECT=2")
	c.nodes[2].start("SCRIBE_CLUSTER_EXPECT=2")
	c.awaitOneLedger(2, c.nodes[1:3]...)
	c.nodes[3].start() // the first address in its list is down
	c.awaitOneLedger(3, c.nodes[1:]...)
	c.nodes[0].start() // the first address in its list is its own
	c.awaitOneLedger(4, c.nodes...)
	c.nodes[0].stop()
	c.nodes[0].start()
	if c.awaitOneLedger(4, c.nodes...); c.nodes[0].id != 4 {
		t.Errorf("the last one is node %d", c.nodes[0].id)
	}
}

func TestDiscoveryDisabledOnSeed(t *testing.T) {
	t.Parallel()
	c := newDiscoveryCluster(t, 2)
	c.nodes[0].start()
	c.awaitOneLedger(1, c.nodes[0])
	c.nodes[1].start("SCRIBE_CLUSTER_EXPECT=1", "SCRIBE_DISCOVERY_SEEDS="+c.nodes[0].raft)
	c.nodes[1].awaitSeeking("has discovery disabled")
}

// TestDiscoveryByCertificates checks that certificates replace the secret and assign the node IDs.
func TestDiscoveryByCertificates(t *testing.T) {
	t.Parallel()
	dir, c := newCA(t), newDiscoveryCluster(t, 4, "SCRIBE_CLUSTER_EXPECT=2")
	for i, ledger := range []string{"ours", "ours", "ours", "theirs"} {
		name := fmt.Sprint("n", i)
		issueCert(t, dir, "node", name, "127.0.0.1", "--ledger", ledger, "--node-id", fmt.Sprint(10+i))
		c.nodes[i].start(append(memberTLS(dir, name, "require"), "SCRIBE_DISCOVERY_SEEDS="+c.nodes[0].raft)...)
	}
	if c.awaitOneLedger(3, c.nodes[:3]...); c.nodes[2].id != 12 {
		t.Errorf("the node with the certificate of node 12 has ID %d", c.nodes[2].id)
	}
	c.nodes[3].awaitSeeking("of ledger theirs")
}
