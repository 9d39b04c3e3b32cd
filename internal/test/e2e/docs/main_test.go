// Package docs runs the commands of the documentation and checks its links.
package docs

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
