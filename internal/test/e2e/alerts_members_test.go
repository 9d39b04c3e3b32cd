//go:build alerts

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestDrillOutages(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{env: smallFiles()})
	d := newDrill(t, c)
	down := func(nodes ...*peer) {
		for _, p := range nodes {
			p.kill()
		}
	}
	down(c.nodes[0])
	d.respond("ScribeNodeDown", c.nodes[0], "serving", nil)
	down(c.nodes[:2]...)
	d.respond("ScribeNoLeader", c.nodes[2], "no leader", nil)
	down(c.nodes...)
	d.respond("ScribeClusterDown", c.nodes[0], "serving", nil)
	down(c.nodes[2])
	d.respond("ScribeMemberUnhealthy", c.nodes[2], `(?m)^3 .* no\b`, nil)
}

func TestDrillMemberCutOff(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{env: smallFiles(), linked: true})
	d := newDrill(t, c)
	p := c.except(c.leader())[0]
	c.links.setBetween([]*peer{p}, c.except(p), condition{cut: true})
	d.respond("ScribeNodeNotServing", p, "no leader", c.links.heal)

	p = c.except(c.leader())[0]
	c.links.setBetween([]*peer{p}, c.except(p), condition{rate: 32 << 10})
	d.provoke = func() { c.except(p)[0].put("k", string(noise(200<<10, time.Now().String()))) }
	d.respond("ScribeMemberBehind", p, "LAG", c.links.heal)
}

// slowElections returns the settings that the docs recommend for unreliable networks.
func slowElections() []string {
	return []string{"SCRIBE_RAFT_ELECTION_MIN=2s", "SCRIBE_RAFT_ELECTION_MAX=4s"}
}

func TestDrillDistantLeader(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{env: append(smallFiles(), slowElections()...), linked: true})
	d := newDrill(t, c)
	far := c.leader()
	c.links.setBetween([]*peer{far}, c.except(far), condition{delay: 200 * time.Millisecond})
	clients := c.startTraffic("slow", 1, 100, c.except(far)...)
	clients.setPause(100 * time.Millisecond)
	defer clients.end()
	d.respond("ScribeWritesSlow", far, "leader", nil)
}

func TestDrillElections(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{env: smallFiles(), linked: true})
	d := newDrill(t, c)
	d.provoke = func() {
		p := c.leader()
		c.links.setBetween([]*peer{p}, c.except(p), condition{stalled: true})
		c.leader(c.except(p)...)
		c.links.heal()
	}
	d.respond("ScribeLeaderUnstable", c.nodes[0], "leader", func() { d.addEnv(slowElections()...) })
}

func TestDrillRestarts(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{nodes: 1, env: smallFiles()})
	d, p := newDrill(t, c), c.nodes[0]
	d.provoke = func() {
		p.kill()
		p.start()
		c.awaitReady(p)
		scraped := fmt.Sprintf(`timestamp(process_start_time_seconds{cluster="drill"}) > %d / 1000`, time.Now().UnixMilli())
		d.monitor.await("the new process is scraped", func() bool { return len(d.monitor.query(scraped)) > 0 })
	}
	d.respond("ScribeNodeRestarting", p, "serving", func() { d.addEnv("SCRIBE_LIMITS_MEMORY_BYTES=512MiB") })
}

func TestDrillDescriptors(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{nodes: 1, env: smallFiles()})
	d, p := newDrill(t, c), c.nodes[0]
	d.shell.mustRun(fmt.Sprintf("prlimit --pid %d --nofile=3:", p.pid()))
	d.shell.env = append(d.shell.env, "LIMIT=1024")
	d.respond("ScribeOutOfFiles", p, `NOFILE.* 3 `, nil)
}

// TestDrillTwoLedgers has two nodes each bootstrap a ledger before one learns of the other.
func TestDrillTwoLedgers(t *testing.T) {
	t.Parallel()
	c := newDiscoveryCluster(t, 2, "SCRIBE_CLUSTER_EXPECT=1")
	for _, p := range c.nodes {
		p.start("SCRIBE_DISCOVERY_SEEDS=" + p.raft)
	}
	d, right, wrong := newDrill(t, c), c.nodes[0], c.nodes[1]
	wrong.put("astray", "v")
	wrong.stop()
	d.addEnv("SCRIBE_DISCOVERY_SEEDS=" + right.raft)
	wrong.start()
	d.respond("ScribeTwoLedgers", wrong, "two ledgers have the name", func() {
		wrong.stop()
		d.check(os.Rename(wrong.dir, wrong.dir+".aside"))
		d.addEnv("SCRIBE_CLUSTER_EXPECT=0")
	})
	c.awaitOneLedger(2, c.nodes...)
	d.shell.mustRun("grep astray taken.ndjson")
}

func TestDrillUpgrade(t *testing.T) {
	t.Parallel()
	if *older == "" {
		t.Fatal("set -older to the directory with the previous release's binaries")
	}
	c := newCluster(t, clusterOptions{env: smallFiles()})
	for _, p := range c.nodes {
		p.binDir = *older
	}
	c.startAll()
	d := newDrill(t, c)
	upgrade := func(nodes ...*peer) {
		for _, p := range nodes {
			p.stop()
			p.binDir = ""
			p.start()
			c.awaitReady(c.nodes...)
		}
	}
	upgrade(c.nodes[:2]...)
	d.respond("ScribeUpgradeUnfinished", c.nodes[0], "new version on node 3", func() {
		upgrade(c.nodes[2])
		d.monitor.await("all nodes report the unconfirmed upgrade", func() bool { return len(d.monitor.query("scribe_upgrade_unconfirmed == 1")) == 3 })
	})
}

func TestDrillClock(t *testing.T) {
	t.Parallel()
	wrong := filepath.Join(t.TempDir(), "wrong")
	c := newCluster(t, clusterOptions{env: smallFiles()})
	c.nodes[2].binDir = buildWithClock(t, wrong)
	c.startAll()
	d := newDrill(t, c)
	saveText(t, wrong, "")
	d.system["timedatectl set-ntp true"] = func() { d.check(os.Remove(wrong)) }
	d.respond("ScribeClockWrong", c.nodes[2], "this node's clock shows", nil)
}

// buildWithClock builds a scribe-node whose wall clock is an hour ahead while file exists. A
// special build is needed because all Linux processes share one wall clock.
func buildWithClock(t *testing.T, file string) (dir string) {
	dir = t.TempDir()
	const wiring = "cmd/scribe-node/options.go"
	wired := strings.Replace(repositoryFile(t, wiring), "node.Options{", "node.Options{Wall: wrongClock,", 1)
	clock := fmt.Sprintf(`package main
		import ("os"; "time")
		func wrongClock() time.Time {
			if _, err := os.Stat(%q); err == nil { return time.Now().Add(time.Hour) }
			return time.Now()
		}`, file)
	overlay := fmt.Sprintf(`{"Replace": {%q: %q, "cmd/scribe-node/wrongclock.go": %q}}`, wiring,
		saveText(t, filepath.Join(dir, "options.go"), wired), saveText(t, filepath.Join(dir, "clock.go"), clock))
	build := exec.Command("go", "build", "-C", "../../..", "-overlay", saveText(t, filepath.Join(dir, "overlay"), overlay), "-o", dir, "./cmd/scribe-node")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return dir
}
