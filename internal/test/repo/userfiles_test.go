package repo

import (
	"os"
	"regexp"
	"testing"
)

// TestUsersFilesGoThroughUserfile checks that no command or client writes a user's file by itself.
func TestUsersFilesGoThroughUserfile(t *testing.T) {
	checked := []string{"client", "cmd/scribe", "embedded", "internal/admin", "internal/payments", "internal/security/certs", "internal/security/trust"}
	exempt := []string{
		// These write into a data directory, or into a copy of one.
		"cmd/scribe/audit_tamper.go", "cmd/scribe/key_recover.go", "internal/admin/audit/export.go",
		"internal/admin/audit/catalog_files.go", // a cache in a directory of its own
		"internal/admin/lake/folder.go",         // an object store, which never replaces a file
	}
	replaces := regexp.MustCompile(`\b(os\.(WriteFile|Create|Rename)|vfs\.WriteFileAtomic)\(|os\.OpenFile\(.*O_(TRUNC|EXCL)`)
	for _, f := range sourceFiles(t) {
		if f.isTest || !isUnder(f.name, checked) || isUnder(f.name, exempt) {
			continue
		}
		text, err := os.ReadFile(f.name)
		if err != nil {
			t.Fatal(err)
		}
		if call := replaces.Find(text); call != nil {
			t.Errorf("%s uses %s: write a user's file with package userfile", f.name, call)
		}
	}
}
