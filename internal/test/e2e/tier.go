package e2e

import (
	"encoding/json"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
)

// S3Env returns the environment of a node that uses an S3 server. Caching and automatic fetching
// are off, so every read of a cold segment goes to the store.
func S3Env(s *s3test.Server, more ...string) []string {
	return append(append(NoCompaction(), s.Environ()...), append([]string{"SCRIBE_TIER_POLICY_INTERVAL=50ms",
		"SCRIBE_TIER_POLICY_FETCH_READS=0", "SCRIBE_TIER_CACHE_BYTES=0", "SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0"}, more...)...)
}

// TierResponse is the response of POST /v1/admin/tier.
type TierResponse struct {
	Uploaded      []string `json:"uploaded"`
	UploadedBytes uint64   `json:"uploaded_bytes"`
	Evicted       []string `json:"evicted"`
	EvictedBytes  uint64   `json:"evicted_bytes"`
	Published     uint64   `json:"published"`
	Waiting       int      `json:"waiting"`
}

// Evict uploads and evicts every segment and checks that no local file remains.
func (s *Process) Evict() (out TierResponse) {
	s.T.Helper()
	s.Do("POST", "/v1/admin/tier?evict=1", nil).WantStatus(200).Decode(&out)
	if out.Waiting != 0 {
		s.T.Fatalf("tier?evict=1: %+v", out)
	}
	for _, g := range s.Segments() {
		if g.Tier != "cold" || g.Object == "" {
			s.T.Fatalf("after tier?evict=1: segment %+v", g)
		}
	}
	Eventually(s.T, func() string { // a file is removed when its last reader finishes
		if left := s.SegmentFiles(); len(left) != 0 {
			return fmt.Sprintf("files left after tier?evict=1: %v", left)
		}
		return ""
	})
	return out
}

// SegmentFiles returns the node's local segment files.
func (s *Process) SegmentFiles() []string {
	s.T.Helper()
	names, err := filepath.Glob(filepath.Join(s.Dir, "segments", "*.seg"))
	if err != nil {
		s.T.Fatal(err)
	}
	return names
}

// Metric returns the value of a metric without labels.
func (s *Process) Metric(name string) float64 {
	s.T.Helper()
	for line := range strings.Lines(string(s.Get("/metrics/prometheus").WantStatus(200).Body)) {
		if text, ok := strings.CutPrefix(line, name+" "); ok {
			v, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
			if err != nil {
				s.T.Fatal(err)
			}
			return v
		}
	}
	s.T.Fatalf("metric %s not found", name)
	return 0
}

// TierHealth returns the node's status and the tier section of /health.
func (s *Process) TierHealth() (status string, h struct {
	Store   string `json:"store"`
	Usable  bool   `json:"usable"`
	Problem string `json:"problem"`
}) {
	s.T.Helper()
	var out struct {
		Status string          `json:"status"`
		Tier   json.RawMessage `json:"tier"`
	}
	if err := json.Unmarshal(s.Get("/health").WantStatus(200).Body, &out); err != nil {
		s.T.Fatal(err)
	}
	if err := json.Unmarshal(out.Tier, &h); err != nil {
		s.T.Fatalf("/health has no tier section: %v", err)
	}
	return out.Status, h
}

// Fill writes several segments' worth of keys, including multiple versions, a tombstone and a value
// that is read in chunks. It returns the newest value of each key, or "" if deleted.
func (s *Process) Fill(round string) map[string]string {
	s.T.Helper()
	values := make(map[string]string)
	for i := range 120 {
		key := fmt.Sprintf("k%03d", i%80)
		values[key] = fmt.Sprintf("%s %d %s", round, i, strings.Repeat("x", i*29))
		s.Put(key, values[key])
	}
	values["large"] = round + string(Noise(300<<10, round))
	s.Put("large", values["large"])
	s.Del("k007")
	values["k007"] = ""
	s.Seal()
	return values
}

// CheckValues reads values through every route and verifies their proofs.
func (s *Process) CheckValues(values map[string]string) {
	s.T.Helper()
	entries := s.Replay()
	newest := make(map[string]*Entry)
	versions := make(map[string]int)
	for i := range entries {
		if e := &entries[i]; e.Op != "segment" {
			newest[e.DecodedKey(s.T)] = e
			versions[e.DecodedKey(s.T)]++
		}
	}
	live := 0
	for key, value := range values {
		var p Proof
		s.Get("/verify/" + key).WantStatus(200).Decode(&p)
		p.Check(s.T, newest[key])
		if h := s.List("/v1/history/" + key); len(h.Entries) != versions[key] {
			s.T.Fatalf("%s has %d versions in its history and %d in the ledger", key, len(h.Entries), versions[key])
		}
		if value == "" {
			s.Get("/v1/kv/"+key).WantProblem(404, "key_not_found")
			continue
		}
		live++
		s.Get("/v1/kv/" + key).WantStatus(200).WantBody(value)
	}
	s.Get("/v1/kv/large", "Range", "bytes=100000-100009").WantStatus(206).WantBody(values["large"][100000:100010])
	s.Get("/v1/kv/never").WantProblem(404, "key_not_found")
	if got := s.ListAll("/v1/range?limit=7"); len(got) != live {
		s.T.Fatalf("a scan gives %d keys, want %d", len(got), live)
	}
}

// FreePort returns an unused port number.
func FreePort(t *testing.T) int {
	t.Helper()
	_, text, err := net.SplitHostPort(FreePorts(t, 1)[0])
	if err != nil {
		t.Fatal(err)
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return port
}
