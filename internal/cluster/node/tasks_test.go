package node

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
)

// optionsWithStores returns the options of a node that needs every task, except that which restores keys.
func optionsWithStores(t *testing.T) Options {
	opts := testOptions(vfs.NewMem())
	opts.Tier, opts.KeyStore = &tier.Options{Store: newObjects()}, keyStoreOn(t, newObjects(), "a")
	return opts
}

var goroutineCreator = regexp.MustCompile(`(?m)^created by (\S+)`)

// countGoroutines counts the goroutines that this module has started in the caller's synctest bubble, by
// their owner: "table", "ledger", or else the goroutine's stack.
func countGoroutines() map[string]int {
	synctest.Wait()
	dump := make([]byte, 16<<20)
	stacks := strings.Split(string(dump[:runtime.Stack(dump, true)]), "\n\n")
	bubble := regexp.MustCompile(`synctest bubble \d+\b`).FindString(stacks[0]) // the caller's comes first
	isInBubble := regexp.MustCompile(bubble + `\b`).MatchString
	counts := map[string]int{}
	for _, stack := range stacks[1:] {
		switch {
		case !isInBubble(stack), !strings.Contains(stack, "scribe-ledger/scribe/"), strings.Contains(stack, "synctest.Test("):
			// It belongs to a library or to the test.
		case strings.Contains(stack, "node.task.run("):
			counts["table"]++
		case strings.HasSuffix(goroutineCreator.FindString(stack), "/ledger.Open"):
			counts["ledger"]++
		default:
			counts[stack]++
		}
	}
	return counts
}

// TestEveryGoroutineIsATask checks that an idle node has one goroutine for each task, and no other.
func TestEveryGoroutineIsATask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openNode(t, optionsWithStores(t))
		time.Sleep(time.Second)
		want := map[string]int{"ledger": 4} // the flusher, the compactor, the compactor's remover and the warmer
		for _, task := range allTasks() {
			if task.name != "restore-keys" && !task.isRunByLedger {
				want["table"]++
			}
		}
		if got := countGoroutines(); !maps.Equal(got, want) {
			t.Errorf("the goroutines are %v, want %v; declare background work in allTasks", got, want)
		}
		testkit.NoError(t, n.Err())
	})
}

// TestManualStepsLeaveNoGoroutine runs all steps while the bubble's clock stands still.
func TestManualStepsLeaveNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts, now := optionsWithStores(t), time.Unix(1_800_000_000, 0)
		opts.Manual, opts.Seed, opts.Now = true, 1, func() time.Time { return now }
		n, err := Open(opts)
		testkit.NoError(t, err)
		defer n.Close()
		hasWorked := map[string]bool{}
		for range 100 {
			now = now.Add(opts.Heartbeat)
			testkit.NoError(t, n.Driver().Tick())
			for isBusy := true; isBusy; {
				isBusy = false
				for _, step := range AllSteps() {
					worked, err := step.Run(n.Driver())
					testkit.NoError(t, err)
					hasWorked[step.Name] = hasWorked[step.Name] || worked
					isBusy = isBusy || worked
				}
			}
		}
		for _, name := range []string{"backup-time", "survey-holders", "check-master", "resume-erasures", "sweep-keys", "search-keys"} {
			if !hasWorked[name] {
				t.Errorf("the step %s has done no work", name)
			}
		}
		if got := countGoroutines(); len(got) > 0 {
			t.Errorf("goroutines remain: %v", got)
		}
	})
}

func TestEveryTaskReportsItsFailures(t *testing.T) {
	for _, task := range allTasks() {
		if task.failures.jobs == nil && len(task.failures.codes) == 0 {
			t.Errorf("task %s has no failureRoute, so doctor would miss its failures", task.name)
		}
	}
}

// TestOnlyRequestsStartOtherGoroutines finds the goroutines that start only in rare states, which an idle
// node does not show.
func TestOnlyRequestsStartOtherGoroutines(t *testing.T) {
	want := []string{
		"extracts.go: join",              // one write for the proofs that wait
		"filters.go: collectRoots",       // the queries of startAttempt
		"filters.go: startAttempt",       // one attempt for the proofs that wait
		"finalpublish.go: publishWrites", // a graceful shutdown
		"finalpublish.go: publishedSize", // likewise
		"query.go: serveQuery",           // another member's query
		"tasks.go: startTasks",           // the table
		"wiring.go: openSigner",          // the cosignatures that the task "sign" requests
		"wiring.go: openTier",            // the transfers that the task "tier" starts
	}
	files, err := filepath.Glob("*.go")
	testkit.NoError(t, err)
	var got []string
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		testkit.NoError(t, err)
		for _, decl := range file.Decls {
			if f, ok := decl.(*ast.FuncDecl); ok && canStartGoroutine(f) {
				got = append(got, name+": "+f.Name.Name)
			}
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("goroutines start in %q, want %q; declare background work in allTasks", got, want)
	}
}

func canStartGoroutine(f *ast.FuncDecl) bool {
	for node := range ast.Preorder(f) {
		switch node := node.(type) {
		case *ast.GoStmt:
			return true
		case *ast.SelectorExpr:
			if node.Sel.Name == "Go" || node.Sel.Name == "AfterFunc" {
				return true
			}
		}
	}
	return false
}
