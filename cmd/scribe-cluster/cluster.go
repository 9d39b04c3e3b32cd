package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/certs"
)

const (
	// readyTimeout limits the wait for all nodes to become ready.
	readyTimeout = 30 * time.Second
	readyPoll    = 50 * time.Millisecond
	// stopTimeout is a node's maximum shutdown time plus a margin.
	stopTimeout = 15 * time.Second
)

// A cluster is the set of local node processes.
type cluster struct {
	opts   options
	out    io.Writer
	nodes  []*process
	exited chan *process // receives each node whose process has exited
	tls    *tls.Config   // set if the nodes serve HTTPS
}

func newCluster(o options, out io.Writer) (*cluster, error) {
	c := &cluster{opts: o, out: out, exited: make(chan *process, o.nodes)}
	for id := 1; id <= o.nodes; id++ {
		c.nodes = append(c.nodes, newProcess(o, id))
	}
	if !strings.HasPrefix(c.nodes[0].url, "https://") {
		return c, nil
	}
	var err error
	c.tls, err = certs.ClientConfig(o.tls)
	return c, err
}

// run starts the nodes and stops them when ctx is done. A node that exits or is killed is reported
// but not restarted, so that the user can observe a failure.
func (c *cluster) run(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, c.stop()) }()
	for _, p := range c.nodes {
		if err := p.start(c.exited); err != nil {
			return err
		}
	}
	leader, err := c.awaitReady(ctx)
	if err != nil || ctx.Err() != nil {
		return err
	}
	c.printUsage(leader)
	for running := len(c.nodes); running > 0; {
		select {
		case <-ctx.Done():
			return nil
		case p := <-c.exited:
			running--
			fmt.Fprintf(c.out, "node %d has exited (%v); its log is %s. To restart it, run this in another terminal:\n  %s\n",
				p.id, p.result, p.logFile, strings.Join(p.args, " "))
		}
	}
	return errors.New("all nodes have exited")
}

// awaitReady returns the leader once every node is ready.
func (c *cluster) awaitReady(ctx context.Context) (leader uint64, err error) {
	deadline := time.After(readyTimeout)
	ticker := time.NewTicker(readyPoll)
	defer ticker.Stop()
	waiting := ""
	for {
		if leader, waiting = c.checkReady(ctx); waiting == "" {
			return leader, nil
		}
		select {
		case <-ctx.Done():
			return 0, nil
		case p := <-c.exited:
			return 0, fmt.Errorf("node %d exited before it was ready (%v):\n%s", p.id, p.result, p.lastLines())
		case <-deadline:
			return 0, fmt.Errorf("not ready within %v: %s; the logs are in %s", readyTimeout, waiting, c.opts.data)
		case <-ticker.C:
		}
	}
}

// checkReady returns the leader if all nodes are ready and agree on it. Otherwise it returns the
// reason to keep waiting.
func (c *cluster) checkReady(ctx context.Context) (leader uint64, waiting string) {
	for _, p := range c.nodes {
		conn, err := client.New([]string{p.url}, client.Options{Rounds: 1, AttemptTimeout: time.Second, TLS: c.tls})
		if err != nil {
			return 0, err.Error()
		}
		s, err := conn.Health(ctx) // needs no access key
		conn.CloseIdleConnections()
		switch {
		case err != nil:
			return 0, fmt.Sprintf("node %d: %v", p.id, err)
		case s.Status != "ok" && s.Status != "degraded":
			return 0, fmt.Sprintf("node %d is %s: %s", p.id, s.Status, s.Detail)
		case leader != 0 && s.Leader != leader:
			return 0, fmt.Sprintf("node %d follows node %d, but another node follows node %d", p.id, s.Leader, leader)
		}
		leader = s.Leader
	}
	return leader, ""
}

// printUsage prints the nodes' addresses and example commands.
func (c *cluster) printUsage(leader uint64) {
	fmt.Fprintf(c.out, "\n  Scribe Ledger: %d local nodes, node %d leads\n\n", len(c.nodes), leader)
	var urls []string
	for _, p := range c.nodes {
		urls = append(urls, p.url)
		fmt.Fprintf(c.out, "  node %d   %s   raft %s   pid %d   %s\n", p.id, p.url, p.raftAddr, p.cmd.Process.Pid, p.dir)
	}
	curl, variables := "curl", "SCRIBE_ENDPOINT="+strings.Join(urls, ",")
	if c.tls != nil && c.opts.tls.CA != "" {
		curl += " --cacert " + c.opts.tls.CA
		variables += " SCRIBE_CA_FILE=" + c.opts.tls.CA
	}
	if c.opts.tls.Cert != "" {
		curl += " --cert " + c.opts.tls.Cert + " --key " + c.opts.tls.Key
		variables += " SCRIBE_CERT_FILE=" + c.opts.tls.Cert + " SCRIBE_KEY_FILE=" + c.opts.tls.Key
	}
	if c.opts.adminKey != "" {
		curl += " -u admin:$(cat " + c.opts.adminKey + ")"
		variables += " SCRIBE_KEY_FROM=" + c.opts.adminKey
	}
	fmt.Fprintf(c.out, `
  Web console: %[1]s/ui

  Write to one node, read from another:
    %[6]s -X PUT --data 'hello, cluster' %[1]s/v1/kv/greeting
    %[6]s %[2]s/v1/kv/greeting

  With the command-line client:
    export %[3]s
    .bin/scribe status
    .bin/scribe put greeting 'hello again'

  See a leader fail: kill -9 %[4]d, then .bin/scribe status

  Logs are in %[5]s/node-*.log. Stop all nodes with Ctrl-C; the data stays.

`, urls[0], urls[len(urls)-1], variables, c.nodes[max(int(leader)-1, 0)].cmd.Process.Pid, c.opts.data, curl)
}

// stop terminates the running nodes concurrently and waits for them.
func (c *cluster) stop() error {
	var errs []error
	for _, p := range c.nodes {
		p.terminate()
	}
	for _, p := range c.nodes {
		errs = append(errs, p.wait(stopTimeout))
	}
	fmt.Fprintln(c.out, "all nodes are stopped")
	return errors.Join(errs...)
}
