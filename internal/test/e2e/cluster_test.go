package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// A cluster is a set of node processes that serve one ledger. Each node keeps its ports, directory
// and arguments across restarts.
type cluster struct {
	t     testing.TB
	opts  clusterOptions
	dir   string
	nodes []*peer
	links *links // proxies between the nodes; nil for direct connections
}

// clusterOptions are the settings shared by all nodes of a cluster.
type clusterOptions struct {
	nodes  int      // initial members; 0 means three
	linked bool     // proxy every Raft port, so that links can fail
	env    []string // SCRIBE_ variables of every node
	args   []string
}

// A peer is one node of a cluster: its fixed configuration and its current process.
type peer struct {
	*process // the address is fixed; pid, log and done belong to the current process
	c        *cluster
	id       uint64
	raft     string // advertised Raft address
	args     []string
	ownEnv   []string // SCRIBE_ variables of this node only
	logs     []*output
	// binDir is options.binDir for the next start.
	binDir  string
	logFile string

	mu sync.Mutex // guards the process fields against concurrent restarts
}

// newCluster configures the initial members of a cluster without starting them.
func newCluster(t testing.TB, o clusterOptions) *cluster {
	t.Helper()
	if o.nodes == 0 {
		o.nodes = 3
	}
	c := &cluster{t: t, opts: o, dir: t.TempDir()}
	if o.linked {
		c.links = newLinks(t)
	}
	for range o.nodes {
		c.addPeer()
	}
	var list []string
	for _, p := range c.nodes {
		list = append(list, fmt.Sprintf("%d=%s", p.id, p.raft))
	}
	for _, p := range c.nodes {
		p.args = append(p.args, "--initial-cluster", strings.Join(list, ","))
	}
	return c
}

// formCluster starts a whole cluster and waits until every node is ready.
func formCluster(t testing.TB, o clusterOptions) *cluster {
	t.Helper()
	c := newCluster(t, o)
	c.startAll()
	c.awaitReady(c.nodes...)
	return c
}

// addPeer configures one more node with the next ID.
func (c *cluster) addPeer() *peer {
	c.t.Helper()
	id := uint64(len(c.nodes) + 1)
	ports := freePorts(c.t, 2)
	p := &peer{c: c, id: id, raft: ports[1], logFile: fmt.Sprintf("node-%d.log", id)}
	p.process = &process{t: c.t, dir: filepath.Join(c.dir, fmt.Sprintf("node-%d", id)), addr: ports[0], log: &output{}, member: true}
	p.args = append([]string{"--node-id", fmt.Sprint(id), "--listen", ports[0], "--raft-listen", ports[1]}, c.opts.args...)
	if c.links != nil {
		p.raft = c.links.proxyRaft(id, ports[1])
	}
	c.nodes = append(c.nodes, p)
	c.t.Cleanup(func() {
		if c.t.Failed() {
			p.saveLogs()
		}
	})
	return p
}

// addJoiner configures a node that joins through the given member.
func (c *cluster) addJoiner(through *peer) *peer {
	c.t.Helper()
	p := c.addPeer()
	p.args = append(p.args, "--join", through.addr)
	return p
}

func (c *cluster) startAll() {
	c.t.Helper()
	for _, p := range c.nodes {
		p.start()
	}
}

// start launches the node's process without waiting for it to be ready.
func (p *peer) start(env ...string) {
	p.c.t.Helper()
	s := launch(p.c.t, options{dir: p.dir, binDir: p.binDir, args: p.args, env: slices.Concat(p.c.opts.env, p.ownEnv, env), quiet: true})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.logs = append(p.logs, s.log)
	p.process.cmd, p.process.log, p.process.done = s.cmd, s.log, s.done
}

// isRunning reports whether the node's process is running.
func (p *peer) isRunning() bool {
	p.mu.Lock()
	done := p.process.done
	p.mu.Unlock()
	if done == nil {
		return false
	}
	select {
	case <-done:
		return false
	default:
		return true
	}
}

// wipe deletes the data directory of a stopped node, including its Raft state.
func (p *peer) wipe() {
	p.c.t.Helper()
	if p.isRunning() {
		p.c.t.Fatalf("node %d is still running", p.id)
	}
	if err := os.RemoveAll(p.dir); err != nil {
		p.c.t.Fatal(err)
	}
}

// saveLogs saves the output of all the node's runs and logs the end of the last one.
func (p *peer) saveLogs() {
	var all bytes.Buffer
	for i, o := range p.logs {
		fmt.Fprintf(&all, "=== run %d of node %d\n%s", i+1, p.id, o)
	}
	t, ok := p.c.t.(*testing.T)
	if !ok {
		return
	}
	name := filepath.Join(t.ArtifactDir(), p.logFile)
	if err := os.WriteFile(name, all.Bytes(), 0o600); err != nil {
		t.Log(err)
	}
	t.Logf("node %d at %s, raft %s, ran %d times (%s, kept with -artifacts); last output:\n%s", p.id, p.addr, p.raft,
		len(p.logs), name, p.log.tail(4<<10))
}

// quickClient is the harness's own client, with a short timeout.
var quickClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * time.Second}

// getJSON requests path and decodes the response into v. Any status but 200 is an error.
func (p *peer) getJSON(path string, v any) error {
	req, err := http.NewRequest(http.MethodGet, "http://"+p.addr+path, nil)
	if err != nil {
		return err
	}
	p.setAccessKey(req)
	resp, err := quickClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return err
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("GET %s at node %d: status %d: %s", path, p.id, resp.StatusCode, b)
	case v == nil:
		return nil
	}
	return json.Unmarshal(b, v)
}

// awaitReady waits until /readyz succeeds on all the given nodes.
func (c *cluster) awaitReady(nodes ...*peer) {
	c.t.Helper()
	for _, p := range nodes {
		eventually(c.t, func() string {
			if !p.isRunning() {
				c.t.Fatalf("node %d ended:\n%s", p.id, p.log.tail(8<<10))
			}
			if err := p.getJSON("/readyz", nil); err != nil {
				return err.Error()
			}
			return ""
		})
	}
}

// runningNodes returns the nodes whose process is running.
func (c *cluster) runningNodes() (out []*peer) {
	for _, p := range c.nodes {
		if p.isRunning() {
			out = append(out, p)
		}
	}
	return out
}

// except returns the running nodes other than the given ones.
func (c *cluster) except(not ...*peer) (out []*peer) {
next:
	for _, p := range c.runningNodes() {
		for _, n := range not {
			if p == n {
				continue next
			}
		}
		out = append(out, p)
	}
	return out
}

// leader waits until one of the given nodes is the leader and all of them agree on it.
func (c *cluster) leader(among ...*peer) (leader *peer) {
	c.t.Helper()
	if len(among) == 0 {
		among = c.runningNodes()
	}
	eventually(c.t, func() string {
		leader = nil
		for _, p := range among {
			var st clusterStatus
			if err := p.getJSON("/cluster/status", &st); err != nil {
				return err.Error()
			}
			if st.Leader == 0 {
				return fmt.Sprintf("node %d knows no leader", p.id)
			}
			if st.Role == "leader" {
				if leader != nil {
					return fmt.Sprintf("both %d and %d claim to be the leader", leader.id, p.id)
				}
				leader = p
			}
			if at := c.nodes[st.Leader-1]; leader != nil && at != leader {
				return fmt.Sprintf("node %d reports %d as the leader", p.id, st.Leader)
			}
		}
		if leader == nil {
			return "no leader"
		}
		return ""
	})
	return leader
}

// awaitAgreement waits until the given nodes have the same applied index and root, and returns that
// status.
func (c *cluster) awaitAgreement(nodes ...*peer) (st clusterStatus) {
	c.t.Helper()
	eventually(c.t, func() string {
		for i, p := range nodes {
			var got clusterStatus
			if err := p.getJSON("/cluster/status", &got); err != nil {
				return err.Error()
			}
			if i > 0 && (got.AppliedIndex != st.AppliedIndex || got.TreeSize != st.TreeSize) {
				return fmt.Sprintf("node %d is at %d entries, node %d at %d", nodes[0].id, st.TreeSize, p.id, got.TreeSize)
			}
			if i > 0 && got.Root != st.Root {
				c.t.Fatalf("at %d entries node %d has root %s, node %d has %s", st.TreeSize, nodes[0].id, st.Root, p.id, got.Root)
			}
			st = got
		}
		return ""
	})
	return st
}

// replayAll calls replay on each node and checks that all ledgers are identical.
func (c *cluster) replayAll(nodes ...*peer) (entries []entry) {
	c.t.Helper()
	for i, p := range nodes {
		got := p.replay()
		if i == 0 {
			entries = got
			continue
		}
		// Comparing leaf hashes suffices, since replay has checked them against the entries.
		for n := range min(len(got), len(entries)) {
			if got[n].LeafHash != entries[n].LeafHash {
				c.t.Fatalf("entry %d differs between nodes %d and %d", n, p.id, nodes[0].id)
			}
		}
		if len(got) < len(entries) {
			c.t.Fatalf("node %d has %d entries, node %d has %d", p.id, len(got), nodes[0].id, len(entries))
		}
		for _, e := range got[len(entries):] { // a segment may have been recorded between the reads
			if e.Op != "segment" {
				c.t.Fatalf("entry %d, a %s, is at node %d and not at node %d", e.Seq, e.Op, p.id, nodes[0].id)
			}
		}
		entries = got
	}
	c.awaitAgreement(nodes...)
	return entries
}

// Ports are assigned sequentially, since the port of a stopped or unstarted node also looks free.
var (
	firstPort  = rand.Int64N(20_000)
	portsTried atomic.Int64
)

// listenOnFreePort listens on an unused port below the system's ephemeral port range.
func listenOnFreePort() net.Listener {
	for {
		port := 10_000 + (firstPort+portsTried.Add(1))%20_000
		if l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			return l
		}
	}
}

// freePorts returns n unused addresses for child processes. This process must use listenOnFreePort
// instead: a child that another test is starting holds a copy of the closed listener until it calls
// exec, so the port may not be free immediately.
func freePorts(t testing.TB, n int) (addrs []string) {
	t.Helper()
	for len(addrs) < n {
		l := listenOnFreePort()
		l.Close()
		addrs = append(addrs, l.Addr().String())
	}
	return addrs
}
