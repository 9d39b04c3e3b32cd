package main

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net/http/httptrace"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// newNodeCLI starts a node with an empty ledger in memory, and returns a client and a CLI for it.
func newNodeCLI(t *testing.T) (*client.Client, *testCLI) {
	t.Helper()
	server := nodetest.Start(t, nodetest.ServerOptions{})
	testkit.NoError(t, server.Node.ConfirmUpgrade(t.Context()))
	_, cli := newTestCLI(t)
	cli.env[endpointEnv] = server.URL
	return server.Client, cli
}

// listChanges runs scribe history, and returns each version as amount=balance.
func listChanges(cli *testCLI, args ...string) (changes []string) {
	cli.t.Helper()
	out := cli.mustRun(append([]string{"history", "--json"}, args...)...)
	for line := range strings.Lines(out) {
		var version struct{ Amount, Balance string }
		testkit.NoError(cli.t, json.Unmarshal([]byte(line), &version))
		changes = append(changes, version.Amount+"="+version.Balance)
	}
	return changes
}

// The oldest version of a window gets its amount from the next window, and only the key's first
// version starts from zero.
func TestAmountsOfSeveralWindows(t *testing.T) {
	c, cli := newNodeCLI(t)
	cli.warns = true // a list that ends at its limit says how to continue
	for _, versions := range []int{maxAmountWindow - 1, maxAmountWindow, maxAmountWindow + 1, 2 * maxAmountWindow} {
		key := fmt.Sprint("account-", versions)
		var adds []client.BatchOp
		var want []string
		balance := 0
		for amount := 1; amount <= versions; amount++ {
			balance += amount
			adds = append(adds, client.BatchOp{Op: client.OpAdd, Key: key, Amount: big.NewInt(int64(amount))})
			want = append(want, fmt.Sprintf("%d=%d", amount, balance))
		}
		slices.Reverse(want)
		_, err := c.Batch(t.Context(), adds, "")
		testkit.NoError(t, err)

		if got := listChanges(cli, key); !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", key, got, want)
		}
		limited := want[:min(versions, maxAmountWindow)]
		if got := listChanges(cli, key, "--limit", fmt.Sprint(maxAmountWindow)); !slices.Equal(got, limited) {
			t.Errorf("%s with a limit: got %v, want %v", key, got, limited)
		}
		slices.Reverse(want)
		if got := listChanges(cli, key, "--reverse"); !slices.Equal(got, want) {
			t.Errorf("%s in reverse: got %v, want %v", key, got, want)
		}
	}
}

// A filter can skip to the end of a window, or beyond it.
func TestAmountsOfAFilteredHistory(t *testing.T) {
	c, cli := newNodeCLI(t)
	add := func(amount int64) client.BatchOp {
		return client.BatchOp{Op: client.OpAdd, Key: "account", Amount: big.NewInt(amount)}
	}
	hidden := client.BatchOp{Op: client.OpPut, Key: "account", Value: []byte("100"), ContentType: "application/json"}
	ops := []client.BatchOp{add(1)}
	for i, gap := range []int{maxAmountWindow - 3, maxAmountWindow - 2, maxAmountWindow - 1} {
		ops = append(ops, slices.Repeat([]client.BatchOp{hidden}, gap)...)
		ops = append(ops, add(int64(i+2)))
	}
	_, err := c.Batch(t.Context(), ops, "")
	testkit.NoError(t, err)
	got := listChanges(cli, "account", "--filter", "$ != 100")
	if want := []string{"4=104", "3=103", "2=102", "1=1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAmountsInReverseAreReadByPage(t *testing.T) {
	c, _ := newNodeCLI(t)
	add := client.BatchOp{Op: client.OpAdd, Key: "account", Amount: big.NewInt(3)}
	_, err := c.Batch(t.Context(), slices.Repeat([]client.BatchOp{add}, 200), "")
	testkit.NoError(t, err)

	requests, lines := 0, 0
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GetConn: func(string) { requests++ }})
	history, changeOf := historyWithChanges(ctx, c, "account", client.HistoryOptions{Reverse: true})
	for e, err := range history {
		testkit.NoError(t, err)
		change, err := changeOf(e)
		if err != nil || change.amount.Int64() != 3 {
			t.Fatalf("entry %d: amount %v, %v", e.Seq, change.amount, err)
		}
		lines++
	}
	if lines != 200 || requests != 3 {
		t.Errorf("%d lines took %d requests, want 200 and 3", lines, requests)
	}
}
