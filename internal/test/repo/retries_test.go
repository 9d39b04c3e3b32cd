package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"testing"
)

// otherwiseReported lists the functions that log a retry without recording it in a condition.Jobs, and
// how their failure reaches doctor instead.
var otherwiseReported = map[string]string{
	"cmd/scribe-node/join.go: joinCluster":                      "the node does not serve meanwhile",
	"cmd/scribe-node/opennode.go: openNode":                     "the node does not serve meanwhile",
	"cmd/scribe-node/reader.go: openArchive":                    "the node does not serve meanwhile",
	"cmd/scribe-node/restore.go: AccessArchive":                 "the node does not serve meanwhile",
	"cmd/scribe-node/restore.go: fetchAll":                      "the node does not serve meanwhile",
	"internal/cluster/catchup/fetcher.go: pauseAfter":           "catching_up",
	"internal/cluster/catchup/repair.go: beginRepair":           "corrupt",
	"internal/cluster/datadir/identity.go: pruneMovedAddresses": "the caller records it",
	"internal/cluster/datadir/identity.go: updateContacts":      "the caller records it",
	"internal/cluster/datadir/location.go: record":              "the caller records it",
	"internal/cluster/keystore/restoredkeys.go: Run":            "key_store_unavailable",
	"internal/cluster/node/applier.go: step":                    "disk_full",
	"internal/cluster/node/backfill.go: noteOutcome":            "index_stalled",
	"internal/cluster/node/filters.go: finishAttempt":           "not a job: a request starts each attempt",
	"internal/cluster/node/rollback.go: handleRollbackNotice":   "rejected",
	"internal/security/masterkey/source.go: retryUntilLoaded":   "master_key_unavailable",
	"internal/security/signer/fault.go: observeProgress":        "not_signed",
	"internal/security/signer/fetch.go: sendKeyRequests":        "few_key_holders",
	"internal/security/signer/initialkey.go: proposeKeyChange":  "not_signed",
	"internal/security/signer/round.go: collectSignatures":      "not_signed",
	"internal/security/signer/wrapping.go: rewriteKeyFile":      "disk_error, or the code of the cause",
	"internal/server/gateway/keyname.go: learnKeyName":          "not a job of a node",
	"ledger/ledger_worker.go: runSteps":                         "disk_error, compaction_stuck, or the step records it",
	"ledger/write_preconditions.go: retryColdReads":             "store_unavailable",
	"tier/absorbed.go: recordAbsorbed":                          "corrupt",
	"tier/backupfetch.go: fetchAll":                             "store_is_backup",
	"tier/eviction.go: evictFile":                               "store_unavailable",
	"tier/fetch.go: fetchFile":                                  "store_unavailable",
	"tier/publish.go: runPublication":                           "store_unavailable",
	"tier/refill.go: runRefill":                                 "archive_incomplete",
	"tier/scrubrepair.go: repairObject":                         "corrupt",
	"tier/scrubsuspect.go: replaceOutdated":                     "compaction_stuck",
	"tier/scrubunreadable.go: recordUnreadable":                 "checkObject records it",
	"tier/storeaccess.go: openStore":                            "store_unavailable",
	"tier/stranded.go: learnObjects":                            "disk_full",
	"tier/stranded.go: uploadWithoutLog":                        "disk_full",
	"tier/sweep.go: sweepPage":                                  "store_unavailable",
	"tier/upload.go: runUpload":                                 "store_unavailable",
}

// TestRetriedFailuresAreReported finds background work that only logs its failures. Doctor would call a
// node healthy however long such work fails.
func TestRetriedFailuresAreReported(t *testing.T) {
	files := token.NewFileSet()
	unused := maps.Clone(otherwiseReported)
	for _, f := range sourceFiles(t) {
		if f.isTest {
			continue
		}
		parsed, err := parser.ParseFile(files, f.name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range parsed.Decls {
			function, ok := decl.(*ast.FuncDecl)
			if !ok || !hasCall(function, isLogOfRetry) || hasCall(function, isRecordOfJob) {
				continue
			}
			name := f.name + ": " + function.Name.Name
			delete(unused, name)
			if otherwiseReported[name] == "" {
				t.Errorf("%s logs a retry; record the outcome in a condition.Jobs, or list its code in otherwiseReported", name)
			}
		}
	}
	for name := range unused {
		t.Errorf("remove %q from otherwiseReported", name)
	}
}

// hasCall reports whether a function has a method call that matches.
func hasCall(function *ast.FuncDecl, matches func(method *ast.SelectorExpr, args []ast.Expr) bool) bool {
	for n := range ast.Preorder(function) {
		call, ok := n.(*ast.CallExpr)
		if !ok {
			continue
		}
		if method, ok := call.Fun.(*ast.SelectorExpr); ok && matches(method, call.Args) {
			return true
		}
	}
	return false
}

var retryWords = regexp.MustCompile(`will retry|retrying|retry_in`)

func isLogOfRetry(method *ast.SelectorExpr, args []ast.Expr) bool {
	if !slices.Contains([]string{"Debug", "Info", "Warn", "Error"}, method.Sel.Name) {
		return false
	}
	for _, arg := range args {
		for n := range ast.Preorder(arg) {
			if literal, ok := n.(*ast.BasicLit); ok && retryWords.MatchString(literal.Value) {
				return true
			}
		}
	}
	return false
}

func isRecordOfJob(method *ast.SelectorExpr, _ []ast.Expr) bool {
	field, ok := method.X.(*ast.SelectorExpr)
	isJobs := ok && (field.Sel.Name == "jobs" || field.Sel.Name == "Jobs")
	return isJobs && slices.Contains([]string{"Record", "RecordItem", "RecordFinal"}, method.Sel.Name)
}
