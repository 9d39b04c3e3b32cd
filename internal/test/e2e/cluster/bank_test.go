package cluster

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/bank"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestBank runs the transactions of package bank while nodes are killed or paused and links fail, and
// while requests are delayed or duplicated. Three tellers verify. By default, only the mandatory faults are injected; -operations
// adds the others.
func TestBank(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Linked: true, Env: e2e.SmallFiles()})
	n := &nemesis{c: c, t: t, rnd: rand.New(rand.NewPCG(*e2e.FaultSeed, 2)), count: make(map[string]int)}
	connect := func(first int, o client.Options) *client.Client {
		var endpoints []string
		for _, p := range slices.Concat(c.Nodes[first:], c.Nodes[:first]) {
			endpoints = append(endpoints, p.URL(""))
		}
		teller, err := client.New(endpoints, o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(teller.CloseIdleConnections)
		return teller
	}
	var b bank.Bank
	hours, closeBank := context.WithCancel(t.Context())
	var tellers sync.WaitGroup
	defer tellers.Wait()
	defer closeBank()
	manager := connect(0, client.Options{})
	opening, cancel := context.WithTimeout(hours, attemptTimeout)
	defer cancel()
	b.Open(opening, manager)
	verifiers, err := manager.FetchVerifiers(hours)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 9 {
		transport := new(http.Transport)
		t.Cleanup(transport.CloseIdleConnections)
		o := client.Options{Rounds: 1 + i%2, HTTPClient: &http.Client{Transport: b.DelayRequests(transport, *e2e.FaultSeed, i)}}
		if i < len(c.Nodes) { // a verifying teller detects a wrong rejection from any member
			o.Verifiers = verifiers
		}
		teller := connect(i%len(c.Nodes), o)
		tellers.Go(func() { b.RunTeller(hours, teller, *e2e.FaultSeed, i) })
	}
	awaitTransactions := func() {
		before, _ := b.Progress()
		e2e.Eventually(t, func() string {
			now, anomaly := b.Progress()
			if anomaly != nil {
				t.Fatal(anomaly)
			}
			if now.Committed < before.Committed+150 {
				return fmt.Sprintf("too few transactions: %+v, after %+v", now, before)
			}
			return ""
		})
	}
	order := n.faultOrder()
	for i := range max(*e2e.Operations/5000, mandatoryFaults) {
		awaitTransactions()
		n.inject(faults[order[i%len(order)]])
	}
	awaitTransactions()
	closeBank()
	tellers.Wait()
	n.reading.Wait()
	total, _ := b.Progress()
	t.Logf("seed %d: %+v under faults %v", *e2e.FaultSeed, total, n.count)
	if total.Cancelled == 0 {
		t.Error("no delayed request arrived after a rejection")
	}
	if err := b.CheckLedger(t.Context(), manager); err != nil {
		t.Error(err)
	}
}
