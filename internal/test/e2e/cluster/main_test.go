// Package cluster tests bootstrap, membership, recovery and upgrades, and consistency under faults.
package cluster

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
