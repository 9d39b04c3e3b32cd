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

// A runbook runs the marked commands of docs/runbook.md against a cluster. Node n stands in for the
// documented address 10.NET.0.n. Commands on a data directory run once for each node in on.
type runbook struct {
	c     *cluster
	lines []string
	net   int
	on    []*peer

	state    string // heading that the next scribe doctor must report first; empty if healthy
	backup   string // replaces /mnt/backup
	setClock func() // replaces timedatectl
}

func (c *cluster) runbook(name, state string, net int, on ...*peer) *runbook {
	c.t.Helper()
	text := strings.Join(commands(c.t.(*testing.T), "docs/runbook.md", name), "\n")
	if !strings.Contains(text, "scribe doctor") {
		c.t.Fatalf("docs/runbook.md has no scribe doctor in %s", name)
	}
	return &runbook{c: c, lines: strings.Split(strings.ReplaceAll(text, "\\\n", ""), "\n"), net: net, on: on, state: state}
}

// run executes the lines in order, then waits until the nodes are ready and agree.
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
	r.c.awaitReady(r.c.runningNodes()...)
	r.c.awaitAgreement(r.c.runningNodes()...)
}

// step runs one command as if on the machine of p.
func (r *runbook) step(p *peer, args []string) {
	t := r.c.t
	t.Helper()
	switch {
	case args[0] == "scribe-node":
		if slices.Contains(args, "--join") {
			r.c.awaitReady(r.c.runningNodes()...)
		}
		p.args = append([]string{"--raft-listen", p.raft}, args[1:]...)
		p.start()
	case args[0] == "timedatectl":
		r.setClock()
	case slices.Contains([]string{"df", "du", "date", "mv"}, args[0]):
		eventually(t, func() string { // du fails if the node removes a file concurrently
			if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
				return fmt.Sprintf("%s: %v, %s", args, err, out)
			}
			return ""
		})
	case args[1] == "doctor":
		awaitDiagnosis(t, r.state, args[2:]...)
		r.state = ""
	case args[1] == "recover":
		for _, p := range r.c.runningNodes() {
			p.kill()
		}
		r.c.recover(p, args[3:]...)
	default:
		r.c.awaitReady(r.c.runningNodes()...)
		want := 0
		if slices.Equal(args[1:], []string{"fsck", p.dir}) {
			want = 5
		}
		if code, out, stderr := run(t, nil, args[0], args[1:]...); code != want {
			t.Fatalf("%s: exit %d, %s%s", args, code, out, stderr)
		}
	}
}

// awaitDiagnosis waits until scribe doctor reports heading first and otherwise only notices. If
// heading is empty, it must report only notices.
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

func TestRunbookCorruptDisk(t *testing.T) {
	c := formCluster(t, clusterOptions{env: smallFiles()})
	for i := range 20 {
		c.nodes[2].put(fmt.Sprint("k", i), string(noise(1<<10, "v")))
	}
	victim := c.nodes[2]
	victim.stop()
	awaitDiagnosis(t, "A member is down", "--endpoint", c.nodes[0].addr, "--data-dir", victim.dir)
	flipBit(t, globFiles(t, victim.dir, "wal/0*.log")[0], 200)
	if victim.start(); victim.wait() != 1 {
		t.Fatal("the node started with a corrupt log")
	}
	c.runbook("damaged-disk", "A damaged disk", 0, victim).run()
	c.awaitMembers(c.nodes, c.nodes...)
	victim.get("/v1/kv/k19").wantStatus(200)
}

func TestRunbookStoreUnavailable(t *testing.T) {
	store := filepath.Join(t.TempDir(), "store")
	folder := t.TempDir()
	mount := func(target string) {
		if err := errors.Join(os.Symlink(target, store+".new"), os.Rename(store+".new", store)); err != nil {
			t.Fatal(err)
		}
	}
	mount(folder)
	c := formCluster(t, clusterOptions{env: append(smallFiles(), "SCRIBE_TIER_DIR="+store, "SCRIBE_TIER_POLICY_INTERVAL=50ms", "SCRIBE_TIER_POLICY_MIN_AGE=0")})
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
	old, c := start(t, options{env: smallFiles()}), newCluster(t, clusterOptions{env: smallFiles()})
	old.put("k", "v")
	r := c.runbook("restore-elsewhere", "A restore elsewhere", 1, c.nodes[0])
	r.backup = filepath.Join(t.TempDir(), "backup")
	if out, err := old.shell(".bin/scribe backup " + r.backup); err != nil {
		t.Fatal(err, out)
	}
	old.kill()
	r.run()
	c.nodes[2].get("/v1/kv/k").wantStatus(200).wantBody("v")
	c.nodes[2].put("after", "x")
}
