package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// A Cluster is a set of node processes that serve one ledger. Each node keeps its ports, directory
// and arguments across restarts.
type Cluster struct {
	T     testing.TB
	Opts  ClusterOptions
	Dir   string
	Nodes []*Peer
	Links *links // proxies between the nodes; nil for direct connections
}

// ClusterOptions are the settings shared by all nodes of a cluster.
type ClusterOptions struct {
	Nodes  int      // initial members; 0 means three
	Linked bool     // proxy every Raft port, so that links can fail
	Env    []string // SCRIBE_ variables of every node
	Args   []string
	BinDir string // the initial Peer.BinDir
}

// A Peer is one node of a cluster: its fixed configuration and its current process.
type Peer struct {
	*Process // the address is fixed; pid, log and done belong to the current process
	C        *Cluster
	ID       uint64
	Raft     string // advertised Raft address
	Args     []string
	OwnEnv   []string // SCRIBE_ variables of this node only
	Logs     []*Output
	// BinDir is options.BinDir for the next start.
	BinDir  string
	LogFile string

	mu sync.Mutex // guards the process fields against concurrent restarts
}

// NewCluster configures the initial members of a cluster without starting them.
func NewCluster(t testing.TB, o ClusterOptions) *Cluster {
	t.Helper()
	if o.Nodes == 0 {
		o.Nodes = 3
	}
	c := &Cluster{T: t, Opts: o, Dir: t.TempDir()}
	if o.Linked {
		c.Links = NewLinks(t)
	}
	for range o.Nodes {
		c.AddPeer()
	}
	var list []string
	for _, p := range c.Nodes {
		list = append(list, fmt.Sprintf("%d=%s", p.ID, p.Raft))
	}
	for _, p := range c.Nodes {
		p.Args = append(p.Args, "--initial-cluster", strings.Join(list, ","))
	}
	return c
}

// FormCluster starts a whole cluster and waits until every node is ready.
func FormCluster(t testing.TB, o ClusterOptions) *Cluster {
	t.Helper()
	c := NewCluster(t, o)
	c.StartAll()
	c.AwaitReady(c.Nodes...)
	return c
}

// AddPeer configures one more node with the next ID.
func (c *Cluster) AddPeer() *Peer {
	c.T.Helper()
	id := uint64(len(c.Nodes) + 1)
	ports := FreePorts(c.T, 2)
	p := &Peer{C: c, ID: id, Raft: ports[1], BinDir: c.Opts.BinDir, LogFile: fmt.Sprintf("node-%d.log", id)}
	p.Process = &Process{T: c.T, Dir: filepath.Join(c.Dir, fmt.Sprintf("node-%d", id)), Addr: ports[0], Log: &Output{}, Member: true}
	p.Args = append([]string{"--node-id", fmt.Sprint(id), "--listen", ports[0], "--raft-listen", ports[1]}, c.Opts.Args...)
	if c.Links != nil {
		p.Raft = c.Links.ProxyRaft(id, ports[1])
	}
	c.Nodes = append(c.Nodes, p)
	c.T.Cleanup(func() {
		if c.T.Failed() {
			p.saveLogs()
		}
	})
	return p
}

// AddJoiner configures a node that joins through the given member.
func (c *Cluster) AddJoiner(through *Peer) *Peer {
	c.T.Helper()
	p := c.AddPeer()
	p.Args = append(p.Args, "--join", through.Addr)
	return p
}

func (c *Cluster) StartAll() {
	c.T.Helper()
	for _, p := range c.Nodes {
		p.Start()
	}
}

// Start launches the node's process without waiting for it to be ready.
func (p *Peer) Start(env ...string) {
	p.C.T.Helper()
	s := Launch(p.C.T, Options{Dir: p.Dir, BinDir: p.BinDir, Args: p.Args, Env: slices.Concat(p.C.Opts.Env, p.OwnEnv, env), Quiet: true})
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Logs = append(p.Logs, s.Log)
	p.Process.Cmd, p.Process.Log, p.Process.Done = s.Cmd, s.Log, s.Done
}

// IsRunning reports whether the node's process is running.
func (p *Peer) IsRunning() bool {
	p.mu.Lock()
	done := p.Process.Done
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

// Wipe deletes the data directory of a stopped node, including its Raft state.
func (p *Peer) Wipe() {
	p.C.T.Helper()
	if p.IsRunning() {
		p.C.T.Fatalf("node %d is still running", p.ID)
	}
	if err := os.RemoveAll(p.Dir); err != nil {
		p.C.T.Fatal(err)
	}
}

// saveLogs saves the output of all the node's runs and logs the end of the last one.
func (p *Peer) saveLogs() {
	var all bytes.Buffer
	for i, o := range p.Logs {
		fmt.Fprintf(&all, "=== run %d of node %d\n%s", i+1, p.ID, o)
	}
	t, ok := p.C.T.(*testing.T)
	if !ok {
		return
	}
	name := filepath.Join(t.ArtifactDir(), p.LogFile)
	if err := os.WriteFile(name, all.Bytes(), 0o600); err != nil {
		t.Log(err)
	}
	t.Logf("node %d at %s, raft %s, ran %d times (%s, kept with -artifacts); last output:\n%s", p.ID, p.Addr, p.Raft,
		len(p.Logs), name, p.Log.Tail(4<<10))
}

// QuickClient is the harness's own client, with a short timeout.
var QuickClient = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: 2 * time.Second}

// GetJSON requests path and decodes the response into v. Any status but 200 is an error.
func (p *Peer) GetJSON(path string, v any) error {
	req, err := http.NewRequest(http.MethodGet, "http://"+p.Addr+path, nil)
	if err != nil {
		return err
	}
	p.setAccessKey(req)
	resp, err := QuickClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return err
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("GET %s at node %d: status %d: %s", path, p.ID, resp.StatusCode, b)
	case v == nil:
		return nil
	}
	return json.Unmarshal(b, v)
}

// AwaitReady waits until /readyz succeeds on all the given nodes.
func (c *Cluster) AwaitReady(nodes ...*Peer) {
	c.T.Helper()
	for _, p := range nodes {
		Eventually(c.T, func() string {
			if !p.IsRunning() {
				c.T.Fatalf("node %d ended:\n%s", p.ID, p.Log.Tail(8<<10))
			}
			if err := p.GetJSON("/readyz", nil); err != nil {
				return err.Error()
			}
			return ""
		})
	}
}

// RunningNodes returns the nodes whose process is running.
func (c *Cluster) RunningNodes() (out []*Peer) {
	for _, p := range c.Nodes {
		if p.IsRunning() {
			out = append(out, p)
		}
	}
	return out
}

// Except returns the running nodes other than the given ones.
func (c *Cluster) Except(not ...*Peer) (out []*Peer) {
next:
	for _, p := range c.RunningNodes() {
		for _, n := range not {
			if p == n {
				continue next
			}
		}
		out = append(out, p)
	}
	return out
}

// Leader waits until one of the given nodes is the leader and all of them agree on it.
func (c *Cluster) Leader(among ...*Peer) (leader *Peer) {
	c.T.Helper()
	if len(among) == 0 {
		among = c.RunningNodes()
	}
	Eventually(c.T, func() string {
		leader = nil
		for _, p := range among {
			var st ClusterStatus
			if err := p.GetJSON("/cluster/status", &st); err != nil {
				return err.Error()
			}
			if st.Leader == 0 {
				return fmt.Sprintf("node %d knows no leader", p.ID)
			}
			if st.Role == "leader" {
				if leader != nil {
					return fmt.Sprintf("both %d and %d claim to be the leader", leader.ID, p.ID)
				}
				leader = p
			}
			if at := c.Nodes[st.Leader-1]; leader != nil && at != leader {
				return fmt.Sprintf("node %d reports %d as the leader", p.ID, st.Leader)
			}
		}
		if leader == nil {
			return "no leader"
		}
		return ""
	})
	return leader
}

// AwaitAgreement waits until the given nodes have the same applied index and root, and returns that
// status.
func (c *Cluster) AwaitAgreement(nodes ...*Peer) (st ClusterStatus) {
	c.T.Helper()
	Eventually(c.T, func() string {
		for i, p := range nodes {
			var got ClusterStatus
			if err := p.GetJSON("/cluster/status", &got); err != nil {
				return err.Error()
			}
			if i > 0 && (got.AppliedIndex != st.AppliedIndex || got.TreeSize != st.TreeSize) {
				return fmt.Sprintf("node %d is at %d entries, node %d at %d", nodes[0].ID, st.TreeSize, p.ID, got.TreeSize)
			}
			if i > 0 && got.Root != st.Root {
				c.T.Fatalf("at %d entries node %d has root %s, node %d has %s", st.TreeSize, nodes[0].ID, st.Root, p.ID, got.Root)
			}
			st = got
		}
		return ""
	})
	return st
}

// ReplayAll calls replay on each node and checks that all ledgers are identical.
func (c *Cluster) ReplayAll(nodes ...*Peer) (entries []Entry) {
	c.T.Helper()
	for i, p := range nodes {
		got := p.Replay()
		if i == 0 {
			entries = got
			continue
		}
		// Comparing leaf hashes suffices, since replay has checked them against the entries.
		for n := range min(len(got), len(entries)) {
			if got[n].LeafHash != entries[n].LeafHash {
				c.T.Fatalf("entry %d differs between nodes %d and %d", n, p.ID, nodes[0].ID)
			}
		}
		if len(got) < len(entries) {
			c.T.Fatalf("node %d has %d entries, node %d has %d", p.ID, len(got), nodes[0].ID, len(entries))
		}
		for _, e := range got[len(entries):] { // a segment may have been recorded between the reads
			if e.Op != "segment" {
				c.T.Fatalf("entry %d, a %s, is at node %d and not at node %d", e.Seq, e.Op, p.ID, nodes[0].ID)
			}
		}
		entries = got
	}
	c.AwaitAgreement(nodes...)
	return entries
}
