package e2e

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// A runbook runs the marked commands of docs/runbook.md against a cluster. Node n represents the
// documented address 10.NET.0.n. Commands on a data directory run once for each node in on.
type runbook struct {
	c     *Cluster
	lines []string
	net   int
	on    []*Peer

	state       string // heading that the next scribe doctor must report first; empty if healthy
	SetClock    func() // replaces timedatectl
	DeleteFiles func() // deletes unrelated files, after du has shown what uses the space
}

func (c *Cluster) Runbook(name, state string, net int, on ...*Peer) *runbook {
	c.T.Helper()
	text := strings.Join(Commands(c.T.(*testing.T), "docs/runbook.md", name), "\n")
	if !strings.Contains(text, "scribe doctor") {
		c.T.Fatalf("docs/runbook.md has no scribe doctor in %s", name)
	}
	return &runbook{c: c, lines: strings.Split(strings.ReplaceAll(text, "\\\n", ""), "\n"), net: net, on: on, state: state}
}

// Run executes the lines in order, then waits until the nodes are ready and agree.
func (r *runbook) Run() {
	r.c.T.Helper()
	for _, line := range r.lines {
		on := r.on[:1]
		if strings.HasPrefix(line, "scribe-node") {
			on = []*Peer{r.c.Nodes[strings.Fields(line)[2][0]-'1']} // --node-id N comes first
		} else if strings.Contains(line, "/var/lib/scribe") {
			on = r.on
		}
		for _, p := range on {
			pairs := []string{"/var/lib/scribe", p.Dir}
			for _, p := range r.c.Nodes {
				pairs = append(pairs, fmt.Sprintf("10.%d.0.%d:8001", r.net, p.ID), p.Addr, fmt.Sprintf("10.%d.0.%d:9001", r.net, p.ID), p.Raft)
			}
			r.step(p, strings.Fields(strings.NewReplacer(pairs...).Replace(line)))
		}
	}
	r.c.AwaitReady(r.c.RunningNodes()...)
	r.c.AwaitAgreement(r.c.RunningNodes()...)
}

// step runs one command as if on the machine of p.
func (r *runbook) step(p *Peer, args []string) {
	t := r.c.T
	t.Helper()
	switch {
	case args[0] == "scribe-node":
		if slices.Contains(args, "--join") {
			r.c.AwaitReady(r.c.RunningNodes()...)
		}
		p.Args = append([]string{"--raft-listen", p.Raft}, args[1:]...)
		p.Start()
	case args[0] == "timedatectl":
		r.SetClock()
	case slices.Contains([]string{"df", "du", "date", "mv"}, args[0]):
		Eventually(t, func() string { // du fails if the node removes a file concurrently
			if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
				return fmt.Sprintf("%s: %v, %s", args, err, out)
			}
			return ""
		})
		if args[0] == "du" {
			r.DeleteFiles()
		}
	case args[1] == "doctor":
		AwaitDiagnosis(t, r.state, args[2:]...)
		r.state = ""
	case args[1] == "recover":
		for _, p := range r.c.RunningNodes() {
			p.Kill()
		}
		r.c.Recover(p, args[3:]...)
	default:
		r.c.AwaitReady(r.c.RunningNodes()...)
		want := 0
		if slices.Equal(args[1:], []string{"fsck", p.Dir}) {
			want = 5
		}
		if code, out, stderr := Run(t, nil, args[0], args[1:]...); code != want {
			t.Fatalf("%s: exit %d, %s%s", args, code, out, stderr)
		}
	}
}

// AwaitDiagnosis waits until scribe doctor reports heading first and otherwise only notices. If
// heading is empty, it must report only notices.
func AwaitDiagnosis(t testing.TB, heading string, args ...string) (out string) {
	t.Helper()
	Eventually(t, func() string {
		code, stdout, stderr := Run(t, nil, "scribe", append([]string{"doctor", "--json"}, args...)...)
		var report struct {
			Findings []struct{ Urgency, Heading string }
		}
		out = stdout
		if json.Unmarshal([]byte(out), &report) != nil {
			t.Fatalf("exit %d, %s%s", code, out, stderr)
		}
		named := ""
		for _, f := range report.Findings {
			if f.Urgency != "notice" {
				named += f.Heading
			}
		}
		if named != heading || code != min(len(heading), 1) || (heading != "" && report.Findings[0].Heading != heading) {
			return fmt.Sprintf("want %q: exit %d, %s", heading, code, out)
		}
		return ""
	})
	t.Log(out)
	return out
}
