//go:build upgrade

// Package listings compares what the listing commands print to a pipe with the output of the last
// release's scribe, on which scripts rely. `make compat-listings` runs it.
package listings

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
