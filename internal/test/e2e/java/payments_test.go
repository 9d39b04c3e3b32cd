//go:build java

package java

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const exampleDir = "examples/payments-java"

// In each round, ann gets the money for only some of her orders.
const (
	ordersPerRound  = 50
	coveredPerRound = 40
	orderCents      = 70
)

func TestPaymentsExample(t *testing.T) {
	project := buildExample(t)
	classPath := classPathOf(project)
	t.Run("guide", func(t *testing.T) { testExampleGuide(t, classPath) })
	t.Run("kills", func(t *testing.T) { testPaymentsUnderKills(t, classPath) })
	t.Run("host", func(t *testing.T) { testPaymentsOnHost(t, project) })
}

// buildExample builds a copy of the example as its guide does, and returns its directory.
func buildExample(t *testing.T) string {
	root := t.TempDir()
	for _, dir := range []string{exampleDir, filepath.Dir(gatewayDocument)} {
		testkit.NoError(t, os.CopyFS(filepath.Join(root, dir), os.DirFS(filepath.Join(e2e.Root, dir))))
	}
	project := filepath.Join(root, exampleDir)
	testkit.NoError(t, os.RemoveAll(filepath.Join(project, "target")))
	runMaven(t, project, "compile")
	return project
}

// testExampleGuide compares the output for the guide's input with the output that the guide shows.
func testExampleGuide(t *testing.T, classPath string) {
	guide, err := os.ReadFile(filepath.Join(e2e.Root, exampleDir, "README.md"))
	testkit.NoError(t, err)
	blocks := regexp.MustCompile("(?s)<<END\n(.*?)\nEND\n.*?```text\n(.*?)```").FindStringSubmatch(string(guide))
	if blocks == nil {
		t.Fatal("the guide has no input and output")
	}
	b := startBank(t)
	gateway := b.startGateway("app", e2e.FreePorts(t, 1)[0])
	w := startWorker(t, classPath, gateway, b.File("app.key"))
	w.send(blocks[1])
	if got := w.finish(0); got != blocks[2] {
		t.Errorf("the example printed:\n%s\nbut its guide has:\n%s", got, blocks[2])
	}

	w = startWorker(t, classPath, gateway, b.File("admin.key"))
	w.send("balances")
	if got := w.finish(1); !strings.Contains(got, "401") || strings.Contains(got, "retrying") {
		t.Errorf("with another access key, want status 401 and no retry, got:\n%s", got)
	}
}

// testPaymentsUnderKills delivers every order to two workers, each of which has its own gateway.
func testPaymentsUnderKills(t *testing.T, classPath string) {
	b := startBank(t)
	addrs := e2e.FreePorts(t, 2)
	gateway := b.startGateway("first", addrs[0])
	otherGateway := b.startGateway("second", addrs[1])
	first := startWorker(t, classPath, gateway, b.File("app.key"))
	second := startWorker(t, classPath, otherGateway, b.File("app.key"))
	for _, w := range []*worker{first, second} {
		w.send("open bank", "open ann", "open shop", "balances")
		w.AwaitLine("balances: ")
	}

	rounds := []struct{ killsLeader, killsGateway bool }{{true, false}, {false, true}, {true, true}}
	var allIDs []string
	for round, faults := range rounds {
		fundAnn(first, fmt.Sprint("fund-", round))
		leader := b.findLeader()
		ids := orderIDs(round)
		allIDs = append(allIDs, ids...)

		// The kills interrupt the first half. The second half is sent later, so that it meets the
		// faults even if the workers outrun the test.
		sendOrders(ids[:ordersPerRound/2], first, second)
		first.awaitOutcome(ids[5])
		retries := countRetries(first)
		if faults.killsLeader {
			b.nodes[leader].Kill()
		}
		if faults.killsGateway {
			gateway.Kill()
		}
		sendOrders(ids[ordersPerRound/2:], first, second)
		if faults.killsGateway {
			testkit.Await(t, "a retry", func() bool { return countRetries(first) > retries })
			gateway = b.startGateway("first", gateway.Addr)
		}
		for i, id := range ids {
			wantOneOutcome(b, id, i < coveredPerRound, first, second)
		}
		if faults.killsLeader {
			b.startNode(leader)
			b.awaitHealth()
		}
	}
	first.finish(0)
	second.finish(0)

	// No redelivery moves money, although ann could now pay for the declined orders.
	late := startWorker(t, classPath, gateway, b.File("app.key"))
	fundAnn(late, "top-up")
	sendOrders(allIDs, late)
	for i, id := range allIDs {
		wantOneOutcome(b, id, i%ordersPerRound < coveredPerRound, first, second, late)
	}
	late.send("balances")
	const funds = coveredPerRound * orderCents
	paid := len(rounds) * funds
	want := fmt.Sprintf("balances: {ann=%d, bank=%d, shop=%d}", funds, -funds-paid, paid)
	if got := late.AwaitLine("balances: "); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	late.finish(0)

	gateway.Stop()
	otherGateway.Stop()
	b.runAsAdmin("audit", "--verifier-key", b.File("ledger.pub"), "--state", b.File("ledger.audit"),
		"--answers", b.File("first.answers"), "--answers", b.File("second.answers"))
}

func fundAnn(w *worker, id string) {
	w.send(fmt.Sprintf("pay %s bank ann %d", id, coveredPerRound*orderCents))
	w.awaitOutcome(id)
}

func orderIDs(round int) (ids []string) {
	for i := range ordersPerRound {
		ids = append(ids, fmt.Sprintf("order-%d-%d", round, i))
	}
	return ids
}

func sendOrders(ids []string, workers ...*worker) {
	for _, id := range ids {
		for _, w := range workers {
			w.send(fmt.Sprintf("pay %s ann shop %d", id, orderCents))
		}
	}
}

func countRetries(w *worker) int { return strings.Count(w.Log.String(), "retrying") }

// wantOneOutcome checks that the workers and the ledger's record agree on an order, and that at most
// one worker was told that its own call moved the money.
func wantOneOutcome(b *bank, id string, isCovered bool, workers ...*worker) {
	b.t.Helper()
	wantRecord := "declined"
	allowed := []string{"declined (bound_violated at balances/ann)"}
	if isCovered {
		wantRecord = "applied"
		allowed = []string{"applied", "applied_before"}
	}
	for i, w := range workers {
		outcome := w.awaitOutcome(id)
		if !slices.Contains(allowed, outcome) {
			b.t.Fatalf("worker %d got %q for %s, want one of %q", i+1, outcome, id, allowed)
		}
		if outcome == "applied" {
			allowed = []string{"applied_before"}
		}
	}

	var record struct{ Outcome string }
	testkit.AwaitSuccess(b.t, func() error {
		value, err := b.admin.Get(b.t.Context(), "payments/"+id, client.GetOptions{})
		if err != nil {
			return err
		}
		return json.Unmarshal(value.Data, &record)
	})
	if record.Outcome != wantRecord {
		b.t.Fatalf("the record of %s has the outcome %q, want %q", id, record.Outcome, wantRecord)
	}
}
