package security

import (
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestHonestLedgerIsNoViolation(t *testing.T) {
	t.Parallel()
	s, dir := e2e.Start(t, e2e.Options{}), t.TempDir()
	backup, state := filepath.Join(dir, "backup"), filepath.Join(dir, "state")
	s.Put("a", "1")
	s.CLI(0, "backup", backup)
	s.Put("b", "2")
	key := s.VerifierKey()
	s.CLI(0, "verify", "b", "--key", key, "--state", state)
	s.CLI(8, "verify", "a", "--bucket", backup, "--key", key, "--state", state, "--detailed-exit-codes")
	wantText(t, s.CLI(1, "get", "a", "--key", key, "--max-staleness", "10s"), "no signed time")
}

// TestRetiredKeyVerifiesNoNewHistory retires a key before scribe first sees the ledger.
func TestRetiredKeyVerifiesNoNewHistory(t *testing.T) {
	t.Parallel()
	file, retired := e2e.Keygen(t, "example.com/ledger")
	o, dir := e2e.Options{Args: []string{"--signing-key-file", file}}, t.TempDir()
	honest, other := e2e.Start(t, o), e2e.Start(t, o)
	run := func(want int, args ...string) {
		t.Helper()
		if code, _, printed := e2e.Run(t, []string{"HOME=" + dir, "XDG_CONFIG_HOME=" + dir}, "scribe", args...); code != want {
			t.Errorf("%q: exit %d, want %d: %s", args, code, want, printed)
		}
	}
	old, forged, state := filepath.Join(dir, "old"), filepath.Join(dir, "forged"), filepath.Join(dir, "state")
	honest.Put("a", "1")
	honest.CLI(0, "verify", "a", "--key", retired, "--save", old)
	honest.CLI(0, "signing", "rotate", "--overlap", "0s")
	honest.CLI(0, "signing", "rotate", "--overlap", "0s")
	honest.Put("b", "2")
	run(0, "verify", "b", "--endpoint", honest.URL(""))
	run(0, "verify", "b", "--endpoint", honest.URL(""), "--state", state)
	for range 10 {
		other.Put("a", "forged")
	}
	other.CLI(0, "verify", "a", "--key", retired, "--save", forged, "--state", filepath.Join(dir, "other"))

	run(1, "verify", "a", "--endpoint", other.URL(""))
	run(5, "verify", "a", "--endpoint", other.URL(""), "--key", retired)
	run(5, "get", "a", "--endpoint", other.URL(""), "--key", retired)
	run(5, "verify", "--proof", forged, "--key", retired)
	run(0, "verify", "--proof", old, "--key", retired)
	wantText(t, other.CLI(5, "verify", "a", "--key", retired, "--state", state), "not by a trusted key")
}
