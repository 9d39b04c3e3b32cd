// Package cli tests the commands that read, import and export data, package embedded, and installation.
package cli

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
