//go:build alerts

package alerts

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A drill injects faults into a cluster that Prometheus monitors with the shipped rules and
// shortened durations. A healthy ledger in the same job must neither mask an alert nor trigger one.
type drill struct {
	t       *testing.T
	c       *e2e.Cluster
	monitor monitor
	shell   *e2e.Sample
	provoke func()            // called repeatedly while waiting for an alert; may be nil
	system  map[string]func() // stubs for commands that would modify this machine
}

// newDrill monitors a healthy cluster and any other jobs that belong to it.
func newDrill(t *testing.T, c *e2e.Cluster, others ...otherJob) *drill {
	c.AwaitReady(c.Nodes...)
	d := &drill{t: t, c: c, system: map[string]func(){}, shell: &e2e.Sample{Process: &e2e.Process{T: t}, Work: t.TempDir()}}
	d.shell.Env = []string{"PATH=" + e2e.BinDir() + ":" + os.Getenv("PATH"), "XDG_CONFIG_HOME=" + d.shell.Work,
		"SCRIBE_ENDPOINT=" + strings.Join(addressesOf(c), ","), "HOST=127.0.0.1"}
	d.system["systemctl start scribe"] = func() {
		for _, p := range c.Nodes {
			if !p.IsRunning() {
				p.Start()
			}
		}
	}
	d.system["systemctl restart scribe"] = func() {
		for _, p := range c.Nodes {
			p.Stop()
			p.Start()
			c.AwaitReady(p)
		}
	}
	d.monitor = startMonitor(t, shortenDurations(repositoryFile(t, rulesFile)), "1s",
		map[string][]string{"drill": addressesOf(c), "bystander": {e2e.Start(t, e2e.Options{Env: e2e.SmallFiles(), Quiet: true}).Addr}},
		others...)
	t.Cleanup(func() {
		d.monitor.wantEvaluated()
		t.Logf("alerts fired: %v", d.monitor.alertsEverIn("firing", "drill"))
		if fired := d.monitor.alertsEverIn("firing", "bystander"); len(fired) > 0 {
			t.Errorf("alerts fired for the healthy ledger: %v", fired)
		}
	})
	return d
}

// awaitAlert waits until an alert fires.
func (d *drill) awaitAlert(alert string) {
	d.t.Helper()
	var texts []string
	d.monitor.await(alert+" fires", func() bool {
		if texts = d.monitor.summaries(alert, "drill"); texts == nil && d.provoke != nil {
			d.provoke()
		}
		return texts != nil
	})
	if regexp.MustCompile(`^ |  | \.|\(\)|<|%!`).MatchString(texts[0]) {
		d.t.Errorf("the summary has an unexpanded value: %s", texts[0])
	}
	d.t.Logf("%s fires: %s", alert, texts[0])
}

// respond waits for an alert, runs its documented commands for node p, and waits for the alert to
// resolve. The output must match the regexp WantOutput. If byHand is not nil, it performs the
// manual steps of the section after the read-only commands.
func (d *drill) respond(alert string, p *e2e.Peer, wantOutput string, byHand func()) {
	d.t.Helper()
	d.awaitAlert(alert)
	d.shell.Env = append(d.shell.Env, "NODE="+p.URL(""), "DATA="+p.Dir, fmt.Sprint("MEMBER=", p.ID), fmt.Sprint("PID=", p.Pid()))
	looks := regexp.MustCompile(`^(curl|journalctl|df|ls|date|scribe (status|tier status|audit|checkpoint|export))\b|^scribe upgrade$|^scribe region($| --)`)
	printed := ""
	for _, line := range alertSteps(d.t, alert) {
		if byHand != nil && !looks.MatchString(line) {
			byHand()
			byHand = nil
		}
		code, out := d.step(line, p)
		d.t.Logf("$ %s\n%s", line, out[max(0, len(out)-700):])
		// A read-only command may report the fault in its exit status, but not a usage error.
		if code != 0 && (!looks.MatchString(line) || code == 2 || code == 127) {
			d.t.Fatalf("%s: exit status %d", line, code)
		}
		printed += out
	}
	if byHand != nil {
		byHand()
	}
	if !regexp.MustCompile(wantOutput).MatchString(printed) {
		d.t.Errorf("output of the commands for %s does not match %q", alert, wantOutput)
	}
	// An alert also resolves when its node goes down, so check that all nodes serve.
	d.monitor.await(alert+" ends", func() bool {
		return len(d.monitor.query(`ALERTS{alertname="`+alert+`"}`)) == 0 &&
			len(d.monitor.query(`scribe_health_problem{cluster="drill", part="serving"} == 0`)) == len(d.c.RunningNodes())
	})
	d.t.Logf("%s resolved", alert)
}

// step runs one documented command, or its stub.
func (d *drill) step(line string, p *e2e.Peer) (code int, out string) {
	switch strings.Fields(line)[0] {
	case "journalctl":
		return 0, p.Log.Tail(8 << 10)
	case "systemctl", "timedatectl":
		if d.system[line] == nil {
			d.t.Fatalf("no stub for %s", line)
		}
		d.system[line]()
		return 0, ""
	}
	return d.shell.Try(strings.ReplaceAll(line, "/var/lib/scribe", "$DATA"))
}

// restartAuxiliary starts a stopped process again, with the same arguments.
func restartAuxiliary(t *testing.T, stopped *e2e.Process) {
	startAuxiliary(t, stopped.Addr, stopped.Cmd.Path, stopped.Cmd.Args[1:]...)
}

// wantOnly fails the test if any other alert has fired or been pending for the job.
func (d *drill) wantOnly(alert, job string) {
	d.t.Helper()
	if others := d.monitor.query(fmt.Sprintf(`count_over_time(ALERTS{job=%q, alertname!=%q}[1y])`, job, alert)); len(others) > 0 {
		d.t.Errorf("other alerts for %s: %v", job, others)
	}
}

// protect gives the ledger an admin key, which the monitor and the documented commands then use.
func (d *drill) protect() {
	secret := client.DrawSecret()
	e2e.SaveText(d.t, d.monitor.keyFile, secret)
	d.shell.Env = append(d.shell.Env, "SCRIBE_KEY="+secret)
	admin, err := client.New([]string{d.c.Leader().URL("")}, client.Options{})
	d.check(err)
	defer admin.Close()
	_, err = admin.AddKey(d.t.Context(), client.NewAccessKey{AccessKey: client.AccessKey{Name: "admin", Role: "admin"}, Secret: secret})
	d.check(err)
}

func (d *drill) mustRun(line string) {
	d.t.Helper()
	if code, out := d.shell.Try(line); code != 0 {
		d.t.Fatalf("%s: exit status %d\n%s", line, code, out)
	}
}

// addEnv adds variables to the environment of all nodes from their next start.
func (d *drill) addEnv(env ...string) { d.c.Opts.Env = append(d.c.Opts.Env, env...) }

func (d *drill) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// alertSteps returns the commands in an alert's section of "docs/alerts.md".
func alertSteps(t *testing.T, alert string) (lines []string) {
	before, section, _ := strings.Cut(repositoryFile(t, alertsPage), "### "+alert+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	first := 1 + strings.Count(before, "\n")
	for _, b := range e2e.ShellBlocks(t)[alertsPage] {
		if b.Test == "alert" && b.At > first && b.At < first+strings.Count(section, "\n") {
			lines = append(lines, b.Lines...)
		}
	}
	return lines
}
