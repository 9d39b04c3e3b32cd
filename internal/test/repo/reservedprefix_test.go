package repo

import (
	"os"
	"regexp"
	"testing"
)

// TestNoCommandAssumesTheReservedPrefix checks that commands and clients ask the ledger for its reserved prefix.
func TestNoCommandAssumesTheReservedPrefix(t *testing.T) {
	checked := []string{"client", "cmd/scribe", "embedded", "internal/admin", "internal/payments", "internal/server/gateway"}
	exempt := []string{
		"client/admin_caller.go",        // for a node that does not report the prefix
		"cmd/scribe/key_access.go",      // the help of --reserved-prefix
		"internal/admin/history/own.go", // the rule itself
	}
	assumes := regexp.MustCompile(`\baccess\.DefaultPrefix\b|"scribe/audit`)

	for _, f := range sourceFiles(t) {
		if f.isTest || !isUnder(f.name, checked) || isUnder(f.name, exempt) {
			continue
		}
		text, err := os.ReadFile(f.name)
		if err != nil {
			t.Fatal(err)
		}
		if use := assumes.Find(text); use != nil {
			t.Errorf("%s uses %s: a ledger can have another reserved prefix, so use history.FindOwnRecords", f.name, use)
		}
	}
}
