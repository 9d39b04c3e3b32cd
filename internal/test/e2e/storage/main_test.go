// Package storage tests tiering, backups, erasure, full disks and corruption.
package storage

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
