// Package smoke has the tests that `make test` and `make test-slow` run: a cluster forms, survives
// kills, follows the OpenAPI document, uses S3 and is restored.
package smoke

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
