//go:build unix

package embedded

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestHungBackupFolder replaces a backup's files with pipes. As on a hung network mount, opening one
// blocks and cannot be interrupted.
func TestHungBackupFolder(t *testing.T) {
	s := newBackupSite(t)
	s.write("alice")
	s.backUp(BackupOptions{})
	files, err := filepath.Glob(filepath.Join(s.dest, "*.json"))
	testkit.NoError(t, err)
	for _, name := range files {
		testkit.NoError(t, errors.Join(os.Remove(name), syscall.Mkfifo(name, 0o600)))
		t.Cleanup(func() { // a writer releases the abandoned readers
			f, err := os.OpenFile(name, os.O_RDWR, 0)
			testkit.NoError(t, errors.Join(err, f.Close()))
		})
	}
	for name, call := range map[string]func(context.Context) (BackupInfo, error){
		"backup": func(ctx context.Context) (BackupInfo, error) { return Backup(ctx, s.Client, s.dest, BackupOptions{}) },
		"restore": func(ctx context.Context) (BackupInfo, error) {
			return Restore(ctx, s.dest, t.TempDir(), RestoreOptions{})
		},
	} {
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		if _, err := call(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: %v", name, err)
		}
		cancel()
	}
}
