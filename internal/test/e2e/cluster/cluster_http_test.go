package cluster

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestInvalidMembershipChanges checks that every node rejects an impossible change with a reason
// and leaves the membership unchanged.
func TestInvalidMembershipChanges(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	c.AwaitMembers(c.Nodes, c.Nodes...)
	before := c.Leader().Status()
	for _, p := range c.Nodes {
		for _, v := range []struct {
			route, body string
			status      int
		}{
			{"promote", `{"node_id":9}`, 404},
			{"transfer", `{"node_id":9}`, 404},
			{"join", fmt.Sprintf(`{"node_id":1,"raft_addr":"127.0.0.1:1","http_addr":%q}`, c.Nodes[0].Addr), 409},
			{"join", fmt.Sprintf(`{"node_id":9,"raft_addr":%q,"http_addr":"127.0.0.1:1"}`, c.Nodes[0].Raft), 409},
			{"join", `{"node_id":0,"raft_addr":"127.0.0.1:1"}`, 400},
			{"join", `{"node_id":9}`, 400},
			{"join", `{"node_id":9,"raft_addr":"nowhere"}`, 400},
			{"leave", `{"node_id":"1"}`, 400},
			{"leave", `{"node_id":1,"learner":true}`, 400},
			{"leave", `{}`, 400},
			{"leave", ``, 400},
		} {
			a := p.Do("POST", "/cluster/"+v.route, []byte(v.body), "Content-Type", "application/json")
			var pr e2e.Problem
			if a.Status != v.status || a.Read(&pr) != nil || pr.Detail == "" {
				t.Errorf("%s %s at node %d: status %d, want %d: %.300s", v.route, v.body, p.ID, a.Status, v.status, a.Body)
			}
		}
		for _, route := range []string{"join", "leave", "promote", "transfer"} {
			a := p.Get("/cluster/" + route)
			a.WantProblem(405, "method_not_allowed")
			if !strings.Contains(a.Header.Get("Allow"), "POST") {
				t.Errorf("%s: Allow is %q", a.What, a.Header.Get("Allow"))
			}
		}
		// Repeating a change that is already in effect is not an error.
		q := c.Nodes[0]
		p.ChangeMembers("join", fmt.Sprintf(`{"node_id":1,"raft_addr":%q,"http_addr":%q}`, q.Raft, q.Addr))
		p.ChangeMembers("leave", `{"node_id":9}`)
		p.ChangeMembers("promote", `{"node_id":1}`)
	}
	if st := c.Leader().Status(); st.Term != before.Term || len(st.Members) != 3 {
		t.Errorf("term %d and members %+v, before %d and %+v", st.Term, st.Members, before.Term, before.Members)
	}
	alone := e2e.Start(t, e2e.Options{})
	a := alone.Do("POST", "/cluster/leave", []byte(`{"node_id":1}`), "Content-Type", "application/json")
	a.WantProblem(409, a.Code())
}

// TestClusterCommands manages a cluster with the CLI, including with one endpoint down.
func TestClusterCommands(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	c.AwaitMembers(c.Nodes, c.Nodes...)
	var endpoints []string
	for _, p := range c.Nodes {
		endpoints = append(endpoints, "http://"+p.Addr)
	}
	scribe := func(args ...string) string {
		t.Helper()
		cmd := exec.Command(filepath.Join(e2e.BinDir(), "scribe"), args...)
		cmd.Env = append(e2e.CleanEnv(), "SCRIBE_ENDPOINT="+strings.Join(endpoints, ","))
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("scribe %v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	wantOutput := func(out string, texts ...string) {
		t.Helper()
		for _, text := range texts {
			if !strings.Contains(out, text) {
				t.Errorf("no %q in\n%s", text, out)
			}
		}
	}
	all := []string{c.Nodes[0].Addr, c.Nodes[1].Addr, c.Nodes[2].Addr}
	wantOutput(scribe("status"), all...)
	wantOutput(scribe("members"), all...)
	scribe("put", "k", "v")
	to := c.Except(c.Leader())[0]
	scribe("transfer", fmt.Sprint(to.ID))
	if leader := c.Leader(); leader != to {
		t.Errorf("node %d leads, not node %d", leader.ID, to.ID)
	}
	// With the first endpoint down, the CLI uses the others.
	c.Nodes[0].Kill()
	c.Leader(c.Nodes[1:]...)
	wantOutput(scribe("get", "k"), "v")
	scribe("put", "k2", "v2")
	wantOutput(scribe("status"), all...)
	scribe("leave", "1")
	p := c.AddPeer()
	scribe("join", fmt.Sprint(p.ID), "--raft-addr", p.Raft, "--http-addr", p.Addr)
	p.Args = append(p.Args, "--join", c.Nodes[1].Addr)
	p.Start()
	c.AwaitReady(p)
	c.AwaitMembers(c.RunningNodes(), c.RunningNodes()...)
	if out := scribe("members"); strings.Contains(out, c.Nodes[0].Addr) {
		t.Errorf("node 1 is still there:\n%s", out)
	}
	wantOutput(scribe("members"), p.Addr)
}

// TestClusterStartupErrors checks that a node that cannot start prints the reason on its last line.
func TestClusterStartupErrors(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	p := c.Nodes[0]
	wantRejected := func(code int, o e2e.Options, wantOutput ...string) {
		t.Helper()
		s := e2e.Launch(t, o)
		if got := s.Wait(); got != code {
			t.Fatalf("exit status %d, not %d:\n%s", got, code, s.Log)
		}
		lines := strings.Split(strings.TrimSpace(s.Log.String()), "\n")
		for _, text := range append(wantOutput, "scribe-node: ") {
			if !strings.Contains(lines[len(lines)-1], text) {
				t.Errorf("the last line does not contain %q: %s", text, lines[len(lines)-1])
			}
		}
	}
	wantRejected(1, e2e.Options{Args: []string{"--raft-listen", p.Raft}}, p.Raft, "in use")
	initialMembers := p.Args[len(p.Args)-1]
	wantRejected(2, e2e.Options{Args: []string{"--initial-cluster", initialMembers, "--node-id", "4"}}, "4")
	p.Stop()
	wantRejected(1, e2e.Options{Dir: p.Dir, Args: []string{"--initial-cluster", initialMembers, "--node-id", "2"}}, "node 1", "node 2")
	wantRejected(1, e2e.Options{Dir: p.Dir, Args: []string{"--initial-cluster", "1=127.0.0.1:1,2=127.0.0.1:2,3=127.0.0.1:3", "--node-id", "1"}},
		p.Dir)
	// The data directory records its cluster, so the flag is no longer needed.
	p.Args = p.Args[:len(p.Args)-2]
	p.Start()
	c.AwaitReady(p)
	c.AwaitAgreement(c.Nodes...)

	// With no member to join, the node waits, logs that, and can be stopped.
	s := e2e.Launch(t, e2e.Options{Args: []string{"--node-id", "4", "--join", e2e.FreePorts(t, 1)[0]}})
	s.AwaitLine("join")
	began := time.Now()
	s.Stop()
	e2e.WantWithin(t, "stop of a node that waits to join", time.Since(began), 10*time.Second)
}
