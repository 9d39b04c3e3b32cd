package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
)

// measureIncremental runs a full audit and then an incremental one through a node that has evicted all
// segments. bin is the directory of the programs.
func measureIncremental(ctx context.Context, bin string, entries int) error {
	dir, err := os.MkdirTemp("", "scribe-bench-audit-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var nodes localnode.Group
	defer nodes.Stop()
	node, log := &localnode.Process{Dir: dir + "/node"}, dir+"/answers"
	err = nodes.StartNodes(ctx, filepath.Join(bin, "scribe-node"), node)
	for i := 0; i < entries && err == nil; i += 5000 {
		err = node.PutBatch(i, min(i+5000, entries), func(i int) (_, _ []byte) {
			return dataset.AppendKey(nil, uint64(i)), dataset.AppendValue(nil, uint64(i))
		})
	}
	check := func(_ any, failure error) { err = cmp.Or(err, failure) }
	c, _ := client.New([]string{node.URL()}, client.Options{AttemptTimeout: time.Hour}) // The options are valid.
	if err != nil {
		return err
	}
	check(c.AddIndex(ctx, client.IndexDefinition{Name: "by-customer", Prefix: "shop/", Fields: []client.IndexField{{Path: "customer"}}}))
	check(c.AwaitIndex(ctx, "by-customer", nil))
	check(nil, node.Settle())
	check(c.Tier(ctx, true))
	if err = cmp.Or(err, os.WriteFile(log, nil, 0o600)); err != nil {
		return err
	} else if err := measureAudit(ctx, "full", bin, dir, node); err != nil {
		return err
	}
	verifiers, err := c.FetchVerifiers(ctx)
	tenant, _ := client.New([]string{node.URL()}, client.Options{Verifiers: verifiers, SignedAnswers: true, AnswerLog: log})
	for i := 0; i < 1000 && err == nil; i++ {
		check(c.Put(ctx, fmt.Sprintf("shop/%d/%d", i%10, i), fmt.Appendf(nil, `{"customer":"%d"}`, i%10), client.PutOptions{}))
		for _, failure := range tenant.Query(ctx, "by-customer", client.QueryOptions{Eq: []string{fmt.Sprint(i % 10)}}) {
			check(nil, failure)
		}
	}
	for i := range 10 {
		check(tenant.MakeEvidence(ctx, client.EvidenceOptions{Query: &client.IndexQuery{Index: "by-customer", Eq: []string{fmt.Sprint(i)}}}))
	}
	check(c.Tier(ctx, true))
	if err != nil {
		return err
	}
	return measureAudit(ctx, "incremental", bin, dir, node)
}

// measureAudit runs scribe audit, and prints what it and the node have read.
func measureAudit(ctx context.Context, name, bin, dir string, node *localnode.Process) error {
	var received atomic.Int64
	server := startCountingProxy(node, &received)
	defer server.Close()
	megabytes := func(metric string) float64 {
		text, _ := node.Get("/metrics/prometheus") // The audit fails too.
		return measure.ParseFields(string(text))[metric] / 1e6
	}
	// A segment that the node fetches back is not among its range reads.
	evicted := func() float64 { return megabytes(`scribe_ledger_tier_bytes{tier="cold"}`) }
	read := func() float64 { return megabytes("scribe_tier_read_bytes_total") - evicted() }
	cmd := exec.CommandContext(ctx, filepath.Join(bin, "scribe"), "audit", "--endpoint", server.URL, "--state", dir+"/state", "--answers", dir+"/answers")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	size, before, peak := evicted(), read(), 0.0
	if err := cmd.Start(); err != nil {
		return err
	}
	for mib := 1.0; mib > 0; time.Sleep(10 * time.Millisecond) { // A process that has exited has no memory.
		mib, _ = measure.MemoryMiB(cmd.Process.Pid, measure.PeakResident)
		peak = max(peak, mib)
	}
	err := cmd.Wait()
	fmt.Printf("%s audit: %.1f MB from the node, which read %.1f MB of its %.1f MB of evicted segments; %.0f MiB, %.1f CPU seconds\n\n", name,
		float64(received.Load())/1e6, read()-before, size,
		peak, (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds())
	return err
}
