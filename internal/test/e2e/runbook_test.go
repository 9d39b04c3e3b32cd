package e2e

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// runbook runs what docs/runbook.md marks with a name, on a cluster whose nodes have the page's addresses: node n is
// 10.NET.0.n there. Commands that work on a directory are run on that of each node of on.
type runbook struct {
	c     *cluster
	lines []string
	net   int
	on    []*peer

	state    string // the heading that the next scribe doctor must name first; empty: it must find all well
	backup   string // in place of /mnt/backup
	setClock func() // in place of timedatectl
}

func (c *cluster) runbook(name, state string, net int, on ...*peer) *runbook {
	c.t.Helper()
	text := strings.Join(commands(c.t.(*testing.T), "docs/runbook.md", name), "\n")
	if !strings.Contains(text, "scribe doctor") {
		c.t.Fatalf("docs/runbook.md has no scribe doctor in %s", name)
	}
	return &runbook{c: c, lines: strings.Split(strings.ReplaceAll(text, "\\\n", ""), "\n"), net: net, on: on, state: state}
}

// run runs all of it, one line after the other. Its nodes are ready, and agree, when it returns.
func (r *runbook) run() {
	r.c.t.Helper()
	for _, line := range r.lines {
		on := r.on[:1]
		if strings.HasPrefix(line, "scribe-node") {
			on = []*peer{r.c.nodes[strings.Fields(line)[2][0]-'1']} // --node-id N comes first
		} else if strings.Contains(line, "/var/lib/scribe") {
			on = r.on
		}
		for _, p := range on {
			pairs := []string{"/var/lib/scribe", p.dir, "/mnt/backup", r.backup}
			for _, p := range r.c.nodes {
				pairs = append(pairs, fmt.Sprintf("10.%d.0.%d:8001", r.net, p.id), p.addr, fmt.Sprintf("10.%d.0.%d:9001", r.net, p.id), p.raft)
			}
			r.step(p, strings.Fields(strings.NewReplacer(pairs...).Replace(line)))
		}
	}
	r.c.awaitReady(r.c.up()...)
	r.c.awaitAgreement(r.c.up()...)
}

// step runs one command on the machine of p.
func (r *runbook) step(p *peer, args []string) {
	t := r.c.t
	t.Helper()
	switch {
	case args[0] == "scribe-node":
		if slices.Contains(args, "--join") {
			r.c.awaitReady(r.c.up()...)
		}
		p.args = append([]string{"--raft-listen", p.raft}, args[1:]...)
		p.start()
	case args[0] == "timedatectl":
		r.setClock()
	case slices.Contains([]string{"df", "du", "date", "mv"}, args[0]):
		eventually(t, func() string { // du fails for a file that the node removes meanwhile
			if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
				return fmt.Sprintf("%s: %v, %s", args, err, out)
			}
			return ""
		})
	case args[1] == "doctor":
		awaitDiagnosis(t, r.state, args[2:]...)
		r.state = ""
	case args[1] == "recover":
		for _, p := range r.c.up() {
			p.kill()
		}
		r.c.recover(p, args[3:]...)
	default:
		r.c.awaitReady(r.c.up()...)
		want := 0
		if slices.Equal(args[1:], []string{"fsck", p.dir}) {
			want = 5
		}
		if code, out, stderr := run(t, nil, args[0], args[1:]...); code != want {
			t.Fatalf("%s: exit %d, %s%s", args, code, out, stderr)
		}
	}
}

// awaitDiagnosis waits until scribe doctor names a heading first, and beside it only notices; for "" only those.
func awaitDiagnosis(t testing.TB, heading string, args ...string) (out string) {
	t.Helper()
	eventually(t, func() string {
		code, stdout, stderr := run(t, nil, "scribe", append([]string{"doctor", "--json"}, args...)...)
		var report struct {
			Findings []struct{ Urgency, Heading string }
		}
		if out = stdout; json.Unmarshal([]byte(out), &report) != nil {
			t.Fatalf("exit %d, %s%s", code, out, stderr)
		}
		named := ""
		for _, f := range report.Findings {
			if f.Urgency != "notice" {
				named += f.Heading
			}
		}
		if named != heading || code != min(len(heading), 1) || heading != "" && report.Findings[0].Heading != heading {
			return fmt.Sprintf("want %q: exit %d, %s", heading, code, out)
		}
		return ""
	})
	t.Log(out)
	return out
}

func TestRunbookDamagedDisk(t *testing.T) {
	c := formCluster(t, clusterOptions{env: small()})
	for i := range 20 {
		c.nodes[2].put(fmt.Sprint("k", i), string(noise(1<<10, "v")))
	}
	victim := c.nodes[2]
	victim.stop()
	awaitDiagnosis(t, "A member is down", "--endpoint", c.nodes[0].addr, "--data-dir", victim.dir)
	flip(t, files(t, victim.dir, "wal/0*.log")[0], 200)
	if victim.start(); victim.wait() != 1 {
		t.Fatal("the node does not refuse its log")
	}
	c.runbook("damaged-disk", "A damaged disk", 0, victim).run()
	c.awaitMembers(c.nodes, c.nodes...)
	victim.get("/v1/kv/k19").want(200)
}

func TestRunbookStoreAway(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	folder := t.TempDir()
	mount := func(target string) {
		if err := errors.Join(os.Symlink(target, store+".new"), os.Rename(store+".new", store)); err != nil {
			t.Fatal(err)
		}
	}
	mount(folder)
	c := formCluster(t, clusterOptions{env: append(small(), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_INTERVAL=50ms", "SCRIBE_TIER_POLICY_MIN_AGE=0")})
	first := c.nodes[0]
	first.put("before", "v")
	first.seal()
	first.publish()
	mount(store + ".away")
	first.put("meanwhile", "v")
	first.seal()
	c.runbook("store-away", "The store is away", 0, first).run()
	mount(folder)
	c.runbook("store-back", "", 0, first).run()
	if code, out, stderr := run(t, nil, "scribe", "get", "meanwhile", "--bucket", store); code != 0 {
		t.Errorf("exit %d, %s%s", code, out, stderr)
	}
}

func TestRunbookRestoreElsewhere(t *testing.T) {
	old, c := start(t, options{env: small()}), newCluster(t, clusterOptions{env: small()})
	old.put("k", "v")
	r := c.runbook("restore-elsewhere", "A restore elsewhere", 1, c.nodes[0])
	r.backup = filepath.Join(t.TempDir(), "backup")
	if out, err := old.shell(".bin/scribe backup " + r.backup); err != nil {
		t.Fatal(err, out)
	}
	old.kill()
	r.run()
	c.nodes[2].get("/v1/kv/k").want(200).wantBody("v")
	c.nodes[2].put("after", "x")
}
