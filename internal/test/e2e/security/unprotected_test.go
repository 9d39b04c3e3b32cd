package security

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// listenWide returns the options of a node whose HTTP port listens beyond loopback.
func listenWide(dir string, args ...string) e2e.Options {
	return e2e.Options{Dir: dir, Args: slices.Concat([]string{"--listen", "0.0.0.0:0"}, args)}
}

func wantUnprotectedExit(t *testing.T, o e2e.Options) {
	t.Helper()
	s := e2e.Launch(t, o)
	if status := s.Wait(); status != 2 || !strings.Contains(s.Log.String(), "network.allow_unprotected") {
		t.Errorf("with %q, the node exits with %d:\n%s", o.Args, status, s.Log)
	}
}

func TestUnprotectedLedgerStaysOnLoopback(t *testing.T) {
	t.Parallel()
	wantUnprotectedExit(t, listenWide(""))

	store := t.TempDir()
	first := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_DIR=" + store}})
	first.Put("k", "v")
	first.Do("POST", "/v1/admin/seal", nil).WantStatus(http.StatusOK)
	first.Publish()
	wantUnprotectedExit(t, listenWide("", "--join", first.Addr))
	if members := first.Status().Members; len(members) != 1 {
		t.Errorf("the rejected node has become a member: %+v", members)
	}
	first.Stop()

	wantUnprotectedExit(t, listenWide(first.Dir, "--check-config"))
	wantUnprotectedExit(t, listenWide(first.Dir))
	wantUnprotectedExit(t, listenWide("", "--restore-from", store))
	wantUnprotectedExit(t, listenWide("", "--read-only", "--bucket", store))

	allowed := e2e.Start(t, listenWide(first.Dir, "--allow-unprotected"))
	for host, want := range map[string]int{"localhost": http.StatusOK, "page.example": http.StatusForbidden} {
		r, err := http.NewRequest(http.MethodGet, allowed.URL("/v1/kv/k"), nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Host = host
		response, err := e2e.NewHTTPClient(t).Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("Host %s: %s", host, response.Status)
		}
	}
}

func TestKeysInLedgerProtectHTTPPort(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	first := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_DIR=" + store}})
	first.Put("k", "v")
	keys := e2e.Protect(t, first)
	keys.Add("joiner", "--role", "operator")
	first.Do("POST", "/v1/admin/seal", nil).WantStatus(http.StatusOK)
	first.Publish()
	joiner := listenWide("", "--join", first.Addr, "--join-key-file", keys.File("joiner"))
	joiner.Env = []string{"SCRIBE_CLUSTER_LEARNER=true"}
	e2e.Start(t, joiner).AwaitStatus("", http.StatusUnauthorized)
	first.Stop()

	for _, o := range []e2e.Options{
		listenWide("", "--read-only", "--bucket", store),
		listenWide("", "--restore-from", store),
		listenWide(first.Dir),
	} {
		s := e2e.Start(t, o)
		s.AwaitStatus("", http.StatusUnauthorized)
		s.Stop()
	}
}

func TestDiscoveryChecksForKeysBeforeJoining(t *testing.T) {
	t.Parallel()
	seed := e2e.FreePorts(t, 1)[0]
	shared := []string{"SCRIBE_CLUSTER_NAME=keys", "SCRIBE_CLUSTER_EXPECT=1", "SCRIBE_DISCOVERY_SEEDS=" + seed,
		"SCRIBE_CLUSTER_SECRET=" + strings.Repeat("0123456789abcdef", 4)}
	first := e2e.Start(t, e2e.Options{Env: shared, Args: []string{"--raft-listen", seed}})
	first.Put("k", "v")

	joiner := listenWide(t.TempDir())
	joiner.Env = shared
	wantUnprotectedExit(t, joiner)
	if members := first.Status().Members; len(members) != 1 {
		t.Fatalf("the rejected node has become a member: %+v", members)
	}

	e2e.Protect(t, first)
	e2e.Start(t, joiner).AwaitStatus("", http.StatusUnauthorized)
}

func TestJoiningNodeServesNothingUntilItKnows(t *testing.T) {
	t.Parallel()
	ports := e2e.FreePorts(t, 2)
	own, absent := ports[0], ports[1]
	s := e2e.Launch(t, e2e.Options{Args: []string{"--listen", strings.Replace(own, "127.0.0.1", "0.0.0.0", 1), "--join", absent}})
	s.AwaitLine("cannot join yet")
	s.Addr = own
	for _, path := range []string{"/readyz", "/cluster/status", "/metrics", "/v1/kv/k"} {
		if status, body := s.AskWithKey("", http.MethodGet, path); status != http.StatusServiceUnavailable {
			t.Errorf("%s: %d %s", path, status, body)
		}
	}
}

// Its directory does not show that the ledger is protected, so the member must ask the leader.
func TestMemberThatMissedFirstKeyStarts(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	absent := c.Nodes[2]
	absent.Stop()
	c.Leader(c.Except(absent)...)
	e2e.Protect(t, e2e.ProcessesOf(c.Except(absent))...)

	wide := strings.Replace(absent.Addr, "127.0.0.1", "0.0.0.0", 1)
	absent.Args = append(absent.Args, "--listen", wide)
	absent.Start("SCRIBE_NETWORK_ADVERTISE_HTTP=" + absent.Addr)
	absent.AwaitReady()
	absent.AwaitStatus("", http.StatusUnauthorized)
}
