package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
)

// s3Env returns the environment of a node that uses an S3 server. Caching and automatic fetching
// are off, so every read of a cold segment goes to the store.
func s3Env(s *s3test.Server, more ...string) []string {
	return append(append(noCompaction(), s.Environ()...), append([]string{"SCRIBE_TIER_POLICY_INTERVAL=50ms",
		"SCRIBE_TIER_POLICY_FETCH_READS=0", "SCRIBE_TIER_CACHE_BYTES=0", "SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0"}, more...)...)
}

// tierResponse is the response of POST /v1/admin/tier.
type tierResponse struct {
	Uploaded      []string `json:"uploaded"`
	UploadedBytes uint64   `json:"uploaded_bytes"`
	Evicted       []string `json:"evicted"`
	EvictedBytes  uint64   `json:"evicted_bytes"`
	Published     uint64   `json:"published"`
	Waiting       int      `json:"waiting"`
}

// evict uploads and evicts every segment and checks that no local file remains.
func (s *process) evict() (out tierResponse) {
	s.t.Helper()
	s.do("POST", "/v1/admin/tier?evict=1", nil).wantStatus(200).decode(&out)
	if out.Waiting != 0 {
		s.t.Fatalf("tier?evict=1: %+v", out)
	}
	for _, g := range s.segments() {
		if g.Tier != "cold" || g.Object == "" {
			s.t.Fatalf("after tier?evict=1: segment %+v", g)
		}
	}
	eventually(s.t, func() string { // a file is removed when its last reader finishes
		if left := s.segmentFiles(); len(left) != 0 {
			return fmt.Sprintf("files left after tier?evict=1: %v", left)
		}
		return ""
	})
	return out
}

// segmentFiles returns the node's local segment files.
func (s *process) segmentFiles() []string {
	s.t.Helper()
	names, err := filepath.Glob(filepath.Join(s.dir, "segments", "*.seg"))
	if err != nil {
		s.t.Fatal(err)
	}
	return names
}

// metric returns the value of a metric without labels.
func (s *process) metric(name string) float64 {
	s.t.Helper()
	for line := range strings.Lines(string(s.get("/metrics/prometheus").wantStatus(200).body)) {
		if text, ok := strings.CutPrefix(line, name+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
			if err != nil {
				s.t.Fatal(err)
			}
			return v
		}
	}
	s.t.Fatalf("metric %s not found", name)
	return 0
}

// tierHealth returns the node's status and the tier section of /health.
func (s *process) tierHealth() (status string, h struct {
	Store   string `json:"store"`
	Usable  bool   `json:"usable"`
	Problem string `json:"problem"`
}) {
	s.t.Helper()
	var out struct {
		Status string          `json:"status"`
		Tier   json.RawMessage `json:"tier"`
	}
	if err := json.Unmarshal(s.get("/health").wantStatus(200).body, &out); err != nil {
		s.t.Fatal(err)
	}
	if err := json.Unmarshal(out.Tier, &h); err != nil {
		s.t.Fatalf("/health has no tier section: %v", err)
	}
	return out.Status, h
}

// fill writes several segments' worth of keys, including multiple versions, a tombstone and a value
// that is read in chunks. It returns the newest value of each key, or "" if deleted.
func (s *process) fill(round string) map[string]string {
	s.t.Helper()
	values := make(map[string]string)
	for i := range 120 {
		key := fmt.Sprintf("k%03d", i%80)
		values[key] = fmt.Sprintf("%s %d %s", round, i, strings.Repeat("x", i*29))
		s.put(key, values[key])
	}
	values["large"] = round + string(noise(300<<10, round))
	s.put("large", values["large"])
	s.del("k007")
	values["k007"] = ""
	s.seal()
	return values
}

// checkValues reads values through every route and verifies their proofs.
func (s *process) checkValues(values map[string]string) {
	s.t.Helper()
	entries := s.replay()
	newest := make(map[string]*entry)
	versions := make(map[string]int)
	for i := range entries {
		if e := &entries[i]; e.Op != "segment" {
			newest[e.key(s.t)] = e
			versions[e.key(s.t)]++
		}
	}
	live := 0
	for key, value := range values {
		var p proof
		s.get("/verify/" + key).wantStatus(200).decode(&p)
		p.check(s.t, newest[key])
		if h := s.list("/v1/history/" + key); len(h.Entries) != versions[key] {
			s.t.Fatalf("%s has %d versions in its history and %d in the ledger", key, len(h.Entries), versions[key])
		}
		if value == "" {
			s.get("/v1/kv/"+key).wantProblem(404, "key_not_found")
			continue
		}
		live++
		s.get("/v1/kv/" + key).wantStatus(200).wantBody(value)
	}
	s.get("/v1/kv/large", "Range", "bytes=100000-100009").wantStatus(206).wantBody(values["large"][100000:100010])
	s.get("/v1/kv/never").wantProblem(404, "key_not_found")
	if got := s.listAll("/v1/range?limit=7"); len(got) != live {
		s.t.Fatalf("a scan gives %d keys, want %d", len(got), live)
	}
}

// TestTierOnS3 checks that a node uploads sealed segments, evicts all files and serves values,
// ranges of values, histories, scans, entries and proofs from the store, also after a kill.
func TestTierOnS3(t *testing.T) {
	store := s3test.Start(t)
	o := options{dir: filepath.Join(t.TempDir(), "data"), env: s3Env(store, "SCRIBE_TIER_S3_PREFIX=a/b",
		"SCRIBE_TIER_POLICY_MIN_AGE=0")}
	s := start(t, o)
	values := s.fill("one")
	before := len(s.segmentFiles())
	got := s.evict()
	if before == 0 || len(got.Evicted) < before || got.EvictedBytes == 0 {
		t.Fatalf("%d segment files, and %+v", before, got)
	}
	s.checkValues(values)
	if s.metric("scribe_tier_read_requests_total") == 0 {
		t.Error("nothing was read from the store")
	}
	s.kill()
	s = start(t, o)
	s.checkValues(values)

	// New segments are uploaded automatically and stay local.
	for key, value := range s.fill("two") {
		values[key] = value
	}
	eventually(t, func() string {
		for _, g := range s.segments() {
			if g.Object == "" {
				return fmt.Sprintf("segment %s has no object", g.ID)
			}
		}
		return ""
	})
	both := 0
	for _, g := range s.segments() {
		if g.Tier == "both" {
			both++
		}
	}
	if both == 0 || len(s.segmentFiles()) == 0 {
		t.Errorf("files were evicted needlessly: %+v", s.segments())
	}
	s.checkValues(values)
	if status, h := s.tierHealth(); status != "ok" || !h.Usable || h.Problem != "" || h.Store != "s3://"+store.Bucket+"/a/b" {
		t.Errorf("health %s, %+v", status, h)
	}

	// Check the CLI.
	for command, wantOutput := range map[string]string{
		"tier status":        "s3://" + store.Bucket + "/a/b",
		"tier status --json": `"usable":true`,
		"tier":               "uploaded  0 segments",
		"tier evict":         "waiting   0 segments",
		"tier evict --json":  `"waiting":0`,
		"scrub":              "0 findings",
		"scrub --json":       `"findings":[]`,
	} {
		if out, err := s.shell(".bin/scribe " + command); err != nil || !strings.Contains(out, wantOutput) {
			t.Errorf("scribe %s: %v\n%s", command, err, out)
		}
	}
	s.checkValues(values)
	s.stop()
}

// TestTierByDefault checks that the default cold tier is in the data directory, and that a node
// with tiering disabled reports that.
func TestTierByDefault(t *testing.T) {
	s := start(t, options{env: smallFiles()})
	values := s.fill("one")
	s.evict()
	s.checkValues(values)
	for _, name := range []string{"ledger.json", "segments/*.seg"} {
		globFiles(t, filepath.Join(s.dir, "cold"), name)
	}
	s.stop()

	s = start(t, options{env: []string{"SCRIBE_TIER_BACKEND=none"}})
	s.put("k", "v")
	s.seal()
	s.do("POST", "/v1/admin/tier?evict=1", nil).wantProblem(409, "no_cold_tier")
	s.get("/v1/admin/tier").wantProblem(409, "no_cold_tier")
	if out, err := s.shell(".bin/scribe tier status"); err == nil || !strings.Contains(out, "tier.backend") {
		t.Errorf("scribe tier status: %v, %s", err, out)
	}
	s.stop()
}

// TestUnusableStore checks that an unusable store is reported in /health and once in the log, and
// that a member still starts, accepts writes, seals and keeps every file.
func TestUnusableStore(t *testing.T) {
	store := s3test.Start(t)
	foreign := start(t, options{env: s3Env(store, "SCRIBE_TIER_S3_PREFIX=taken")})
	eventually(t, func() string {
		if _, h := foreign.tierHealth(); !h.Usable {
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
		{"connection refused", []string{"SCRIBE_TIER_S3_ENDPOINT=http://" + freePorts(t, 1)[0]}, "tier.s3.endpoint"},
		{"no S3", []string{"SCRIBE_TIER_S3_ENDPOINT=" + web}, "tier.s3.endpoint"},
		{"a bucket of another ledger", []string{"SCRIBE_TIER_S3_PREFIX=taken"}, "is the archive of ledger"},
		{"no Object Lock", []string{"SCRIBE_TIER_S3_OBJECT_LOCK=true"}, "Object Lock"},
		{"a file instead of a directory", []string{"SCRIBE_TIER_BACKEND=dir", "SCRIBE_TIER_DIR=/dev/null/cold"}, "/dev/null/cold"},
	} {
		t.Run(c.name, func(t *testing.T) {
			created := start(t, options{env: []string{"SCRIBE_TIER_BACKEND=none"}}) // a bootstrap would wait for the store
			created.stop()
			s := start(t, options{dir: created.dir, env: s3Env(store, append([]string{"SCRIBE_TIER_POLICY_MIN_AGE=0"}, c.env...)...)})
			values := s.fill("one")
			problem := ""
			eventually(t, func() string {
				status, h := s.tierHealth()
				if problem = h.Problem; status != "degraded" || h.Usable || h.Store == "" || h.Problem == "" {
					return fmt.Sprintf("health %s, %+v", status, h)
				}
				return ""
			})
			if !strings.Contains(problem, c.wantOutput) || strings.ContainsAny(problem, "\r\n") || strings.Contains(problem, "hunter2") {
				t.Errorf("the problem does not contain %q: %s", c.wantOutput, problem)
			}
			before := len(s.segmentFiles())
			s.do("POST", "/v1/admin/tier?evict=1", nil).wantProblem(502, "cold_unavailable")
			if after := len(s.segmentFiles()); before == 0 || after < before {
				t.Errorf("%d segment files, then %d", before, after)
			}
			for _, g := range s.segments() {
				if g.Tier != "local" {
					t.Errorf("segment %+v", g)
				}
			}
			s.checkValues(values)
			lines := 0
			for line := range strings.Lines(s.log.String()) {
				if strings.Contains(line, "object store is unusable") || strings.Contains(line, "archive is not owned by this cluster") {
					lines++
				}
			}
			if lines != 1 {
				t.Errorf("the problem was logged %d times, want once:\n%s", lines, s.log)
			}
			s.stop()
		})
	}
	foreign.stop()
}

// startNonS3Server starts a web server that is not an object store and returns its URL.
func startNonS3Server(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: waitTimeout}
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
	dir, port := t.TempDir(), freePort(t)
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
	s := start(t, options{env: s3Env(store, "SCRIBE_TIER_READ_TIMEOUT="+deadline.String())})
	values := s.fill("cold")
	s.evict()
	s.put("hot", "here")

	gone := func(what string) {
		t.Helper()
		for range 3 {
			for _, path := range []string{"/v1/kv/k001", "/v1/kv/large", "/v1/range", "/v1/kv/k002?consistency=stale"} {
				began := time.Now()
				a := s.get(path)
				if took := time.Since(began); took > deadline+5*time.Second { // slack for a loaded machine
					t.Errorf("%s: %s took %v", what, path, took)
				}
				a.wantColdUnavailable()
			}
			// the precondition needs the store
			s.do("PUT", "/v1/kv/k003", []byte("x"), "If-None-Match", "*").wantColdUnavailable()
			s.do("DELETE", "/v1/kv/k003", nil).wantColdUnavailable()
			s.batch(`{"ops":[{"op":"put","key":"new","value":"x"},{"op":"delete","key":"k003"}]}`).wantColdUnavailable()
			began := time.Now()
			s.get("/v1/kv/hot").wantStatus(200).wantBody("here")
			s.put("new", what)
			s.get("/v1/kv/new").wantStatus(200).wantBody(what)
			if took := time.Since(began); took > 5*time.Second {
				t.Errorf("%s: local reads and writes took %v", what, took)
			}
		}
		s.seal()
		if status, h := s.tierHealth(); status != "degraded" || h.Problem == "" {
			t.Errorf("%s: health is %s, %+v", what, status, h)
		}
	}
	back := func() {
		t.Helper()
		eventually(t, func() string {
			if a := s.get("/v1/kv/k001"); a.status != 200 {
				return string(a.body)
			}
			return ""
		})
		for _, key := range []string{"new", "hot"} {
			delete(values, key)
		}
		for key, value := range values {
			if value != "" {
				s.get("/v1/kv/" + key).wantStatus(200).wantBody(value)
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
	s.kill() // a node can start without its store
	s = start(t, options{dir: s.dir, env: s3Env(store, "SCRIBE_TIER_READ_TIMEOUT="+deadline.String())})
	gone("the store is still gone")
	store = run()
	back()
	if err := store.Stall(); err != nil {
		t.Fatal(err)
	}
	s.stop() // and can stop while the store stalls
	if err := store.Resume(); err != nil {
		t.Fatal(err)
	}
}

// wantColdUnavailable checks for a 502 or 504 cold_unavailable response.
func (a *response) wantColdUnavailable() {
	a.t.Helper()
	if a.status == 504 {
		a.wantProblem(504, "cold_unavailable")
		return
	}
	a.wantProblem(502, "cold_unavailable")
}

// freePort returns an unused port number.
func freePort(t *testing.T) int {
	t.Helper()
	_, text, err := net.SplitHostPort(freePorts(t, 1)[0])
	if err != nil {
		t.Fatal(err)
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return port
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
	for _, v := range s3Env(store) {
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
		s := start(t, options{env: append(append([]string{}, env...), more...)})
		s.put("k", what)
		s.seal()
		s.evict()
		s.get("/v1/kv/k").wantStatus(200).wantBody(what)
		s.stop()
	}
}
