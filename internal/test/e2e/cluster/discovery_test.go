package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const (
	sharedSecret  = "SCRIBE_CLUSTER_SECRET=the secret that all members have in common"
	foreignSecret = "SCRIBE_CLUSTER_SECRET=the secret of somebody who is no member"
	expectThree   = "SCRIBE_CLUSTER_EXPECT=3"
)

// TestDiscoveryMeetsASurvivor has two new nodes find the one survivor of three members. One of them
// has the address of the only seed, whose data is lost.
func TestDiscoveryMeetsASurvivor(t *testing.T) {
	t.Parallel()
	c := e2e.NewDiscoveryCluster(t, 4, expectThree)
	seed, survivor, away, fresh := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Nodes[3]
	c.Opts.Env = append(c.Opts.Env, "SCRIBE_DISCOVERY_SEEDS="+seed.Raft)
	e2e.StartEach(seed, survivor, away)
	c.AwaitOneLedger(3, seed, survivor, away)
	survivor.Put("kept", "yes")
	seed.Kill()
	away.Kill()
	seed.Wipe()
	e2e.StartEach(seed, fresh)
	seed.AwaitSeeking("a ledger exists")
	fresh.AwaitSeeking("a ledger exists")

	lost, kept := seed.ID, away.ID
	away.Start()
	seed.AwaitSeeking(fmt.Sprintf("scribe leave %d", lost))
	survivor.Do("POST", "/cluster/leave", fmt.Appendf(nil, `{"node_id":%d}`, lost)).WantStatus(200)
	c.AwaitOneLedger(4, c.Nodes...)
	if seed.Get("/v1/kv/kept").WantBody("yes"); seed.ID <= 3 || away.ID != kept {
		t.Errorf("node %d is back as %d, and the lost node %d as %d", kept, away.ID, lost, seed.ID)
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
	c := e2e.NewDiscoveryCluster(t, 5, "SCRIBE_CLUSTER_EXPECT=2", "SCRIBE_CLUSTER_VOTERS=2", "SCRIBE_ACCESS_ADMIN_KEY_FILE="+file)
	c.Opts.Env = append(c.Opts.Env, "SCRIBE_DISCOVERY_SEEDS="+c.Nodes[0].Raft)
	members, foreign, without := c.Nodes[:3], c.Nodes[3], c.Nodes[4]
	for _, p := range members {
		p.Key.Store(&key)
		p.Start(sharedSecret)
	}
	foreign.Key.Store(&key)
	without.Key.Store(&key)
	foreign.Start(foreignSecret)
	without.Start()
	c.AwaitOneLedger(2, members...)
	foreign.AwaitSeeking("no secret in common")
	without.AwaitSeeking("the peer uses TLS")
	if trail := members[0].List("/v1/history/scribe/audit/members/0"); len(trail.Entries) == 0 {
		t.Error("the join is not in the audit trail")
	}
	for _, p := range members { // connections authenticated by the secret may carry the signing key
		e2e.Eventually(t, func() string {
			var health struct {
				Signing struct {
					HasKey bool `json:"has_key"`
				}
			}
			if err := p.GetJSON("/health", &health); !health.Signing.HasKey {
				return fmt.Sprintf("node %d cannot sign (%v)", p.ID, err)
			}
			return ""
		})
	}
	for _, p := range members {
		p.Stop()
		if out, err := exec.Command(filepath.Join(e2e.BinDir(), "scribe"), "fsck", p.Dir).CombinedOutput(); err != nil {
			t.Errorf("fsck of node %d: %v\n%s", p.ID, err, out)
		}
	}
}

// TestJoinList gives all nodes the same list of HTTP addresses. Nodes with cluster.expect bootstrap
// the ledger, and the others join it.
func TestJoinList(t *testing.T) {
	t.Parallel()
	c := e2e.NewDiscoveryCluster(t, 4)
	c.Opts.Env = append(c.Opts.Env, "SCRIBE_JOIN="+strings.Join([]string{c.Nodes[0].Addr, c.Nodes[1].Addr, c.Nodes[2].Addr}, ", "))
	c.Nodes[1].Start("SCRIBE_CLUSTER_EXPECT=2")
	c.Nodes[2].Start("SCRIBE_CLUSTER_EXPECT=2")
	c.AwaitOneLedger(2, c.Nodes[1:3]...)
	c.Nodes[3].Start() // the first address in its list is down
	c.AwaitOneLedger(3, c.Nodes[1:]...)
	c.Nodes[0].Start() // the first address in its list is its own
	c.AwaitOneLedger(4, c.Nodes...)
	c.Nodes[0].Stop()
	c.Nodes[0].Start()
	if c.AwaitOneLedger(4, c.Nodes...); c.Nodes[0].ID != 4 {
		t.Errorf("the last one is node %d", c.Nodes[0].ID)
	}
}

func TestDiscoveryDisabledOnSeed(t *testing.T) {
	t.Parallel()
	c := e2e.NewDiscoveryCluster(t, 2)
	c.Nodes[0].Start()
	c.AwaitOneLedger(1, c.Nodes[0])
	c.Nodes[1].Start("SCRIBE_CLUSTER_EXPECT=1", "SCRIBE_DISCOVERY_SEEDS="+c.Nodes[0].Raft)
	c.Nodes[1].AwaitSeeking("has discovery disabled")
}

// TestDiscoveryByCertificates checks that certificates replace the secret and assign the node IDs.
func TestDiscoveryByCertificates(t *testing.T) {
	t.Parallel()
	dir, c := e2e.NewCA(t), e2e.NewDiscoveryCluster(t, 4, "SCRIBE_CLUSTER_EXPECT=2")
	for i, ledger := range []string{"ours", "ours", "ours", "theirs"} {
		name := fmt.Sprint("n", i)
		e2e.IssueCert(t, dir, "node", name, "127.0.0.1", "--ledger", ledger, "--node-id", fmt.Sprint(10+i))
		c.Nodes[i].Start(append(e2e.MemberTLS(dir, name, "require"), "SCRIBE_DISCOVERY_SEEDS="+c.Nodes[0].Raft)...)
	}
	if c.AwaitOneLedger(3, c.Nodes[:3]...); c.Nodes[2].ID != 12 {
		t.Errorf("the node with the certificate of node 12 has ID %d", c.Nodes[2].ID)
	}
	c.Nodes[3].AwaitSeeking("of ledger theirs")
}
