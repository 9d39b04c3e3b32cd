package api

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

func TestHealthAndCluster(t *testing.T) {
	s := e2e.Start(t, e2e.Options{Args: []string{"--node-id", "7"}})
	var health map[string]any
	s.Get("/health").WantStatus(200).WantHeader("Content-Type", "application/json").Decode(&health)
	if health["status"] != "ok" || health["node_id"] != 7.0 || health["role"] != "leader" || health["leader"] != 7.0 {
		t.Errorf("health %v", health)
	}
	s.Get("/livez").WantStatus(200)
	s.Get("/readyz").WantStatus(200)
	for i := range 5 {
		s.Put(fmt.Sprintf("k%d", i), "v")
	}
	st := s.Status()
	if st.NodeID != 7 || st.Leader != 7 || st.Role != "leader" || st.ClusterID == "" || st.Term == 0 || st.TreeSize != 5 ||
		st.AppliedIndex < 5 || st.CommitIndex < st.AppliedIndex || st.LastIndex < st.CommitIndex || st.FirstIndex == 0 {
		t.Errorf("status %+v", st)
	}
	check := func(members []e2e.Member) {
		t.Helper()
		if len(members) != 1 {
			t.Fatalf("members %+v", members)
		}
		m := members[0]
		if m.NodeID != 7 || m.HTTPAddr != s.Addr || m.Role != "leader" || !m.Voter || !m.Healthy || m.MatchIndex == 0 || m.Lag != 0 {
			t.Errorf("member %+v", m)
		}
	}
	check(st.Members)
	var members struct {
		Members []e2e.Member `json:"members"`
	}
	s.Get("/cluster/members").WantStatus(200).Decode(&members)
	check(members.Members)
	var leader struct {
		Leader   uint64 `json:"leader"`
		Term     uint64 `json:"term"`
		RaftAddr string `json:"raft_addr"`
		HTTPAddr string `json:"http_addr"`
	}
	s.Get("/cluster/leader").WantStatus(200).Decode(&leader)
	if leader.Leader != 7 || leader.Term != st.Term || leader.HTTPAddr != s.Addr {
		t.Errorf("leader %+v", leader)
	}
	s.AwaitSigned()
	var index map[string]any
	s.Get("/").WantStatus(200).WantHeader("Content-Type", "application/json").Decode(&index)
	if a := s.Get("/", "Accept", "text/html,application/xhtml+xml"); a.Status != 200 || !strings.Contains(string(a.Body), "<html") {
		t.Errorf("/ for a browser: %.100q", a.Body)
	}
}

func TestSealResponse(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	if got := s.Seal(); got.Segments == nil || len(got.Segments) != 0 || got.SealedThrough != nil {
		t.Errorf("seal of an empty ledger: %+v", got)
	}
	for i := range 10 {
		s.Put(fmt.Sprintf("k%d", i), "v")
	}
	got := s.Seal()
	if len(got.Segments) != 1 || got.Segments[0] != "0000000000000000-0000000000000009" || *got.SealedThrough != 9 {
		t.Errorf("seal %+v", got)
	}
	s.Put("k", "v")
	var sealing sync.WaitGroup
	for range 8 {
		sealing.Go(func() { s.Do("POST", "/v1/admin/seal", nil) })
	}
	sealing.Wait()
	next := uint64(0)
	for _, g := range s.Segments() {
		if g.FirstSeq != next {
			t.Fatalf("segment %+v, want first seq %d", g, next)
		}
		next = g.LastSeq + 1
	}
	checkSegments(t, s)
}

func TestMetrics(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	for i := range 20 {
		s.Put(fmt.Sprintf("key-%d", i), "v")
		s.Get(fmt.Sprintf("/v1/kv/key-%d", i)).WantStatus(200)
	}
	digest := s.Get("/metrics").WantStatus(200).WantHeader("Content-Type", "application/json")
	if !json.Valid(digest.Body) {
		t.Fatalf("the digest is not JSON: %s", digest.Body)
	}
	for _, want := range []string{"p50", "p95", "p99"} {
		if !strings.Contains(string(digest.Body), want) {
			t.Errorf("the digest has no %s: %s", want, digest.Body)
		}
	}
	const scraper = "application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.1"
	for _, a := range []*e2e.Response{s.Get("/metrics/prometheus").WantStatus(200), s.Get("/metrics", "Accept", scraper).WantStatus(200),
		s.Get("/metrics", "Accept", "text/plain").WantStatus(200)} {
		if !strings.HasPrefix(a.Header.Get("Content-Type"), "text/plain") && !strings.HasPrefix(a.Header.Get("Content-Type"), "application/openmetrics-text") {
			t.Errorf("%s: content type %s", a.What, a.Header.Get("Content-Type"))
		}
		text := string(a.Body)
		if !strings.Contains(text, "# TYPE scribe_") {
			t.Errorf("%s: no metrics of the ledger in %.500s", a.What, text)
		}
		if strings.Contains(text, "key-1") {
			t.Errorf("%s: keys are labels", a.What)
		}
	}
}
