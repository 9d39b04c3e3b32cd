package storage

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// lastBackup returns when a node's /health says that the last backup was completed, or "".
func lastBackup(t *testing.T, p *e2e.Peer) string {
	var health struct {
		Backup struct {
			At string `json:"completed_at"`
		}
	}
	if err := p.GetJSON("/health", &health); err != nil {
		t.Fatal(err)
	}
	return health.Backup.At
}

func TestBackupTimeIsSharedAndKept(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.SmallFiles()})
	c.Leader().Put("k", "v")
	server, absent := c.Except(c.Leader())[0], c.Except(c.Leader())[1]
	absent.Kill()
	server.Do("POST", "/v1/admin/backup", nil).WantStatus(200)
	if _, err := server.Metric("scribe_backup_age_seconds"); err == nil || lastBackup(t, server) != "" {
		t.Fatal("a snapshot that was never confirmed counts as a backup")
	}
	server.CLI(0, "backup", filepath.Join(t.TempDir(), "backup"))
	server.MustMetric("scribe_backup_age_seconds")
	want := lastBackup(t, server)
	absent.Start()
	c.AwaitReady(c.Nodes...)
	e2e.Eventually(t, func() string {
		for _, p := range c.Nodes {
			if _, err := os.Stat(filepath.Join(p.Dir, "LAST_BACKUP")); err != nil {
				return err.Error()
			}
		}
		return ""
	})
	for _, p := range c.Nodes {
		p.Kill()
	}
	others := c.Except(server)
	for _, p := range others {
		p.Start()
	}
	c.AwaitReady(others...)
	for _, p := range others {
		if got := lastBackup(t, p); got != want {
			t.Errorf("node %d has the time %q, want %q", p.ID, got, want)
		}
	}
}

// A program that does not confirm its backups would never remove erased subject keys from them.
func TestSubjectKeysNeedAConfirmingBackup(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	s.Put("k", "v")
	s.Do("POST", "/v1/admin/backup", []byte(`{"subject_keys":true}`)).WantProblem(400, "bad_request")
	s.Do("POST", "/v1/admin/backup", []byte(`{"subject_keys":true,"confirms":true}`)).WantStatus(200)
}
