package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/access"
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
	{needsCurrentKeys, "reader writer admin", "GET /v1/kv/{key}, GET /{key}, POST /v1/get, GET /v1/index/{name}, GET /v1/proof/index/{name}"},
	{needsCurrentKeys, "writer admin", `PUT /v1/kv/{key}, PUT /{key}, DELETE /v1/kv/{key}, DELETE /{key}, POST /v1/batch,
		POST /v1/stream, PUT /v1/erasable/{key}, GET /v1/idempotency/{key}`},
	{needsCurrentKeys, "reader writer auditor admin", `GET /v1/history/{key}, GET /v1/range, GET /v1/entries, GET /v1/watch,
		GET /verify/{key}, GET /v1/proof/consistency, GET /v1/proof/latest/{key}, GET /v1/proof/history/{key},
		GET /v1/proof/access, GET /v1/proof/range, GET /v1/proof/evidence, GET /v1/proof/erasure/{id},
		GET /checkpoint, GET /checkpoint/key/changes, GET /tile/{tile}`},
	{needsCurrentKeys, "reader writer auditor maintainer operator admin", "GET /v1/manifest, GET /v1/segments, GET /v1/index, GET /v1/openapi.yaml, GET /"},
	{needsCurrentKeys, "maintainer operator admin", `POST /v1/admin/seal, POST /v1/admin/compact, POST /v1/admin/tier,
		POST /v1/admin/scrub, POST /cluster/leave, POST /cluster/promote, POST /cluster/demote, POST /cluster/transfer,
		POST /cluster/upgrade/confirm`},
	{needsCurrentKeys, "operator admin", "POST /cluster/join"},
	{needsCurrentKeys, "admin", `POST /v1/admin/backup, GET /v1/admin/keys, POST /v1/admin/keys, DELETE /v1/admin/keys/{name},
		POST /v1/admin/keys/{name}/rotate, POST /v1/admin/signing/rotate, GET /v1/admin/reconcile, POST /v1/admin/reconcile,
		POST /v1/admin/indexes, DELETE /v1/admin/indexes/{name}, GET /v1/admin/subjects, GET /v1/admin/keystore/backup,
		POST /v1/admin/subjects/describe, POST /v1/admin/subjects/erase, POST /v1/admin/subjects/hold,
		POST /v1/admin/subjects/release, POST /v1/admin/subjects/replay, POST /v1/admin/keystore/restore,
		POST /v1/admin/keystore/rotate, POST /v1/admin/keystore/sweep, POST /v1/admin/keystore/loss, POST /v1/admin/stores/take`},
	{monitoring, "maintainer operator admin", `GET /metrics, GET /metrics/prometheus, GET /cluster/status, GET /cluster/members,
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
	newState func(t *testing.T) (*process, map[string]string)
}

const shortGrace = "SCRIBE_ACCESS_OFFLINE_GRACE=1s"

var nodeStates = []nodeState{
	{name: "serving", newState: func(t *testing.T) (*process, map[string]string) {
		s := start(t, options{})
		return s, addRoleKeys(protect(t, s))
	}},
	{name: "draining", newState: func(t *testing.T) (*process, map[string]string) {
		s := start(t, options{env: []string{"SCRIBE_HTTP_DRAIN_TIME=10m"}})
		secrets := addRoleKeys(protect(t, s))
		s.signal(syscall.SIGTERM)
		s.awaitRejection(secrets["admin"], "/readyz", "shutting down")
		return s, secrets
	}},
	{"starting with an admin key file", "is starting", []routeKind{monitoring, regionRecovery}, "admin", func(t *testing.T) (*process, map[string]string) {
		c := newCluster(t, clusterOptions{})
		file, secrets := newKeyFile(t)
		c.nodes[0].start("SCRIBE_ACCESS_ADMIN_KEY_FILE=" + file)
		return c.nodes[0].process, secrets
	}},
	{"joining with a key", "is starting", nil, "none", func(t *testing.T) (*process, map[string]string) {
		c := newCluster(t, clusterOptions{nodes: 1})
		file, secrets := newKeyFile(t)
		joiner := c.addJoiner(c.nodes[0])
		joiner.start("SCRIBE_CLUSTER_JOIN_KEY_FILE=" + file)
		return joiner.process, secrets
	}},
	{"being protected", "waiting for its first access key", []routeKind{monitoring}, "admin", func(t *testing.T) (*process, map[string]string) {
		s := start(t, options{})
		s.put(access.DefaultPrefix+"x", "prevents the first access key")
		s.stop()
		file, secrets := newKeyFile(t)
		s = start(t, options{dir: s.dir, args: []string{"--admin-key-file", file}})
		s.awaitRejection(secrets["admin"], "/readyz", "waiting for its first access key")
		return s, secrets
	}},
	{"without a leader", "no contact with a leader for", []routeKind{monitoring, regionRecovery}, "", func(t *testing.T) (*process, map[string]string) {
		c, last, secrets := formProtectedCluster(t, clusterOptions{env: []string{shortGrace}})
		for _, p := range c.except(last) {
			p.kill()
		}
		awaitNoLeader(last)
		return last.process, secrets
	}},
	{"restarted without a leader", "since it started", []routeKind{monitoring, regionRecovery}, "", func(t *testing.T) (*process, map[string]string) {
		c, last, secrets := formProtectedCluster(t, clusterOptions{})
		for _, p := range c.except(last) {
			p.kill()
		}
		last.stop()
		last.start()
		return last.process, secrets
	}},
	{"catching up", "is lagging", []routeKind{monitoring}, "", func(t *testing.T) (*process, map[string]string) {
		c, follower, secrets := formProtectedCluster(t, clusterOptions{linked: true, env: []string{"SCRIBE_RAFT_ELECTION_MAX=2s"}})
		// A lagging node answers /checkpoint/key only when its read barrier times out.
		follower.stop()
		follower.start("SCRIBE_HTTP_REQUEST_TIMEOUT=500ms")
		follower.awaitStatus(secrets["admin"], 404)
		leader := c.leader()
		c.links.setBetween([]*peer{follower}, c.except(follower), condition{appendsStalled: true})
		leader.do("POST", "/v1/admin/keys", []byte(`{"name":"late","role":"reader"}`), "Content-Type", "application/json").wantStatus(201)
		return follower.process, secrets
	}},
	{"removed", "no longer a member", []routeKind{monitoring, regionRecovery}, "", func(t *testing.T) (*process, map[string]string) {
		c, follower, secrets := formProtectedCluster(t, clusterOptions{})
		c.leader().do("POST", "/cluster/leave", fmt.Appendf(nil, `{"node_id":%d}`, follower.id), "Content-Type", "application/json").wantStatus(200)
		awaitNoLeader(follower)
		return follower.process, secrets
	}},
	{"fenced", "this node is fenced", []routeKind{monitoring, regionRecovery, tailRecovery}, "", func(t *testing.T) (*process, map[string]string) {
		w := formMultiRegion(t, nil, site{"eu", 1}, site{"us", 1})
		eu, us := w.nodes[0], w.nodes[1]
		k := protect(t, us.process, eu.process)
		secrets := addRoleKeys(k)
		eu.kill()
		awaitNoLeader(us)
		k.mustRun("region", "failover", "--yes")
		eu.start()
		eu.awaitRejection(secrets["admin"], "/", "this node is fenced")
		eventually(t, func() string {
			// Each key that the member applies suspends the survivor's confirmation of the admins.
			var st clusterStatus
			if _, body := eu.askWithKey(secrets["admin"], "GET", "/cluster/status"); json.Unmarshal([]byte(body), &st) != nil ||
				st.LastIndex == 0 || st.AppliedIndex < st.LastIndex {
				return body
			}
			if status, body := eu.askWithKey(secrets["admin"], "GET", "/v1/admin/failback"); status != 200 {
				return body
			}
			return ""
		})
		return eu.process, secrets
	}},
	{name: "reading an archive", newState: func(t *testing.T) (*process, map[string]string) {
		reader, _, secrets := startProtectedReader(t)
		return reader, secrets
	}},
	{"reading a lost archive", "has not read the archive", []routeKind{monitoring, regionRecovery}, "", func(t *testing.T) (*process, map[string]string) {
		reader, store, secrets := startProtectedReader(t, shortGrace)
		if err := os.Rename(store, store+".gone"); err != nil {
			t.Fatal(err)
		}
		return reader, secrets
	}},
}

// addRoleKeys creates an access key for every role and returns the secrets by role.
func addRoleKeys(k *keyring) map[string]string {
	secrets := map[string]string{}
	for _, role := range access.Roles() {
		secrets[string(role)] = k.add(string(role), "--role", string(role))
	}
	return secrets
}

// newKeyFile writes an admin key to a file. It also returns secrets for the other roles, which no
// ledger knows.
func newKeyFile(t *testing.T) (adminFile string, secrets map[string]string) {
	k, secrets := &keyring{t: t, dir: t.TempDir()}, map[string]string{}
	for _, role := range access.Roles() {
		wantOutput(t, nil, 0, "key new "+k.file(string(role)))
		secrets[string(role)] = k.secret(string(role))
	}
	return k.file("admin"), secrets
}

// formProtectedCluster also returns a follower that has all access keys.
func formProtectedCluster(t *testing.T, o clusterOptions) (*cluster, *peer, map[string]string) {
	c := formCluster(t, o)
	follower := c.except(c.leader())[0]
	return c, follower, addRoleKeys(protect(t, processesOf(append([]*peer{follower}, c.except(follower)...))...))
}

func startProtectedReader(t *testing.T, env ...string) (reader *process, store string, secrets map[string]string) {
	store = filepath.Join(t.TempDir(), "store")
	s := start(t, options{env: []string{"SCRIBE_TIER_DIR=" + store}})
	secrets = addRoleKeys(protect(t, s))
	s.seal()
	s.publish()
	s.stop()
	return start(t, options{args: []string{"--read-only", "--bucket", store}, env: append(env, "SCRIBE_ARCHIVE_REFRESH=100ms")}), store, secrets
}

// askWithKey returns the status of a request, and the body unless it is a watch. The body of a POST
// is invalid, so that the request changes as little as possible.
func (s *process) askWithKey(secret, method, path string) (status int, body string) {
	req, err := http.NewRequest(method, s.url(path), strings.NewReader(map[string]string{"POST": "?"}[method]))
	if err != nil {
		s.t.Fatal(err)
	}
	if secret != "" {
		req.Header.Set("Authorization", "Bearer "+secret)
	}
	req.Close = true
	resp, err := plainClient().Do(req)
	if err != nil {
		return 0, err.Error()
	}
	defer resp.Body.Close()
	if resp.Header.Get("Content-Type") == "text/event-stream" {
		return resp.StatusCode, ""
	}
	text, _ := io.ReadAll(resp.Body) // a truncated body fails the caller's check
	return resp.StatusCode, string(text)
}

func (s *process) awaitRejection(secret, path, why string) {
	s.t.Helper()
	eventually(s.t, func() string {
		if status, body := s.askWithKey(secret, "GET", path); status != 503 || !strings.Contains(body, why) {
			return fmt.Sprintf("%s: %d %s", path, status, body)
		}
		return ""
	})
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
				s.awaitRejection(secrets["admin"], "/", st.why)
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
				_, body := s.askWithKey(secret, "GET", "/health")
				if want := st.expect(monitoring, "maintainer operator admin", role) == "admitted"; strings.Contains(body, `"term"`) != want {
					t.Errorf("/health with role %q: %s", role, body)
				}
			}
		})
	}
}

func (st *nodeState) checkRequest(t *testing.T, s *process, secret, method, path, role, want string) {
	status, body := s.askWithKey(secret, method, path)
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
		if head, _ := s.askWithKey(secret, "HEAD", path); head != status {
			t.Errorf("HEAD %s with role %q: %d, but GET has %d", path, role, head, status)
		}
	}
}

// checkStateRoutes compares stateRoutes with the node's openapi.yaml, which other tests compare
// with the router. Every role can read that document, so a role that is missing from stateRoutes
// fails there.
func checkStateRoutes(t *testing.T, s *process, secret string) {
	var listed, served []string
	for _, group := range stateRoutes {
		for route := range strings.SplitSeq(group.routes, ",") {
			listed = append(listed, strings.TrimSpace(route))
		}
	}
	_, document := s.askWithKey(secret, "GET", "/v1/openapi.yaml")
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
	addrs := freePorts(t, 6)
	var nodes []*process
	for i, addr := range addrs[:3] {
		s := launch(t, options{args: []string{"--listen", addr, "--raft-listen", addrs[3+i], "--admin-key-file", file,
			"--join", strings.Join(addrs[:3], ",")}, env: []string{"SCRIBE_CLUSTER_EXPECT=3", "SCRIBE_CLUSTER_NAME=listed"}})
		s.addr, nodes = addr, append(nodes, s)
	}
	for _, s := range nodes {
		s.awaitStatus(secrets["admin"], 404)
	}
}

// TestJoinKeyOnOpenLedger checks that a join key does not close a member of an unprotected ledger.
func TestJoinKeyOnOpenLedger(t *testing.T) {
	t.Parallel()
	c := formCluster(t, clusterOptions{nodes: 1})
	c.nodes[0].put("pay", "4200")
	file, _ := newKeyFile(t)
	joiner := c.addJoiner(c.nodes[0])
	joiner.start("SCRIBE_CLUSTER_JOIN_KEY_FILE=" + file)
	joiner.awaitStatus("", 200)
}
