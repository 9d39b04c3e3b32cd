//go:build upgrade

package routine

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// patience covers a lease and the longest pause between two attempts of the tier daemon.
const patience = 2 * time.Minute

// production starts with the previous release. It is the cluster of docs/getting-started/production.md, with eviction. Its members share one
// small disk, and reach S3 through a proxy.
type production struct {
	t       *testing.T
	files   string // certificates and keys
	disk    *e2e.SmallDisk
	http    *http.Client
	members []*member
	addrs   []string // the HTTP and Raft addresses of four members
	env     []string // of nodes and commands
	backup  string

	endpoints  atomic.Pointer[[]string] // of the members
	isUpgraded atomic.Bool              // until then, scribe is the previous release's too
	isS3Down   atomic.Bool
	s3Requests atomic.Int64
}

type member struct {
	*e2e.Process
	id                int
	host, dir, binDir string
	entry             []string // the flags with which it enters the cluster
}

func startProduction(t *testing.T) *production {
	p := &production{t: t, files: e2e.NewCA(t), disk: e2e.MountSmallDisk(t, "400m"), addrs: e2e.FreePorts(t, 8)}
	p.http = e2e.ClientTrusting(t, p.files, false)
	s3 := s3test.Start(t)
	p.backup = "s3://" + s3.Bucket + "/backup"
	p.env = []string{e2e.NewMasterKeyFile(t).Env(), "SCRIBE_TIER_S3_PREFIX=archive", "SCRIBE_ERASURE_S3_PREFIX=keys"}
	endpoint := p.startProxy(s3.Endpoint)
	for _, v := range s3.Environ() {
		v = strings.Replace(v, s3.Endpoint, endpoint, 1)
		p.env = append(p.env, v, strings.Replace(v, "_TIER_", "_ERASURE_", 1))
	}
	p.mustRun("", "key", "new", p.file("admin.key"))
	initial := fmt.Sprintf("1=%s,2=%s,3=%s", p.raftAddr(1), p.raftAddr(2), p.raftAddr(3))
	for id := 1; id <= 3; id++ {
		p.addMember(id, *e2e.Older, "--initial-cluster", initial)
	}
	p.awaitHealth()
	return p
}

func (p *production) startProxy(endpoint string) string {
	target, err := url.Parse(endpoint)
	testkit.NoError(p.t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.s3Requests.Add(1); p.isS3Down.Load() {
			panic(http.ErrAbortHandler)
		}
		proxy.ServeHTTP(w, r)
	}))
	p.t.Cleanup(server.Close)
	return server.URL
}

func (p *production) file(name string) string { return filepath.Join(p.files, name) }
func (p *production) raftAddr(id int) string  { return p.addrs[2*id-1] }
func (p *production) httpAddr(id int) string  { return p.addrs[2*id-2] }
func (p *production) url(id int) string       { return "https://" + p.httpAddr(id) }

func (p *production) addMember(id int, binDir string, entry ...string) {
	name := fmt.Sprint("node", id)
	e2e.IssueCert(p.t, p.files, "node", name, "127.0.0.1", "--ledger", "payments", "--node-id", fmt.Sprint(id))
	m := &member{id: id, host: name, dir: name, binDir: binDir, entry: entry}
	p.members = append(p.members, m)
	var urls []string
	for _, m := range p.members {
		urls = append(urls, p.url(m.id))
	}
	p.endpoints.Store(&urls)
	p.start(m)
}

// start starts a member under its own host name.
func (p *production) start(m *member) {
	name := fmt.Sprint("node", m.id)
	o := e2e.TLSOptions(p.files, name)
	o.Dir, o.BinDir = p.disk.Inside(m.dir), m.binDir
	o.Args = slices.Concat(o.Args, m.entry, []string{"--node-id", fmt.Sprint(m.id), "--listen", p.httpAddr(m.id), "--raft-listen", p.raftAddr(m.id)})
	o.Wrap = append(slices.Clip(p.disk.Enter), "unshare", "-r", "-u", "sh", "-c", `hostname "$0" && exec "$@"`, m.host)
	o.Env = slices.Concat(p.env, e2e.SmallFiles(), e2e.MemberTLS(p.files, name, "require"), []string{"SCRIBE_CLUSTER_NAME=payments",
		"SCRIBE_ACCESS_ADMIN_KEY_FILE=" + p.file("admin.key"), "SCRIBE_DISCOVERY_BROADCAST=false", "SCRIBE_DISCOVERY_MULTICAST=false",
		"SCRIBE_STORAGE_DISK_RESERVE_BYTES=16MiB", "SCRIBE_TIER_POLICY_MIN_AGE=0s", "SCRIBE_TIER_POLICY_MAX_LOCAL_BYTES=1"})
	m.Process = e2e.Launch(p.t, o)
}

// run runs scribe with the named access key, or with none if the name is empty.
func (p *production) run(key string, args ...string) (status int, out string) {
	if p.isUpgraded.Load() {
		return p.runIn(e2e.BinDir(), key, args...)
	}
	return p.runIn(*e2e.Older, key, args...)
}

func (p *production) runIn(binDir, key string, args ...string) (status int, out string) {
	env := append(slices.Clip(p.env), "SCRIBE_CA_FILE="+p.file("ca.pem"))
	if key != "" {
		env = append(env, "SCRIBE_ENDPOINT="+strings.Join(*p.endpoints.Load(), ","), "SCRIBE_KEY_FROM="+p.file(key+".key"))
	}
	cmd := exec.Command(filepath.Join(binDir, "scribe"), args...)
	cmd.Env = append(e2e.CleanEnv(), env...)
	printed, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return -1, err.Error()
	}
	return cmd.ProcessState.ExitCode(), string(printed)
}

func (p *production) mustRun(key string, args ...string) string {
	p.t.Helper()
	status, out := p.run(key, args...)
	if status != 0 {
		p.t.Fatalf("scribe %s exits with %d:\n%s", strings.Join(args, " "), status, out)
	}
	return out
}

// health returns a member's status, and the whole response or the error.
func (p *production) health(m *member) (status, text string) {
	request, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, p.url(m.id)+"/health", nil)
	testkit.NoError(p.t, err)
	request.Header.Set("Authorization", "Bearer "+p.secret("admin"))
	response, err := p.http.Do(request)
	if err != nil {
		return "", err.Error()
	}
	defer response.Body.Close()
	var h struct{ Status string }
	body, _ := io.ReadAll(response.Body) // an incomplete body has no status
	_ = json.Unmarshal(body, &h)
	return h.Status, string(body)
}

func (p *production) secret(name string) string {
	b, err := os.ReadFile(p.file(name + ".key"))
	testkit.NoError(p.t, err)
	return strings.TrimSpace(string(b))
}

// awaitHealth waits until every member is healthy.
func (p *production) awaitHealth() {
	p.t.Helper()
	testkit.Eventually(p.t, patience, func() string {
		for _, m := range p.members {
			if status, text := p.health(m); status != "ok" {
				return fmt.Sprintf("node %d: %s", m.id, text)
			}
		}
		return ""
	})
}

// awaitProblem waits until a member reports a problem with the given text.
func (p *production) awaitProblem(text string) {
	p.t.Helper()
	e2e.Eventually(p.t, func() (all string) {
		for _, m := range p.members {
			status, body := p.health(m)
			if all += body; status == "degraded" && strings.Contains(body, text) {
				return ""
			}
		}
		return all
	})
}
