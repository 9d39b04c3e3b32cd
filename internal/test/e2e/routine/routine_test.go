//go:build upgrade

package routine

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestRoutineEvents runs no command that repairs anything. After each event the cluster must become
// healthy, erase a person and take a backup.
func TestRoutineEvents(t *testing.T) {
	if *e2e.Older == "" {
		t.Fatal("set -older to the directory with the previous release's binaries")
	}
	shop := startTenant(startProduction(t))
	events := []struct {
		name    string
		happen  func(*tenant)
		isMoved bool // the erased keys are kept for seven days
	}{
		{"upgrade", upgrade, false},
		{"power-cut", cutPower, false},
		{"move", move, true},
		{"replacement", replaceMember, true},
		{"outage", loseS3, true},
		{"full-disk", fillDisk, true},
	}
	for _, e := range events {
		shop.addPerson(e.name)
	}
	shop.mustRun("admin", "backup", shop.Backup)
	shop.startStreams()
	for _, e := range events {
		shop.awaitWrites()
		began := time.Now()
		e.happen(shop)
		shop.awaitHealth()
		shop.awaitWrites()
		shop.addPerson("after-" + e.name)
		erasure := shop.erase(e.name)
		if week := time.Now().UTC().AddDate(0, 0, 7); e.isMoved != (strings.Contains(erasure, week.Format(time.DateOnly)) ||
			strings.Contains(erasure, week.Add(-time.Hour).Format(time.DateOnly))) {
			t.Errorf("after the %s, the erasure says:\n%s", e.name, erasure)
		}
		backup := shop.mustRun("admin", "backup", shop.Backup)
		shop.awaitHealth()
		t.Logf("%s: %v\n%s%s", e.name, time.Since(began).Round(time.Second), erasure, backup)
	}
	shop.checkWrites()
	for _, e := range events {
		shop.wantErased("shop/people/" + e.name)
	}
	shop.mustRun("admin", "backup", shop.Backup)
	shop.mustRun("", "fsck", "--bucket", shop.Backup)
	if got, want := shop.mustRun("", "get", balanceKey, "--bucket", shop.Backup), fmt.Sprint(shop.streams[0].acked.Load()); got != want {
		t.Errorf("the backup has the balance %s, want %s", got, want)
	}
	shop.awaitHealth()
	shop.mustRun("admin", "doctor")
	if *idle > 0 {
		time.Sleep(time.Minute) // the last uploads
		before := shop.s3.Requests.Load()
		time.Sleep(*idle)
		t.Logf("the idle cluster makes %.0f requests a day", float64(shop.s3.Requests.Load()-before)*24/idle.Hours())
	}
}

func (n *tenant) addPerson(name string) {
	n.t.Helper()
	n.mustRun("shop", "put", "shop/people/"+name, name, "--subject", name)
}

func (n *tenant) erase(name string) string {
	n.t.Helper()
	out := n.mustRun("shop", "erase", name, "--yes")
	n.wantErased("shop/people/" + name)
	return out
}

func upgrade(n *tenant) {
	for _, m := range n.members {
		m.Stop()
		m.binDir = ""
		n.start(m)
		n.awaitHealth()
	}
	n.isUpgraded.Store(true)
	e2e.Eventually(n.t, func() string { // the members report their levels
		if status, out := n.run("admin", "upgrade", "confirm"); status != 0 {
			return out
		}
		return ""
	})
}

func cutPower(n *tenant) { restartAll(n, func(*member) {}) }

func move(n *tenant) {
	restartAll(n, func(m *member) {
		testkit.NoError(n.t, os.Rename(n.disk.Outside(m.dir), n.disk.Outside("new-"+m.dir)))
		m.host, m.dir = "new-"+m.host, "new-"+m.dir
	})
}

// restartAll kills all members at once, and starts them after a change.
func restartAll(n *tenant, change func(*member)) {
	for _, m := range n.members {
		m.Signal(syscall.SIGKILL)
	}
	for _, m := range n.members {
		m.Wait()
		change(m)
	}
	for _, m := range n.members {
		n.start(m)
	}
}

func replaceMember(n *tenant) {
	lost := n.members[2]
	lost.Kill()
	testkit.NoError(n.t, os.RemoveAll(n.disk.Outside(lost.dir)))
	n.members = n.members[:2]
	n.awaitWrites()
	n.mustRun("admin", "leave", fmt.Sprint(lost.id))
	n.addMember(4, "", "--join", n.URL(1), "--join-key-file", n.File("admin.key"))
}

// loseS3 checks that the outage is reported, and stops neither the streams nor an erasure.
func loseS3(n *tenant) {
	n.addPerson("leaver")
	n.s3.IsDown.Store(true)
	end := time.Now().Add(*outage)
	n.awaitProblem("store_unavailable")
	n.erase("leaver")
	for n.awaitWrites(); time.Now().Before(end); {
		n.awaitWrites()
	}
	n.s3.IsDown.Store(false)
}

func fillDisk(n *tenant) {
	e2e.Eventually(n.t, func() string {
		// The members may still be evicting the outage's segments, which frees more than their reserve.
		n.disk.Fill(n.t)
		return n.checkProblem("disk_full")
	})
	n.disk.Free(n.t)
}
