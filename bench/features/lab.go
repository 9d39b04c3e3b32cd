package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/client"
)

// A lab holds the shared flags, and owns the nodes and temporary files of a run.
type lab struct {
	program string
	rounds  int
	window  time.Duration
	dir     string
	nodes   localnode.Group
}

// A ledger is a running cluster. Its own methods use the first node.
type ledger struct {
	*localnode.Process
	urls             []string
	verifiers        []string
	plain, verifying *client.Client
}

// ledgerOptions describes a ledger. The default is one open node without a cold tier.
type ledgerOptions struct {
	members int
	dir     string // of a single node, which is kept; default a temporary one
	env     []string
	key     string // the access key of the clients
}

func (l *lab) startLedger(ctx context.Context, o ledgerOptions) (_ *ledger, err error) {
	nodes := make([]*localnode.Process, max(o.members, 1))
	for i := range nodes {
		nodes[i] = &localnode.Process{Dir: cmp.Or(o.dir, filepath.Join(l.dir, fmt.Sprint("node-", len(l.nodes)+i))),
			Env: append([]string{"SCRIBE_TIER_BACKEND=none"}, o.env...)}
	}
	if err := l.nodes.StartNodes(ctx, l.program, nodes...); err != nil {
		return nil, err
	}
	g := &ledger{Process: nodes[0]}
	for _, node := range nodes {
		g.urls = append(g.urls, node.URL())
	}
	err = g.Await(func() (err error) {
		g.verifiers, err = g.connect(client.Options{Key: o.key}).FetchVerifiers(ctx)
		return err
	})
	g.useKey(o.key)
	return g, err
}

const filledKeys, fillBatch = 20_000, 1000

// startFilledLedger starts one node, and writes filledKeys keys to its segments.
func startFilledLedger(ctx context.Context, l *lab, env []string) (*ledger, error) {
	g, err := l.startLedger(ctx, ledgerOptions{env: env})
	if err != nil {
		return nil, err
	}
	for first := 0; first < filledKeys; first += fillBatch {
		err := g.PutBatch(first, first+fillBatch, func(i int) (key, value []byte) { return entryOf(uint64(i)) })
		if err != nil {
			return nil, err
		}
	}
	return g, g.Settle()
}

// startGateway runs the gateway of the program scribe in group, and waits until it is ready.
func startGateway(ctx context.Context, group *localnode.Group, scribe, logName string, flags []string) (*localnode.Process, error) {
	addrs, err := localnode.FreeAddresses(1)
	if err != nil {
		return nil, err
	}
	logFile, err := os.Create(logName)
	if err != nil {
		return nil, err
	}
	defer logFile.Close()

	gateway := &localnode.Process{Address: addrs[0], Output: logFile}
	if err := group.Start(ctx, gateway, scribe, append([]string{"gateway", "--listen", addrs[0]}, flags...)...); err != nil {
		return nil, err
	}
	if err := gateway.AwaitReady("/readyz"); err != nil {
		logged, _ := os.ReadFile(logName) // only adds detail
		return nil, fmt.Errorf("%w\n%s", err, logged)
	}
	return gateway, nil
}

// removeLedgers stops all nodes and deletes their temporary data.
func (l *lab) removeLedgers() error {
	l.nodes.Stop()
	return errors.Join(os.RemoveAll(l.dir), os.Mkdir(l.dir, 0o700))
}

func (g *ledger) connect(o client.Options) *client.Client {
	c, _ := client.New(g.urls, o) // The endpoints, keys and verifiers are valid.
	return c
}

// useKey replaces the ledger's clients with ones that send an access key.
func (g *ledger) useKey(key string) {
	g.plain, g.verifying = g.connect(client.Options{Key: key}), g.connect(client.Options{Key: key, Verifiers: g.verifiers, UnprovenWrites: true})
}

// addKey creates an access key and returns its secret.
func (g *ledger) addKey(ctx context.Context, key client.AccessKey) (string, error) {
	key, err := g.plain.AddKey(ctx, client.NewAccessKey{AccessKey: key})
	return key.GeneratedSecret, err
}

// getCurrent reads a key, and fails unless its version is proven to be the newest.
func getCurrent(ctx context.Context, c *client.Client, key string) error {
	v, err := c.Get(ctx, key, client.GetOptions{})
	if err != nil {
		return err
	}
	if v.Proven.Guarantee != client.Current {
		return fmt.Errorf("the read is not proven current: its guarantee is %q", v.Proven.Guarantee)
	}
	return nil
}

// count returns the number of results before the first error.
func count[T any](results iter.Seq2[T, error]) (n int, err error) {
	for _, err = range results {
		if err != nil {
			break
		}
		n++
	}
	return n, err
}
