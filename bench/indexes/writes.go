package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
)

const (
	writeRound     = 2 * time.Second
	writeCustomers = 100_000
)

// A writeLoad is a way to write documents.
type writeLoad struct {
	name    string
	callers int
	caller  func(node *localnode.Node, written *atomic.Int64, end time.Time) error
}

func compareWrites(ctx context.Context) error {
	fmt.Println("| documents per second | no index | two indexes | ratio |\n|---|---|---|---|")
	for _, load := range []writeLoad{{"PUT, 1 connection", 1, putSingly}, {"PUT, 256 connections", 256, putSingly},
		{"batches of 1,000, 4 connections", 4, putInBatches}} {
		if err := load.compare(ctx); err != nil {
			return err
		}
	}
	fmt.Println()
	return nil
}

func (l writeLoad) compare(ctx context.Context) error {
	plain, err := startNode(ctx)
	if err != nil {
		return err
	}
	defer plain.Stop()
	indexed, err := startNode(ctx, byCustomer, byAmount)
	if err != nil {
		return err
	}
	defer indexed.Stop()
	rates, err := alternate(l.measure(plain), l.measure(indexed))
	if err == nil {
		fmt.Printf("| %s | %.0f | %.0f | %.2f |\n", l.name, rates[0], rates[1], rates[1]/rates[0])
	}
	return err
}

// measure returns a function that runs a round of writes, and returns the documents per second.
func (l writeLoad) measure(node *localnode.Node) func() (float64, error) {
	var written atomic.Int64
	return func() (float64, error) {
		before, began := written.Load(), time.Now()
		var callers errgroup.Group
		for range l.callers {
			callers.Go(func() error { return l.caller(node, &written, began.Add(writeRound)) })
		}
		if err := callers.Wait(); err != nil {
			return 0, err
		}
		return float64(written.Load()-before) / time.Since(began).Seconds(), node.Settle()
	}
}

// putSingly writes requests itself, because the CPU time of an http.Client would hide the node's.
func putSingly(node *localnode.Node, written *atomic.Int64, end time.Time) error {
	conn, err := net.Dial("tcp", node.Address)
	if err != nil {
		return err
	}
	defer conn.Close()
	for responses := bufio.NewReader(conn); time.Now().Before(end); {
		key, value := transfer(int(written.Add(1)), writeCustomers)
		if _, err := fmt.Fprintf(conn, "PUT /v1/kv/%s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s",
			key, node.Address, len(value), value); err != nil {
			return err
		}
		resp, err := http.ReadResponse(responses, nil)
		if err != nil {
			return err
		}
		if _, err := io.Copy(io.Discard, resp.Body); err != nil || resp.StatusCode != http.StatusCreated {
			return fmt.Errorf("PUT: %s, %v", resp.Status, err)
		}
	}
	return nil
}

func putInBatches(node *localnode.Node, written *atomic.Int64, end time.Time) (err error) {
	const batch = 1000
	for err == nil && time.Now().Before(end) {
		err = writeBatch(node, int(written.Add(batch))-batch, batch, writeCustomers)
	}
	return err
}
