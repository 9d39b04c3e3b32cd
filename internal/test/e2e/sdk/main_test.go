// Package sdk runs one set of scenarios with the Go, Python and TypeScript clients.
package sdk

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
