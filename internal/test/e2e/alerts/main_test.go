// Package alerts tests the alert rules and dashboards against real processes.
package alerts

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
