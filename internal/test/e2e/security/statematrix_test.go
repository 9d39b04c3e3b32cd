package security

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A routeKind determines which routes a node serves while it cannot know the current access keys.
type routeKind int

const (
	needsCurrentKeys routeKind = iota
	public                     // needs no access key
	monitoring                 // accepts the last known keys
	regionRecovery             // accepts the last known keys on a node without a leader
	tailRecovery               // accepts the last known keys on a fenced node
	identifying                // like monitoring, but admits every known access key and anonymous callers
)

// stateRoutes lists every route of openapi.yaml with the roles that may use it.
var stateRoutes = []struct {
	kind          routeKind
	roles, routes string
}{
	{needsCurrentKeys, "reader writer confirmer admin", "GET /v1/kv/{key}, GET /{key}, POST /v1/get, GET /v1/index/{name}, GET /v1/proof/index/{name}, POST /v1/audits"},
	{needsCurrentKeys, "writer admin", `PUT /v1/kv/{key}, PUT /{key}, DELETE /v1/kv/{key}, DELETE /{key}, POST /v1/batch,
		POST /v1/transfers, PATCH /v1/terms/{key}, POST /v1/stream, PUT /v1/erasable/{key}, POST /v1/subjects/erased, GET /v1/idempotency/{key}`},
	{needsCurrentKeys, "reader writer auditor confirmer admin", `GET /v1/history/{key}, GET /v1/range, GET /v1/entries, GET /v1/watch, POST /v1/subjects/records,
		GET /verify/{key}, GET /v1/proof/consistency, GET /v1/proof/latest/{key}, GET /v1/proof/history/{key},
		POST /v1/proof/state, POST /v1/proof/answer, GET /v1/proof/access, GET /v1/proof/range, GET /v1/proof/evidence, GET /v1/proof/erasure/{id},
		POST /v1/proof/erasure,
		GET /checkpoint, GET /checkpoint/key/changes, GET /tile/{tile}, POST /v1/proof/audit, GET /v1/units/{key}`},
	{needsCurrentKeys, "reader writer auditor confirmer maintainer operator admin", "GET /v1/manifest, GET /v1/segments, GET /v1/index, GET /v1/accounts, GET /v1/audits"},
	{needsCurrentKeys, "reader writer auditor confirmer backup expirer monitor maintainer operator provisioner admin", "GET /v1/openapi.yaml, GET /"},
	{needsCurrentKeys, "provisioner admin", `GET /v1/admin/keys, POST /v1/admin/keys, DELETE /v1/admin/keys/{name}, POST /v1/admin/keys/{name}/rotate,
		GET /v1/admin/tenants, POST /v1/admin/tenants, GET /v1/admin/tenants/{name}, POST /v1/admin/tenants/{name}/close`},
	{needsCurrentKeys, "maintainer operator admin", `POST /v1/admin/seal, POST /v1/admin/compact, POST /v1/admin/tier,
		POST /v1/admin/scrub, POST /cluster/leave, POST /cluster/promote, POST /cluster/demote, POST /cluster/transfer,
		POST /cluster/upgrade/confirm`},
	{needsCurrentKeys, "operator admin", "POST /cluster/join"},
	{needsCurrentKeys, "expirer admin", "POST /v1/admin/expiry"},
	{needsCurrentKeys, "backup admin", "POST /v1/admin/backup, POST /v1/admin/backup/complete, GET /v1/admin/subjects, GET /v1/admin/keystore/backup"},
	{needsCurrentKeys, "admin", `POST /v1/admin/signing/rotate, GET /v1/admin/reconcile, POST /v1/admin/reconcile,
		POST /v1/admin/indexes, DELETE /v1/admin/indexes/{name}, PUT /v1/accounts, DELETE /v1/accounts,
		POST /v1/admin/subjects/describe, POST /v1/admin/subjects/erase, POST /v1/admin/subjects/plaintext, POST /v1/admin/subjects/hold,
		POST /v1/admin/subjects/release, POST /v1/admin/subjects/replay, POST /v1/admin/revocations, POST /v1/admin/keystore/restore,
		POST /v1/admin/keystore/rotate, POST /v1/admin/keystore/sweep, POST /v1/admin/keystore/loss, POST /v1/admin/stores/take,
		GET /v1/admin/stores, POST /v1/admin/checklist, POST /v1/admin/expiry/resume,
		POST /v1/admin/tenants/{name}/hold, POST /v1/admin/tenants/{name}/release, POST /v1/admin/tenants/{name}/retention`},
	{monitoring, "monitor maintainer operator admin", "GET /metrics, GET /metrics/prometheus"},
	{monitoring, "maintainer operator admin", `GET /cluster/status, GET /cluster/members,
		GET /cluster/leader, GET /cluster/diagnosis, GET /cluster/relay/{target}, GET /v1/admin/tier, GET /v1/admin/debug/{part}`},
	{regionRecovery, "admin", "POST /cluster/failover, GET /v1/admin/failback, POST /v1/admin/failback"},
	{tailRecovery, "admin", "GET /v1/admin/tail/{cluster}"},
	{identifying, "", "GET /v1/whoami"},
	{public, "", "GET /health, GET /readyz, GET /livez, GET /checkpoint/key"},
}

// A nodeState puts a real node into one state, which must last however slowly the test runs.
type nodeState struct {
	name string
	// why is part of the message with which the node rejects requests, because it cannot know the
	// current access keys. It is empty if the node knows them.
	why      string
	accepts  []routeKind // the kinds of routes that work nevertheless, besides public ones
	knows    string      // the only role whose access key the node knows, or "none"; empty for all
	newState func(t *testing.T) (*e2e.Process, map[string]string)
}

const shortGrace = "SCRIBE_ACCESS_OFFLINE_GRACE=1s"

var nodeStates = []nodeState{
	{name: "serving", newState: func(t *testing.T) (*e2e.Process, map[string]string) {
		s := e2e.Start(t, e2e.Options{})
		return s, addRoleKeys(e2e.Protect(t, s))
	}},
	{name: "draining", newState: func(t *testing.T) (*e2e.Process, map[string]string) {
		s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_HTTP_DRAIN_TIME=10m"}})
		secrets := addRoleKeys(e2e.Protect(t, s))
		s.Signal(syscall.SIGTERM)
		s.AwaitRejection(secrets["admin"], "/readyz", "shutting down")
		return s, secrets
	}},
	{"starting with an admin key file", "is starting", []routeKind{monitoring, regionRecovery}, "admin", func(t *testing.T) (*e2e.Process, map[string]string) {
		c := e2e.NewCluster(t, e2e.ClusterOptions{})
		file, secrets := newKeyFile(t)
		c.Nodes[0].Start("SCRIBE_ACCESS_ADMIN_KEY_FILE=" + file)
		return c.Nodes[0].Process, secrets
	}},
	{"joining with a key", "is starting", nil, "none", func(t *testing.T) (*e2e.Process, map[string]string) {
		c := e2e.NewCluster(t, e2e.ClusterOptions{Nodes: 1})
		file, secrets := newKeyFile(t)
		joiner := c.AddJoiner(c.Nodes[0])
		joiner.Start("SCRIBE_CLUSTER_JOIN_KEY_FILE=" + file)
		return joiner.Process, secrets
	}},
	{"being protected", "waiting for its first access key", []routeKind{monitoring}, "admin", func(t *testing.T) (*e2e.Process, map[string]string) {
		s := e2e.Start(t, e2e.Options{})
		s.Put(access.DefaultPrefix+"x", "prevents the first access key")
		s.Stop()
		file, secrets := newKeyFile(t)
		s = e2e.Start(t, e2e.Options{Dir: s.Dir, Args: []string{"--admin-key-file", file}})
		s.AwaitRejection(secrets["admin"], "/readyz", "waiting for its first access key")
		return s, secrets
	}},
	{"without a leader", "no contact with a leader for", []routeKind{monitoring, regionRecovery}, "", func(t *testing.T) (*e2e.Process, map[string]string) {
		c, last, secrets := formProtectedCluster(t, e2e.ClusterOptions{Env: []string{shortGrace}})
		for _, p := range c.Except(last) {
			p.Kill()
		}
		e2e.AwaitNoLeader(last)
		return last.Process, secrets
	}},
	{"restarted without a leader", "since it started", []routeKind{monitoring, regionRecovery}, "", func(t *testing.T) (*e2e.Process, map[string]string) {
		c, last, secrets := formProtectedCluster(t, e2e.ClusterOptions{})
		for _, p := range c.Except(last) {
			p.Kill()
		}
		last.Stop()
		last.Start()
		return last.Process, secrets
	}},
	{"catching up", "is lagging", []routeKind{monitoring}, "", func(t *testing.T) (*e2e.Process, map[string]string) {
		c, follower, secrets := formProtectedCluster(t, e2e.ClusterOptions{Linked: true, Env: []string{"SCRIBE_RAFT_ELECTION_MAX=2s"}})
		// A lagging node answers /checkpoint/key only when its read barrier times out.
		follower.Stop()
		follower.Start("SCRIBE_HTTP_REQUEST_TIMEOUT=500ms")
		follower.AwaitStatus(secrets["admin"], 404)
		leader := c.Leader()
		c.Links.SetBetween([]*e2e.Peer{follower}, c.Except(follower), e2e.Condition{AppendsStalled: true})
		leader.Do("POST", "/v1/admin/keys", []byte(`{"name":"late","role":"reader"}`), "Content-Type", "application/json").WantStatus(201)
		return follower.Process, secrets
	}},
	{"removed", "no longer a member", []routeKind{monitoring, regionRecovery}, "", func(t *testing.T) (*e2e.Process, map[string]string) {
		c, follower, secrets := formProtectedCluster(t, e2e.ClusterOptions{})
		c.Leader().Do("POST", "/cluster/leave", fmt.Appendf(nil, `{"node_id":%d}`, follower.ID), "Content-Type", "application/json").WantStatus(200)
		e2e.AwaitNoLeader(follower)
		return follower.Process, secrets
	}},
	{"fenced", "this node is fenced", []routeKind{monitoring, regionRecovery, tailRecovery}, "", func(t *testing.T) (*e2e.Process, map[string]string) {
		w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
		eu, us := w.Nodes[0], w.Nodes[1]
		k := e2e.Protect(t, us.Process, eu.Process)
		secrets := addRoleKeys(k)
		eu.Kill()
		e2e.AwaitNoLeader(us)
		k.MustRun("region", "failover", "--yes")
		eu.Start()
		eu.AwaitRejection(secrets["admin"], "/", "this node is fenced")
		e2e.Eventually(t, func() string {
			// Each key that the member applies suspends the survivor's confirmation of the admins.
			var st e2e.ClusterStatus
			if _, body := eu.AskWithKey(secrets["admin"], "GET", "/cluster/status"); json.Unmarshal([]byte(body), &st) != nil ||
				st.LastIndex == 0 || st.AppliedIndex < st.LastIndex {
				return body
			}
			if status, body := eu.AskWithKey(secrets["admin"], "GET", "/v1/admin/failback"); status != 200 {
				return body
			}
			return ""
		})
		return eu.Process, secrets
	}},
	{name: "reading an archive", newState: func(t *testing.T) (*e2e.Process, map[string]string) {
		reader, _, secrets := startProtectedReader(t)
		return reader, secrets
	}},
	{"reading a lost archive", "has not read the archive", []routeKind{monitoring, regionRecovery}, "", func(t *testing.T) (*e2e.Process, map[string]string) {
		reader, store, secrets := startProtectedReader(t, shortGrace)
		if err := os.Rename(store, store+".gone"); err != nil {
			t.Fatal(err)
		}
		return reader, secrets
	}},
}

// addRoleKeys creates an access key for every role and returns the secrets by role.
func addRoleKeys(k *e2e.Keyring) map[string]string {
	secrets := map[string]string{}
	for _, role := range access.Roles() {
		secrets[string(role)] = k.Add(string(role), "--role", string(role))
	}
	return secrets
}

// newKeyFile writes an admin key to a file. It also returns secrets for the other roles, which no
// ledger knows.
func newKeyFile(t *testing.T) (adminFile string, secrets map[string]string) {
	k, secrets := &e2e.Keyring{T: t, Dir: t.TempDir()}, map[string]string{}
	for _, role := range access.Roles() {
		e2e.WantOutput(t, nil, 0, "key new "+k.File(string(role)))
		secrets[string(role)] = k.Secret(string(role))
	}
	return k.File("admin"), secrets
}

// formProtectedCluster also returns a follower that has all access keys.
func formProtectedCluster(t *testing.T, o e2e.ClusterOptions) (*e2e.Cluster, *e2e.Peer, map[string]string) {
	c := e2e.FormCluster(t, o)
	follower := c.Except(c.Leader())[0]
	return c, follower, addRoleKeys(e2e.Protect(t, e2e.ProcessesOf(append([]*e2e.Peer{follower}, c.Except(follower)...))...))
}

func startProtectedReader(t *testing.T, env ...string) (reader *e2e.Process, store string, secrets map[string]string) {
	store = filepath.Join(t.TempDir(), "store")
	s := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_DIR=" + store}})
	secrets = addRoleKeys(e2e.Protect(t, s))
	s.Seal()
	s.Publish()
	s.Stop()
	return e2e.Start(t, e2e.Options{Args: []string{"--read-only", "--bucket", store}, Env: append(env, "SCRIBE_ARCHIVE_REFRESH=100ms")}), store, secrets
}

// expect returns the outcome of a request: "admitted", "unavailable", "401" or "403". role is empty
// for an anonymous caller.
func (st *nodeState) expect(kind routeKind, roles, role string) string {
	known := st.knows == "" || st.knows == role
	switch {
	case kind == public:
		return "admitted"
	case kind == identifying && st.expect(monitoring, roles, role) == "unavailable":
		return "unavailable"
	case kind == identifying:
		return "admitted"
	case st.why != "" && !slices.Contains(st.accepts, kind), kind == monitoring && role != "" && !known:
		return "unavailable"
	case role == "" || !known:
		return "401"
	case !slices.Contains(strings.Fields(roles), role):
		return "403"
	}
	return "admitted"
}

// TestStateMatrix sends every route with every role, and without an access key, to a node in every
// state.
func TestStateMatrix(t *testing.T) {
	t.Parallel()
	paths := strings.NewReplacer("{key}", "k", "{tile}", "0/000.p/1", "{name}", "nobody", "{part}", "log", "{cluster}", "00",
		"{target}", "1", "{id}", "00")
	for _, st := range nodeStates {
		t.Run(st.name, func(t *testing.T) {
			t.Parallel()
			s, secrets := st.newState(t)
			if st.why != "" {
				s.AwaitRejection(secrets["admin"], "/", st.why)
			} else {
				checkStateRoutes(t, s, secrets["admin"])
			}
			secrets[""] = ""
			for _, group := range stateRoutes {
				for route := range strings.SplitSeq(group.routes, ",") {
					method, path, _ := strings.Cut(paths.Replace(strings.TrimSpace(route)), " ")
					if method == "GET" && group.kind == needsCurrentKeys {
						path += "?consistency=stale" // needs no leader, so only authorization can reject it
					}
					for role, secret := range secrets {
						st.checkRequest(t, s, secret, method, path, role, st.expect(group.kind, group.roles, role))
					}
				}
			}
			for role, secret := range secrets {
				_, body := s.AskWithKey(secret, "GET", "/health")
				if want := st.expect(monitoring, "monitor maintainer operator admin", role) == "admitted"; strings.Contains(body, `"term"`) != want {
					t.Errorf("/health with role %q: %s", role, body)
				}
			}
		})
	}
}

func (st *nodeState) checkRequest(t *testing.T, s *e2e.Process, secret, method, path, role, want string) {
	status, body := s.AskWithKey(secret, method, path)
	got := "admitted"
	switch {
	case status == 0, status == 500, status == 401, status == 403:
		got = fmt.Sprint(status)
	case status == 503 && want == "unavailable" && strings.Contains(body, st.why):
		got = want
	case status != 200 && (strings.HasPrefix(path, "/metrics") || path == "/cluster/status"):
		got = "failed"
	}
	if got != want {
		t.Errorf("%s %s with role %q: %d %.200s, want %s", method, path, role, status, body, want)
	}
	if method == "GET" && want != "admitted" {
		if head, _ := s.AskWithKey(secret, "HEAD", path); head != status {
			t.Errorf("HEAD %s with role %q: %d, but GET has %d", path, role, head, status)
		}
	}
}

// checkStateRoutes compares stateRoutes with the node's openapi.yaml, which other tests compare
// with the router. Every role can read that document, so a role that is missing from stateRoutes
// fails there.
func checkStateRoutes(t *testing.T, s *e2e.Process, secret string) {
	var listed, served []string
	for _, group := range stateRoutes {
		for route := range strings.SplitSeq(group.routes, ",") {
			listed = append(listed, strings.TrimSpace(route))
		}
	}
	_, document := s.AskWithKey(secret, "GET", "/v1/openapi.yaml")
	path := ""
	for _, m := range regexp.MustCompile(`(?m)^  (/\S*):$|^    (get|put|post|delete|patch):`).FindAllStringSubmatch(document, -1) {
		if m[1] != "" {
			path = m[1]
		} else {
			served = append(served, strings.ToUpper(m[2])+" "+path)
		}
	}
	slices.Sort(listed)
	if slices.Sort(served); !slices.Equal(listed, served) {
		t.Errorf("the table has the routes\n%q, but the node serves\n%q", listed, served)
	}
}

// TestJoinListBootstrapsProtectedLedger checks that nodes that serve nothing anonymously still find
// each other through cluster.join.
func TestJoinListBootstrapsProtectedLedger(t *testing.T) {
	t.Parallel()
	file, secrets := newKeyFile(t)
	addrs := e2e.FreePorts(t, 6)
	var nodes []*e2e.Process
	for i, addr := range addrs[:3] {
		s := e2e.Launch(t, e2e.Options{Args: []string{"--listen", addr, "--raft-listen", addrs[3+i], "--admin-key-file", file,
			"--join", strings.Join(addrs[:3], ",")}, Env: []string{"SCRIBE_CLUSTER_EXPECT=3", "SCRIBE_CLUSTER_NAME=listed"}})
		s.Addr, nodes = addr, append(nodes, s)
	}
	for _, s := range nodes {
		s.AwaitStatus(secrets["admin"], 404)
	}
}

// TestJoinKeyOnOpenLedger checks that a join key does not close a member of an unprotected ledger.
func TestJoinKeyOnOpenLedger(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{Nodes: 1})
	c.Nodes[0].Put("pay", "4200")
	file, _ := newKeyFile(t)
	joiner := c.AddJoiner(c.Nodes[0])
	joiner.Start("SCRIBE_CLUSTER_JOIN_KEY_FILE=" + file)
	joiner.AwaitStatus("", 200)
}
