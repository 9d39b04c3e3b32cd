package storage

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestTierByDefault checks that the default cold tier is in the data directory, and that a node
// with tiering disabled reports that.
func TestTierByDefault(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Env: e2e.SmallFiles()})
	values := s.Fill("one")
	s.Evict()
	s.CheckValues(values)
	for _, name := range []string{"ledger.json", "segments/*.seg"} {
		e2e.GlobFiles(t, filepath.Join(s.Dir, "cold"), name)
	}
	s.Stop()

	s = e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_BACKEND=none"}})
	s.Put("k", "v")
	s.Seal()
	s.Do("POST", "/v1/admin/tier?evict=1", nil).WantProblem(409, "no_cold_tier")
	s.Get("/v1/admin/tier").WantProblem(409, "no_cold_tier")
	if out, err := s.Shell(".bin/scribe tier status"); err == nil || !strings.Contains(out, "tier.backend") {
		t.Errorf("scribe tier status: %v, %s", err, out)
	}
	s.Stop()
}

// TestUnusableStore checks that an unusable store is reported in /health and once in the log, and
// that a member still starts, accepts writes, seals and keeps every file.
func TestUnusableStore(t *testing.T) {
	store := s3test.Start(t)
	foreign := e2e.Start(t, e2e.Options{Env: e2e.S3Env(store, "SCRIBE_TIER_S3_PREFIX=taken")})
	e2e.Eventually(t, func() string {
		if _, h := foreign.TierHealth(); !h.Usable {
			return "the store is not usable yet: " + h.Problem
		}
		return ""
	})
	web := startNonS3Server(t)
	for _, c := range []struct {
		name       string
		env        []string
		wantOutput string
	}{
		{"no bucket", []string{"SCRIBE_TIER_S3_BUCKET=nowhere"}, "tier.s3.bucket"},
		{"wrong secret", []string{"SCRIBE_TIER_S3_SECRET_ACCESS_KEY=hunter2"}, "credentials"},
		{"unknown access key", []string{"SCRIBE_TIER_S3_ACCESS_KEY_ID=nobody"}, "credentials"},
		{"wrong region", []string{"SCRIBE_TIER_S3_REGION=eu-central-1"}, "tier.s3.region"},
		{"connection refused", []string{"SCRIBE_TIER_S3_ENDPOINT=http://" + e2e.FreePorts(t, 1)[0]}, "tier.s3.endpoint"},
		{"no S3", []string{"SCRIBE_TIER_S3_ENDPOINT=" + web}, "tier.s3.endpoint"},
		{"a bucket of another ledger", []string{"SCRIBE_TIER_S3_PREFIX=taken"}, "is the archive of ledger"},
		{"no Object Lock", []string{"SCRIBE_TIER_S3_OBJECT_LOCK=true"}, "Object Lock"},
		{"a file instead of a directory", []string{"SCRIBE_TIER_BACKEND=dir", "SCRIBE_TIER_DIR=/dev/null/cold", "SCRIBE_TIER_S3_BUCKET="}, "/dev/null/cold"},
	} {
		t.Run(c.name, func(t *testing.T) {
			created := e2e.Start(t, e2e.Options{Env: []string{"SCRIBE_TIER_BACKEND=none"}}) // a bootstrap would wait for the store
			created.Stop()
			s := e2e.Start(t, e2e.Options{Dir: created.Dir, Env: e2e.S3Env(store, append([]string{"SCRIBE_TIER_POLICY_MIN_AGE=0"}, c.env...)...)})
			values := s.Fill("one")
			problem := ""
			e2e.Eventually(t, func() string {
				status, h := s.TierHealth()
				if problem = h.Problem; status != "degraded" || h.Usable || h.Store == "" || h.Problem == "" {
					return fmt.Sprintf("health %s, %+v", status, h)
				}
				return ""
			})
			if !strings.Contains(problem, c.wantOutput) || strings.ContainsAny(problem, "\r\n") || strings.Contains(problem, "hunter2") {
				t.Errorf("the problem does not contain %q: %s", c.wantOutput, problem)
			}
			before := len(s.SegmentFiles())
			s.Do("POST", "/v1/admin/tier?evict=1", nil).WantProblem(502, "cold_unavailable")
			if after := len(s.SegmentFiles()); before == 0 || after < before {
				t.Errorf("%d segment files, then %d", before, after)
			}
			for _, g := range s.Segments() {
				if g.Tier != "local" {
					t.Errorf("segment %+v", g)
				}
			}
			s.CheckValues(values)
			lines := 0
			for line := range strings.Lines(s.Log.String()) {
				if strings.Contains(line, "object store is unusable") || strings.Contains(line, "archive is not owned by this cluster") {
					lines++
				}
			}
			if lines != 1 {
				t.Errorf("the problem was logged %d times, want once:\n%s", lines, s.Log)
			}
			s.Stop()
		})
	}
	foreign.Stop()
}

// startNonS3Server starts a web server that is not an object store and returns its URL.
func startNonS3Server(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: e2e.WaitTimeout}
	ended := make(chan struct{})
	go func() {
		_ = server.Serve(l) // until Close
		close(ended)
	}()
	t.Cleanup(func() {
		server.Close()
		<-ended
	})
	return "http://" + l.Addr().String()
}

// TestStoreGone stalls and then stops the store. Local data must stay readable and writable.
// Requests for evicted data must fail within the deadline with 502 or 504 cold_unavailable, never
// 404, and succeed once the store is back.
func TestStoreGone(t *testing.T) {
	t.Parallel() // mostly idle
	dir, port := t.TempDir(), e2e.FreePort(t)
	run := func() *s3test.Server {
		t.Helper()
		store, err := s3test.Run(s3test.VersityGW, dir, port)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(store.Stop)
		return store
	}
	store := run()
	const deadline = time.Second
	s := e2e.Start(t, e2e.Options{Env: e2e.S3Env(store, "SCRIBE_TIER_READ_TIMEOUT="+deadline.String())})
	values := s.Fill("cold")
	s.Evict()
	s.Put("hot", "here")

	gone := func(what string) {
		t.Helper()
		for range 3 {
			for _, path := range []string{"/v1/kv/k001", "/v1/kv/large", "/v1/range", "/v1/kv/k002?consistency=stale"} {
				began := time.Now()
				a := s.Get(path)
				if took := time.Since(began); took > deadline+5*time.Second { // slack for a loaded machine
					t.Errorf("%s: %s took %v", what, path, took)
				}
				wantColdUnavailable(a)
			}
			// the precondition needs the store
			wantColdUnavailable(s.Do("PUT", "/v1/kv/k003", []byte("x"), "If-None-Match", "*"))
			wantColdUnavailable(s.Do("DELETE", "/v1/kv/k003", nil))
			wantColdUnavailable(s.Batch(`{"ops":[{"op":"put","key":"new","value":"x"},{"op":"delete","key":"k003"}]}`))
			began := time.Now()
			s.Get("/v1/kv/hot").WantStatus(200).WantBody("here")
			s.Put("new", what)
			s.Get("/v1/kv/new").WantStatus(200).WantBody(what)
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("%s: local reads and writes took %v", what, took)
			}
		}
		s.Seal()
		if status, h := s.TierHealth(); status != "degraded" || h.Problem == "" {
			t.Errorf("%s: health is %s, %+v", what, status, h)
		}
	}
	back := func() {
		t.Helper()
		e2e.Eventually(t, func() string {
			if a := s.Get("/v1/kv/k001"); a.Status != 200 {
				return string(a.Body)
			}
			return ""
		})
		for _, key := range []string{"new", "hot"} {
			delete(values, key)
		}
		for key, value := range values {
			if value != "" {
				s.Get("/v1/kv/" + key).WantStatus(200).WantBody(value)
			}
		}
	}
	if err := store.Stall(); err != nil {
		t.Fatal(err)
	}
	gone("the store stalls")
	if err := store.Resume(); err != nil {
		t.Fatal(err)
	}
	back()
	store.Stop()
	gone("the store is gone")
	s.Kill() // a node can start without its store
	s = e2e.Start(t, e2e.Options{Dir: s.Dir, Env: e2e.S3Env(store, "SCRIBE_TIER_READ_TIMEOUT="+deadline.String())})
	gone("the store is still gone")
	store = run()
	back()
	if err := store.Stall(); err != nil {
		t.Fatal(err)
	}
	s.Stop() // and can stop while the store stalls
	if err := store.Resume(); err != nil {
		t.Fatal(err)
	}
}

// wantColdUnavailable checks for a 502 or 504 cold_unavailable response.
func wantColdUnavailable(a *e2e.Response) {
	a.T.Helper()
	if a.Status == 504 {
		a.WantProblem(504, "cold_unavailable")
		return
	}
	a.WantProblem(502, "cold_unavailable")
}

// TestTierCredentialsFromFiles checks that credentials can come from files and from the SDK's
// default chain.
func TestTierCredentialsFromFiles(t *testing.T) {
	store := s3test.Start(t)
	dir := t.TempDir()
	for name, text := range map[string]string{"id": store.AccessKey, "secret": store.SecretKey} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var env []string
	for _, v := range e2e.S3Env(store) {
		if !strings.Contains(v, "ACCESS_KEY") {
			env = append(env, v)
		}
	}
	for what, more := range map[string][]string{
		"files": {"SCRIBE_TIER_S3_ACCESS_KEY_ID_FILE=" + filepath.Join(dir, "id"),
			"SCRIBE_TIER_S3_SECRET_ACCESS_KEY_FILE=" + filepath.Join(dir, "secret"), "SCRIBE_TIER_S3_PREFIX=files"},
		"chain": {"AWS_ACCESS_KEY_ID=" + store.AccessKey, "AWS_SECRET_ACCESS_KEY=" + store.SecretKey,
			"SCRIBE_TIER_S3_PREFIX=chain"},
	} {
		s := e2e.Start(t, e2e.Options{Env: append(append([]string{}, env...), more...)})
		s.Put("k", what)
		s.Seal()
		s.Evict()
		s.Get("/v1/kv/k").WantStatus(200).WantBody(what)
		s.Stop()
	}
}
