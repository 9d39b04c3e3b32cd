// Package security tests access keys, TLS, signing, evidence, and verification against a dishonest server.
package security

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
