//go:build proxies

package api

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestProxiesPassAll checks that all client features work through the proxies in
// docs/operations/proxies.md.
func TestProxiesPassAll(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	try := func(name, program, config, path string) {
		t.Run(name, func(t *testing.T) {
			d := e2e.Workspace{Process: e2e.StartProxy(c, t, program, config, path), WorkDir: t.TempDir()}
			for _, key := range []string{".", "..", "a//b", "a/../b", "a b+%2F?#", strings.Repeat("é", 2048)} {
				d.WantOutput(fmt.Sprintf("k='%s'; scribe put \"$k\" %[2]s; scribe verify \"$k\" --value %[2]s; scribe history \"$k\"", key, name))
			}
			if at := d.Do("PUT", "/v1/kv/k", nil).WantStatus(201).Header.Get("Location"); !strings.Contains(at, path+"/v1/kv/k?seq=") {
				t.Errorf("Location: %s", at)
			}
			for _, key := range []string{"%00", "..%2F..%2F..%2F..%2Fk"} {
				d.Do("PUT", "/v1/kv/"+key, nil).WantStatus(map[string]int{"nginx": 400, "haproxy": 201}[program])
			}
			d.WantOutput("head -c 3000000 /dev/urandom > large; scribe put large @large; scribe get large | cmp - large")
			d.WantOutput("timeout 9 scribe watch k --from 0 --limit 1; scribe backup ./backup")
			d.WantOutput("curl -s $SCRIBE_ENDPOINT/", `"`+path+`/v1/range"`)
			d.WriteOrders(5000)
			d.WantOutput(e2e.ImportOrders+" --prefix "+name, "5000 added")
		})
	}
	for _, program := range []string{"nginx", "haproxy"} {
		root, prefixed := proxyConfigs(t, program)
		try(program, program, root, "")
		try(program+"-prefix", program, prefixed, "/ledger")
		if program == "haproxy" {
			try("haproxy-h2", program, strings.Replace(root, "default-server", "default-server proto h2", 1), "")
		}
	}
}

// A proxiedLoad sends each write once, to a unique key, alternating between PUTs and batches.
type proxiedLoad struct {
	name, program string
	proxy         *e2e.Process
	tuned, keyed  bool // uses the documented settings; sends Idempotency-Key

	sent     atomic.Int64
	statuses sync.Map // by key; 0 for no response
}

func (l *proxiedLoad) write(web *http.Client) {
	n := l.sent.Add(1)
	key := fmt.Sprint(l.name, "/", n)
	method, path, headers := "PUT", "/v1/kv/"+key, []string{"Content-Type", "application/json"}
	if n%2 == 0 {
		method, path = "POST", "/v1/batch"
	}
	if l.keyed {
		headers = append(headers, "Idempotency-Key", key)
	}
	status := 0
	if a, err := l.proxy.Try(web, method, path, fmt.Appendf(nil, `{"ops":[{"op":"put","key":%q,"value":"v"}]}`, key), headers...); err == nil {
		status = a.Status
	}
	l.statuses.Store(key, status)
}

// checkVersions compares the responses with the number of versions of each key in the ledger.
func (l *proxiedLoad) checkVersions(t *testing.T, versions map[string]int, graceful bool) {
	failed, lost, doubled := map[int]int{}, 0, 0
	for key, status := range l.statuses.Range {
		n := versions[key.(string)]
		if status != http.StatusCreated {
			failed[status.(int)]++
		} else if n == 0 {
			lost++
		}
		doubled += max(n-1, 0)
	}
	report := t.Logf
	if lost > 0 || doubled > 0 && (l.keyed || l.program == "haproxy") || graceful && l.tuned && len(failed)+doubled > 0 {
		report = t.Errorf
	}
	report("%-25s %6d writes, %d acknowledged and lost, %d duplicated, failed by status: %v", l.name, l.sent.Load(), lost, doubled, failed)
}

// TestProxiesRollingRestart restarts each node twice, while clients write through all proxies.
func TestProxiesRollingRestart(t *testing.T) {
	t.Run("SIGTERM", func(t *testing.T) { restartBehindProxies(t, true) })
	t.Run("SIGKILL", func(t *testing.T) { restartBehindProxies(t, false) })
}

func restartBehindProxies(t *testing.T, graceful bool) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_HTTP_DRAIN_TIME=1s"}})
	var loads []*proxiedLoad
	for _, program := range []string{"nginx", "haproxy"} {
		page, _ := proxyConfigs(t, program)
		for _, setup := range [][2]string{{"page", page}, {"defaults", withDefaults(page)}} {
			proxy := e2e.StartProxy(c, t, program, setup[1], "")
			for _, kind := range []string{"key", "no-key"} {
				loads = append(loads, &proxiedLoad{name: program + "/" + setup[0] + "/" + kind, program: program, proxy: proxy,
					tuned: setup[0] == "page", keyed: kind == "key"})
			}
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var clients sync.WaitGroup
	for _, l := range slices.Repeat(loads, 4) {
		clients.Go(func() {
			web := &http.Client{Transport: &http.Transport{}, Timeout: e2e.WaitTimeout}
			defer web.CloseIdleConnections()
			for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
				l.write(web)
			}
		})
	}
	for _, p := range slices.Repeat(c.Nodes, 2) {
		goal := loads[0].sent.Load() + 200
		e2e.Eventually(t, func() string {
			if loads[0].sent.Load() < goal {
				return "writes are stalled"
			}
			return ""
		})
		if graceful {
			p.Stop()
		} else {
			p.Kill()
		}
		p.Start()
		c.AwaitReady(p)
	}
	stop()
	clients.Wait()
	versions := map[string]int{}
	for _, e := range c.Nodes[0].Replay() {
		versions[e.DecodedKey(t)]++
	}
	for _, l := range loads {
		l.checkVersions(t, versions, graceful)
	}
}

// TestProxiesRepeat breaks the connection to the node after a PUT is applied but before its
// response.
func TestProxiesRepeat(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	relay := testkit.NewProxy(&url.URL{Scheme: "http", Host: s.Addr})
	var seen sync.Map
	lossy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, again := seen.LoadOrStore(r.URL.Path, true); !again && r.Method == "PUT" {
			relay.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		relay.ServeHTTP(w, r)
	}))
	defer lossy.Close()
	for i, tc := range []struct {
		program          string
		headers          []string
		status, versions int
	}{{"nginx", nil, 201, 2}, {"nginx", []string{"Idempotency-Key", "once"}, 201, 1}, {"haproxy", nil, 502, 1}} {
		config, _ := proxyConfigs(t, tc.program)
		if tc.program == "nginx" {
			config = withDefaults(config)
		}
		config = regexp.MustCompile(`10\.0\.0\.\d:8001`).ReplaceAllString(config, lossy.Listener.Addr().String())
		a, err := e2e.StartProxy(new(e2e.Cluster), t, tc.program, config, "").Try(e2e.QuickClient, "PUT", fmt.Sprint("/v1/kv/", i), []byte("v"), tc.headers...)
		if err != nil {
			t.Fatal(err)
		}
		if n := len(s.List(fmt.Sprint("/v1/history/", i)).Entries); n != tc.versions || a.Status != tc.status {
			t.Errorf("%+v: status %d and %d versions", tc, a.Status, n)
		}
	}
}
