//go:build alerts

package alerts

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestDrillOutages(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	d := newDrill(t, c)
	down := func(nodes ...*e2e.Peer) {
		for _, p := range nodes {
			p.Kill()
		}
	}
	down(c.Nodes[0])
	d.respond("ScribeNodeDown", c.Nodes[0], "serving", nil)
	down(c.Nodes[:2]...)
	d.respond("ScribeNoLeader", c.Nodes[2], "no leader", nil)
	down(c.Nodes...)
	d.respond("ScribeClusterDown", c.Nodes[0], "serving", nil)
	down(c.Nodes[2])
	d.respond("ScribeMemberUnhealthy", c.Nodes[2], `(?m)^3 .* no\b`, nil)
}

func TestDrillMemberCutOff(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles(), Linked: true})
	d := newDrill(t, c)
	p := c.Except(c.Leader())[0]
	c.Links.SetBetween([]*e2e.Peer{p}, c.Except(p), e2e.Condition{Cut: true})
	d.respond("ScribeNodeNotServing", p, "no leader", c.Links.Heal)

	p = c.Except(c.Leader())[0]
	c.Links.SetBetween([]*e2e.Peer{p}, c.Except(p), e2e.Condition{Rate: 32 << 10})
	d.provoke = func() { c.Except(p)[0].Put("k", string(e2e.Noise(200<<10, time.Now().String()))) }
	d.respond("ScribeMemberBehind", p, "LAG", c.Links.Heal)
}

// slowElections returns the settings that the docs recommend for unreliable networks.
func slowElections() []string {
	return []string{"SCRIBE_RAFT_ELECTION_MIN=2s", "SCRIBE_RAFT_ELECTION_MAX=4s"}
}

func TestDrillDistantLeader(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: append(e2e.SmallFiles(), slowElections()...), Linked: true})
	d := newDrill(t, c)
	far := c.Leader()
	c.Links.SetBetween([]*e2e.Peer{far}, c.Except(far), e2e.Condition{Delay: 200 * time.Millisecond})
	clients := c.StartTraffic("slow", 1, 100, c.Except(far)...)
	clients.SetPause(100 * time.Millisecond)
	defer clients.End()
	d.respond("ScribeWritesSlow", far, "leader", nil)
}

func TestDrillElections(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles(), Linked: true})
	d := newDrill(t, c)
	d.provoke = func() {
		p := c.Leader()
		c.Links.SetBetween([]*e2e.Peer{p}, c.Except(p), e2e.Condition{Stalled: true})
		c.Leader(c.Except(p)...)
		c.Links.Heal()
	}
	d.respond("ScribeLeaderUnstable", c.Nodes[0], "leader", func() { d.addEnv(slowElections()...) })
}

func TestDrillRestarts(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	d, p := newDrill(t, c), c.Nodes[0]
	d.provoke = func() {
		p.Kill()
		p.Start()
		c.AwaitReady(p)
		scraped := fmt.Sprintf(`timestamp(process_start_time_seconds{cluster="drill"}) > %d / 1000`, time.Now().UnixMilli())
		d.monitor.await("the new process is scraped", func() bool { return len(d.monitor.query(scraped)) > 0 })
	}
	d.respond("ScribeNodeRestarting", p, "serving", func() { d.addEnv("SCRIBE_LIMITS_MEMORY_BYTES=512MiB") })
}

func TestDrillDescriptors(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	d, p := newDrill(t, c), c.Nodes[0]
	d.shell.MustRun(fmt.Sprintf("prlimit --pid %d --nofile=3:", p.Pid()))
	d.shell.Env = append(d.shell.Env, "LIMIT=1024")
	d.respond("ScribeOutOfFiles", p, `NOFILE.* 3 `, nil)
}

// TestDrillTwoLedgers has two nodes each bootstrap a ledger before one learns of the other.
func TestDrillTwoLedgers(t *testing.T) {
	t.Parallel()
	c := e2e.NewDiscoveryCluster(t, 2, "SCRIBE_CLUSTER_EXPECT=1")
	for _, p := range c.Nodes {
		p.Start("SCRIBE_DISCOVERY_SEEDS=" + p.Raft)
	}
	d, right, wrong := newDrill(t, c), c.Nodes[0], c.Nodes[1]
	wrong.Put("astray", "v")
	wrong.Stop()
	d.addEnv("SCRIBE_DISCOVERY_SEEDS=" + right.Raft)
	wrong.Start()
	d.respond("ScribeTwoLedgers", wrong, "two ledgers have the name", func() {
		wrong.Stop()
		d.check(os.Rename(wrong.Dir, wrong.Dir+".aside"))
		d.addEnv("SCRIBE_CLUSTER_EXPECT=0")
	})
	c.AwaitOneLedger(2, c.Nodes...)
	d.shell.MustRun("grep astray taken.ndjson")
}

func TestDrillUpgrade(t *testing.T) {
	t.Parallel()
	if *e2e.Older == "" {
		t.Fatal("set -older to the directory with the previous release's binaries")
	}
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	for _, p := range c.Nodes {
		p.BinDir = *e2e.Older
	}
	c.StartAll()
	d := newDrill(t, c)
	upgrade := func(nodes ...*e2e.Peer) {
		for _, p := range nodes {
			p.Stop()
			p.BinDir = ""
		}
		for _, p := range nodes {
			p.Start()
		}
	}
	// The older release is below the floor, so one upgraded member waits for the others.
	upgrade(c.Nodes[0])
	d.respond("ScribeUpgradeUnfinished", c.Nodes[0], `(?s)this release needs level 10.* 10 +node 2, node 3`, func() {
		upgrade(c.Nodes...)
		c.AwaitReady(c.Nodes...)
	})
}

func TestDrillClock(t *testing.T) {
	t.Parallel()
	clock := e2e.BuildWithClock(t)
	c := e2e.NewCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	c.Nodes[2].BinDir = clock.BinDir
	c.StartAll()
	d := newDrill(t, c)
	clock.SetOffset(time.Hour)
	d.system["timedatectl set-ntp true"] = func() { clock.SetOffset(0) }
	d.respond("ScribeClockWrong", c.Nodes[2], "this node's clock shows", nil)
}
