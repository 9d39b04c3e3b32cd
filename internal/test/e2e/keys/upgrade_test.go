//go:build upgrade

package keys

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestWrappingWaitsForUpgrade checks that the release in -older, which must be below feature level 8,
// can use the key file until the upgrade is confirmed. `make upgrade` runs it.
func TestWrappingWaitsForUpgrade(t *testing.T) {
	if *e2e.Older == "" {
		t.Skip("set -older to the directory with the previous release's binaries")
	}
	master := newMasterKey()
	service := newScriptService(t, master)
	s := e2e.Start(t, e2e.Options{BinDir: *e2e.Older})
	restart := func(o e2e.Options) {
		s.Stop()
		o.Dir = s.Dir
		s = e2e.Start(t, o)
	}
	verifier := s.VerifierKeys()[0]

	restart(e2e.Options{Env: service.env()})
	s.AwaitLine("the signing key is still stored in plaintext")
	awaitHealth(s, healthy, `"signing_key_not_wrapped"`)
	s.CLI(0, "signing", "rotate")
	restart(e2e.Options{BinDir: *e2e.Older})
	writeAndVerify(s, "downgraded", verifier)

	restart(e2e.Options{Env: service.env()})
	s.AwaitLine("loaded the master keys")
	s.CLI(0, "upgrade", "confirm")
	awaitWrapped(s, master, 2)
}
