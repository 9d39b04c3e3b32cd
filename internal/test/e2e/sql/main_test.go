//go:build sql

// Package sql exchanges data with Parquet readers, PostgreSQL and Amazon's Ion library. Run it with make test-sql.
package sql

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }

// inRepository returns the absolute path of a file, which must exist.
func inRepository(t *testing.T, name string) string {
	path, err := filepath.Abs(filepath.Join("../../../..", name))
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		t.Fatalf("%v; run make test-sql", err)
	}
	return path
}

// python returns an interpreter with the Python SDK and the packages of requirements.txt.
func python(t *testing.T) string { return inRepository(t, ".bin/sql-tools/bin/python") }
