package cluster

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// awaitCondition waits until /health of each node mentions a condition code.
func awaitCondition(t *testing.T, code string, nodes ...*e2e.Peer) {
	t.Helper()
	for _, p := range nodes {
		e2e.Eventually(t, func() string {
			var secret string
			if key := p.Key.Load(); key != nil {
				secret = *key
			}
			_, health := p.AskWithKey(secret, http.MethodGet, "/health")
			if !strings.Contains(health, `"`+code+`"`) {
				return fmt.Sprintf("node %d: %s", p.ID, health)
			}
			return ""
		})
	}
}

// wantFenced checks that a node rejects a request for each path because of its fence.
func wantFenced(t *testing.T, p *e2e.Peer, paths ...string) {
	t.Helper()
	for _, path := range paths {
		err := p.GetJSON(path, nil)
		if err == nil || !strings.Contains(err.Error(), "status 503") || !strings.Contains(err.Error(), "this node is fenced") {
			t.Errorf("%s: %v", path, err)
		}
	}
}

// offerWrites keeps sending writes to the nodes, whether they run or not. The returned function ends
// that, and returns how many writes were acknowledged.
func offerWrites(nodes ...*e2e.Peer) (end func() (acknowledged int)) {
	done := make(chan struct{})
	counts := make([]int, len(nodes))
	var writers sync.WaitGroup
	for i, p := range nodes {
		writers.Go(func() {
			for {
				select {
				case <-done:
					return
				case <-time.After(2 * time.Millisecond):
				}
				request, _ := http.NewRequest(http.MethodPut, p.URL("/v1/kv/spent-twice"), strings.NewReader("100"))
				resp, err := e2e.QuickClient.Do(request)
				if err != nil {
					continue
				}
				resp.Body.Close()
				if resp.StatusCode == http.StatusCreated {
					counts[i]++
				}
			}
		})
	}
	return func() (acknowledged int) {
		close(done)
		writers.Wait()
		for _, n := range counts {
			acknowledged += n
		}
		return acknowledged
	}
}

// formLinkedCluster returns three members that have published some writes. Node 1 is the one to be recovered.
func formLinkedCluster(t *testing.T) (c *e2e.Cluster, survivor *e2e.Peer, old []*e2e.Peer) {
	c = e2e.FormCluster(t, e2e.ClusterOptions{Linked: true, Env: e2e.SharedDirStore(t)})
	c.Nodes[0].Fill("one")
	awaitPublished(c.Nodes[0])
	c.AwaitAgreement(c.Nodes...)
	return c, c.Nodes[0], c.Nodes[1:]
}

func archiveOf(c *e2e.Cluster) string {
	const setting = "SCRIBE_TIER_DIR="
	at := slices.IndexFunc(c.Opts.Env, func(v string) bool { return strings.HasPrefix(v, setting) })
	return strings.TrimPrefix(c.Opts.Env[at], setting)
}

func noticesOf(c *e2e.Cluster) []string {
	names, err := filepath.Glob(filepath.Join(archiveOf(c), "recoveries", "*"))
	testkit.NoError(c.T, err)
	return names
}

// A zone with two of three members goes dark, and returns after the third has been recovered. The
// old pair acknowledges no write from its first moment on, and gives its own writes to reconcile.
func TestRecoveryFencesReturningMembers(t *testing.T) {
	t.Parallel()
	for _, contact := range []string{"survivor", "archive"} {
		t.Run("contact with the "+contact, func(t *testing.T) {
			t.Parallel()
			c, survivor, old := formLinkedCluster(t)
			survivor.Kill()
			c.Leader(old...).Put("only-old", "acknowledged")
			for _, p := range old {
				p.Kill()
			}
			if out := c.Recover(survivor, "--yes", "--json"); !strings.Contains(out, `"fences":true`) {
				t.Errorf("the plan: %s", out)
			}
			survivor.Start()
			c.AwaitReady(survivor)
			if contact == "archive" {
				c.Links.SetBetween([]*e2e.Peer{survivor}, old, e2e.Condition{Cut: true})
				e2e.Eventually(t, func() string {
					if len(noticesOf(c)) == 0 {
						return "the archive has no notice"
					}
					return ""
				})
			}

			endWrites := offerWrites(old...)
			for _, p := range old {
				p.Start()
			}
			awaitCondition(t, "fenced_by_recovery", old...)
			if n := endWrites(); n > 0 {
				t.Errorf("the old members have acknowledged %d writes", n)
			}
			wantFenced(t, old[0], "/readyz", "/v1/kv/only-old?consistency=stale")

			c.Links.Heal()
			e2e.AwaitDiagnosis(t, "A node is fenced by a recovery", "--endpoint", survivor.Addr+","+old[0].Addr)
			e2e.WantOutput(t, nil, 0, "reconcile --append unchanged --yes --endpoint "+survivor.Addr, "1 appended")
			survivor.Get("/v1/kv/only-old").WantStatus(200).WantBody("acknowledged")
			e2e.WantOutput(t, nil, 0, "fsck --bucket "+archiveOf(c))

			// The fence needs neither the survivor nor the archive any more.
			survivor.Stop()
			testkit.NoError(t, os.RemoveAll(filepath.Join(archiveOf(c), "recoveries")))
			for _, p := range old {
				p.Kill()
				p.Start()
			}
			awaitCondition(t, "fenced_by_recovery", old...)
		})
	}
}

// Old members that keep running behind a partition also keep the archive. They find the recovery
// there.
func TestRecoveryFencesRunningMembers(t *testing.T) {
	t.Parallel()
	c, survivor, old := formLinkedCluster(t)
	c.Links.SetBetween([]*e2e.Peer{survivor}, old, e2e.Condition{Cut: true})
	c.Leader(old...).Put("only-old", "acknowledged")
	survivor.Stop()
	c.Recover(survivor, "--yes", "--force") // only the Raft links are cut
	survivor.Start()
	awaitCondition(t, "fenced_by_recovery", old...)
	wantFenced(t, old[0], "/readyz", "/v1/kv/only-old", "/v1/kv/only-old?consistency=stale")
	e2e.WantOutput(t, nil, 0, "reconcile --endpoint "+survivor.Addr, "only-old")
}

// rehearse recovers a copy of a member's directory without --from-copy, and starts it on other ports
// with production's settings.
func rehearse(c *e2e.Cluster, original *e2e.Peer, copied string) *e2e.Peer {
	ports := e2e.FreePorts(c.T, 2)
	rehearsal := &e2e.Peer{C: c, ID: original.ID, Raft: ports[1],
		Process: &e2e.Process{T: c.T, Dir: copied, Addr: ports[0], Log: &e2e.Output{}, Member: true},
		Args:    []string{"--node-id", fmt.Sprint(original.ID), "--listen", ports[0], "--raft-listen", ports[1]}}
	c.Recover(rehearsal, "--yes", "--force", "--members", fmt.Sprintf("%d=%s", original.ID, rehearsal.Raft))
	rehearsal.Start()
	c.AwaitReady(rehearsal)
	return rehearsal
}

// A rehearsal without --from-copy does not fence members that have seen the original since, or that
// have removed it.
func TestRehearsalFencesNobody(t *testing.T) {
	t.Parallel()
	for name, afterCopy := range map[string]func(c *e2e.Cluster, original *e2e.Peer){
		"the original runs": func(c *e2e.Cluster, original *e2e.Peer) {
			original.Start()
			c.AwaitReady(original)
		},
		"the original was removed": func(c *e2e.Cluster, original *e2e.Peer) {
			c.Leader(c.Except(original)...).Leave(original)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, original, others := formLinkedCluster(t)
			original.Stop()
			copied := e2e.CopyDir(t, original.Dir)
			afterCopy(c, original)
			awaitCondition(t, "recovery_void", rehearse(c, original, copied))
			if original.IsRunning() {
				original.Stop()
			}
			c.Leader(others...).Put("after", "x")
			for _, p := range others {
				if strings.Contains(p.Log.String(), "this node is fenced") {
					t.Errorf("node %d was fenced:\n%s", p.ID, p.Log)
				}
			}
			if notices := noticesOf(c); len(notices) > 0 {
				t.Errorf("the rehearsal has written to production's archive: %v", notices)
			}
		})
	}
}

// A rehearsal on a copy of a member that has stayed down looks like a disaster. Its fence ends when
// that member starts, or when an operator lifts the fence on one other member.
func TestMistakenFenceIsLifted(t *testing.T) {
	t.Parallel()
	for name, lift := range map[string]func(t *testing.T, original, fenced *e2e.Peer){
		"by the original": func(_ *testing.T, original, _ *e2e.Peer) { original.Start() },
		"by the operator": func(t *testing.T, _, fenced *e2e.Peer) {
			e2e.WantOutput(t, nil, 1, "recover --unfence --yes "+fenced.Dir, "stop it first")
			fenced.Stop()
			e2e.WantOutput(t, nil, 1, "recover --unfence "+fenced.Dir, "--yes")
			e2e.WantOutput(t, nil, 0, "recover --unfence --yes "+fenced.Dir, "unfenced")
			e2e.WantOutput(t, nil, 0, "recover --unfence --yes "+fenced.Dir, "Nothing to do")
			e2e.WantOutput(t, nil, 0, "fsck "+fenced.Dir)
			fenced.Start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, original, others := formLinkedCluster(t)
			keys := e2e.Protect(t, e2e.ProcessesOf(slices.Concat(others, c.Nodes[:1]))...)
			c.AwaitAgreement(c.Nodes...)
			original.Stop()
			c.Leader(others...).Put("before", "kept")
			rehearse(c, original, e2e.CopyDir(t, original.Dir))
			awaitCondition(t, "fenced_by_recovery", others...)

			lift(t, original, others[0])
			c.AwaitReady(others...)
			others[1].Put("after", "x")
			others[1].Get("/v1/kv/before").WantStatus(200).WantBody("kept")
			// The members no longer use the access keys that the rehearsal has reported to them.
			added := keys.Add("added-later", "--role", "reader")
			for _, p := range others {
				p.AwaitStatus(added, http.StatusNotFound)
			}
			c.AwaitAgreement(c.RunningNodes()...)
		})
	}
}
