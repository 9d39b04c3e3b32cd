package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/big"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

// A bank is a ledger with books of card payments.
type bank struct {
	books, transfers int
	isSealed         bool // the node keeps no transfer in its memtable
}

var banks = []bank{{1, 20_000, false}, {1, 20_000, true}, {1, 200_000, true}, {15, 1_500, true}, {150, 15_000, true}}

// periodKey is written before the last tenth of a bank's transfers, and loadedKey after all of them.
const periodKey, loadedKey = "period", "loaded"

// measureReports prints the costs of the reports of each bank. bin is the directory of the programs, and dir
// keeps the ledgers unless it is empty.
func measureReports(ctx context.Context, bin, dir string, rounds int) error {
	scratch, err := os.MkdirTemp("", "scribe-bench-audit-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if dir == "" {
		dir = scratch
	}

	fmt.Println("| Books | Transfers | Sealed | Report | Bytes | Client's CPU time | Node's CPU time |")
	for _, b := range banks {
		node := &localnode.Process{Dir: filepath.Join(dir, fmt.Sprintf("%d-%d-%t", b.books, b.transfers, b.isSealed))}
		if err := b.measure(ctx, node, bin, filepath.Join(scratch, "state"), rounds); err != nil {
			return err
		}
	}
	return nil
}

func (b bank) measure(ctx context.Context, node *localnode.Process, bin, stateFile string, rounds int) error {
	var nodes localnode.Group
	defer nodes.Stop()
	if err := nodes.StartNodes(ctx, filepath.Join(bin, "scribe-node"), node); err != nil {
		return err
	}

	c, _ := client.New([]string{node.URL()}, client.Options{AttemptTimeout: time.Hour}) // The options are valid.
	if _, err := c.Get(ctx, loadedKey, client.GetOptions{}); err != nil {
		if err := b.load(ctx, c, node); err != nil {
			return fmt.Errorf("load %s: %w", node.Dir, err)
		}
	}
	period, err := c.Get(ctx, periodKey, client.GetOptions{})
	if err != nil {
		return err
	}
	verifiers, err := c.FetchVerifiers(ctx)
	if err != nil {
		return err
	}

	for _, report := range [][]string{{"books"}, {"books", "--from-time", period.Time.Format(time.RFC3339Nano)},
		{"holds", "expire", "--state", stateFile}, {"audit"}} {
		var received int64
		var clientCPU, nodeCPU []time.Duration
		for range rounds {
			_ = os.Remove(stateFile) // It is missing before most runs.
			cost, err := runReport(ctx, node, filepath.Join(bin, "scribe"), slices.Concat(report, []string{"--verifier-key", verifiers[0]}))
			if err != nil {
				return err
			}
			received, clientCPU, nodeCPU = cost.bytes, append(clientCPU, cost.clientCPU), append(nodeCPU, cost.nodeCPU)
		}
		fmt.Printf("| %d | %d | %t | `%s` | %.1f MB | %.2f s | %.3f s |\n", b.books, b.transfers, b.isSealed,
			strings.Join(report[:min(len(report), 2)], " "), float64(received)/1e6,
			measure.Median(clientCPU).Seconds(), measure.Median(nodeCPU).Seconds())
	}
	return nil
}

func (b bank) load(ctx context.Context, c *client.Client, node *localnode.Process) error {
	for book := range b.books {
		prefix := fmt.Sprintf("c%d/", book)
		lines := []client.AccountLine{{Prefix: prefix + "accounts/", Unit: "EUR"}, {Prefix: prefix + "bank/", Unit: "EUR"}}
		if _, err := c.SetAccountRules(ctx, client.AccountRules{Records: prefix + "transfers/", Accounts: lines}); err != nil {
			return err
		}
	}

	transfers := b.makeTransfers()
	lastTenth := len(transfers) * 9 / 10
	if err := submitAndMark(ctx, c, transfers[:lastTenth], periodKey); err != nil {
		return err
	}
	if err := submitAndMark(ctx, c, transfers[lastTenth:], loadedKey); err != nil || !b.isSealed {
		return err
	}
	return node.Seal()
}

// makeTransfers returns top-ups and card payments with random ids, about 20 for each account. Of the holds, 3% stay open.
func (b bank) makeTransfers() (transfers []client.Transfer) {
	random := rand.New(rand.NewPCG(1, 2))
	add := func(key string, amount int64) client.TransferAdd {
		return client.TransferAdd{Key: key, Amount: big.NewInt(amount)}
	}

	for len(transfers) < b.transfers {
		prefix := fmt.Sprintf("c%d/", random.IntN(b.books))
		key := fmt.Sprintf("%stransfers/%016x%016x", prefix, random.Uint64(), random.Uint64())
		account := fmt.Sprint(prefix, "accounts/", random.IntN(b.transfers/b.books/20))
		if random.IntN(10) >= 3 {
			transfers = append(transfers, client.Transfer{Key: key, Adds: []client.TransferAdd{add(prefix+"bank/main", -50), add(account, 50)}})
			continue
		}

		transfers = append(transfers, client.Transfer{Key: key, Adds: []client.TransferAdd{add(account, -20)},
			Hold: &client.HoldStep{Action: client.HoldReserve, Timeout: 365 * 24 * time.Hour}})
		if random.IntN(100) >= 3 {
			transfers = append(transfers, client.Transfer{Key: key, Adds: []client.TransferAdd{add(prefix+"bank/scheme", 15)},
				Hold: &client.HoldStep{Action: client.HoldCapture}})
		}
	}
	return transfers
}

// submitAndMark submits transfers, and then writes a key.
func submitAndMark(ctx context.Context, c *client.Client, transfers []client.Transfer, key string) error {
	for list := range slices.Chunk(transfers, 1000) {
		results, err := c.SubmitTransfers(ctx, list)
		for _, r := range results {
			err = errors.Join(err, r.Err)
		}
		if err != nil {
			return err
		}
	}
	_, err := c.Put(ctx, key, nil, client.PutOptions{})
	return err
}

type reportCost struct {
	bytes              int64 // of the node's responses
	clientCPU, nodeCPU time.Duration
}

// runReport runs scribe once.
func runReport(ctx context.Context, node *localnode.Process, scribe string, args []string) (cost reportCost, _ error) {
	// A report must pay for its own copies of segments in seq order. The node soon drops those of the last one.
	for {
		if copies, _ := filepath.Glob(filepath.Join(node.Dir, "*", "seq-order-*")); len(copies) == 0 {
			break
		}
		time.Sleep(time.Second)
	}

	var received atomic.Int64
	proxy := startCountingProxy(node, &received)
	defer proxy.Close()
	before, err := measure.CPUTime(node.Pid)
	if err != nil {
		return cost, err
	}

	cmd := exec.CommandContext(ctx, scribe, append(args, "--endpoint", proxy.URL)...)
	if output, err := cmd.CombinedOutput(); err != nil {
		return cost, fmt.Errorf("scribe %s: %w\n%s", args[0], err, output[max(0, len(output)-1000):])
	}
	after, err := measure.CPUTime(node.Pid)
	return reportCost{received.Load(), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), after - before}, err
}

// startCountingProxy starts a proxy that adds the bytes of the node's responses to received.
func startCountingProxy(node *localnode.Process, received *atomic.Int64) *httptest.Server {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node.Address})
	proxy.ModifyResponse = func(r *http.Response) error {
		body, err := io.ReadAll(r.Body)
		received.Add(int64(len(body)))
		defer r.Body.Close()
		r.Body = io.NopCloser(bytes.NewReader(body))
		return err
	}
	return httptest.NewServer(proxy)
}
