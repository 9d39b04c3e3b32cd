// Package keys tests master keys that come from a key service, and wrapped signing keys.
package keys

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
