package security

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A second restore of a backup lacks what the first one has signed, although it matches the checkpoint.
func TestLeftoverLastCheckpointSignsNoFork(t *testing.T) {
	t.Parallel()
	const origin = "example.com/ledger"
	keyFile, _ := e2e.Keygen(t, origin)
	backup, last := filepath.Join(t.TempDir(), "backup"), filepath.Join(t.TempDir(), "last.checkpoint")
	original := e2e.Start(t, e2e.Options{Args: []string{"--signing-key-file", keyFile}})
	original.Put("k", "v")
	original.CLI(0, "backup", backup)
	testkit.NoError(t, os.WriteFile(last, []byte(original.AwaitSigned()), 0o600))
	original.Stop()

	args := []string{"--restore-from", backup, "--signing-key-file", keyFile, "--last-checkpoint", last}
	signWrite := func(dir string) (signedAs, usedDir string) {
		s := e2e.Start(t, e2e.Options{Dir: dir, Args: args})
		defer s.Stop()
		s.Put("k", s.Dir)
		signedAs, _, _ = strings.Cut(s.AwaitSigned(), "\n")
		return signedAs, s.Dir
	}
	first, dir := signWrite("")
	restarted, _ := signWrite(dir)
	if first != origin || restarted != origin {
		t.Errorf("the first restore signs as %s, and after a restart as %s", first, restarted)
	}
	if second, _ := signWrite(""); second == origin {
		t.Error("the second restore has signed a fork")
	}
}
