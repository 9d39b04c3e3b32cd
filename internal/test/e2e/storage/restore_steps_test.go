package storage

import (
	"math"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// awaitSteps waits until scribe disaster prints the given state of the original and the remaining steps.
func awaitSteps(t *testing.T, p *e2e.Peer, original, remaining string) {
	t.Helper()
	e2e.Eventually(t, func() string {
		if out := p.CLI(0, "disaster"); !strings.HasSuffix(out, "original  "+original+"\nremaining "+remaining) {
			return out
		}
		return ""
	})
}

func wantBackupAlert(t *testing.T, p *e2e.Peer, want bool) {
	t.Helper()
	if age := p.MustMetric("scribe_backup_age_seconds"); math.IsInf(age, 1) != want {
		t.Errorf("node %d reports the backup age %v", p.ID, age)
	}
}

// TestStepsBelongToOneRestore follows the checklist through a restore, the replacement of the restored
// node, a recovery, and a restore of a backup that contains a finished list.
func TestStepsBelongToOneRestore(t *testing.T) {
	t.Parallel()
	backup, original := t.TempDir(), e2e.Start(t, e2e.Options{Env: e2e.SmallFiles()})
	original.Put("k", "v")
	original.CLI(0, "backup", backup)
	if out := original.CLI(1, "disaster", "declare-lost", "--yes"); !strings.Contains(out, "does not come from a restore") {
		t.Errorf("a ledger that was never restored: %s", out)
	}
	original.Kill()

	c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles()})
	first := c.Nodes[0]
	e2e.WantOutput(t, nil, 0, "restore "+backup+" "+first.Dir)
	first.Args = []string{"--listen", first.Addr, "--raft-listen", first.Raft} // without the list of initial members
	first.Start()
	c.AwaitReady(first)
	wantBackupAlert(t, first, true)
	if out := first.CLI(0, "doctor"); !strings.Contains(out, "declare-lost") || strings.Contains(out, "--take-over") {
		t.Errorf("before the declaration:\n%s", out)
	}
	first.CLI(2, "disaster", "done", "backup")
	first.CLI(0, "disaster", "declare-lost", "--yes")
	e2e.WantOutput(t, nil, 1, "doctor --endpoint "+first.Addr, "scribe backup dir:"+backup+" --take-over")
	first.Put("k", "w")
	first.Seal() // so that the list is in the manifest

	for range 2 {
		joiner := c.AddJoiner(first)
		joiner.Start()
		c.AwaitReady(joiner)
	}
	c.AwaitMembers(c.Nodes, c.Nodes...)
	second, third := c.Nodes[1], c.Nodes[2]
	third.CLI(0, "disaster", "done", "verifier-key")
	for _, p := range c.Nodes {
		p.Kill()
	}
	e2e.StartEach(second, third)
	c.AwaitReady(second, third)
	awaitSteps(t, second, "declared lost", "backup")
	wantBackupAlert(t, second, true)
	second.CLI(0, "backup", backup, "--take-over")
	awaitSteps(t, second, "declared lost", "none")
	wantBackupAlert(t, second, false)

	// The old key endorses the recovery, so clients need no new key. The former backup no longer counts.
	second.Kill()
	third.Kill()
	c.Recover(second, "--yes")
	second.Start()
	c.AwaitReady(second)
	awaitSteps(t, second, "not declared lost", "backup")
	wantBackupAlert(t, second, true)
	second.CLI(0, "disaster", "done", "no-backup")
	if _, err := second.Metric("scribe_backup_age_seconds"); err == nil {
		t.Error("a ledger that is meant to have no backup reports its age")
	}

	again := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1, Env: e2e.SmallFiles(), Args: []string{"--restore-from", backup}})
	awaitSteps(t, again.Nodes[0], "not declared lost", "backup, verifier-key")
}
