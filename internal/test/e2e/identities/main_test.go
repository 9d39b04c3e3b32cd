// Package identities runs the recipes of docs/operations/identities.md with Vault, oauth2-proxy, nginx,
// an OpenID provider and Chromium. Run it with make test-identities.
package identities

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
