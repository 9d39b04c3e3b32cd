package api

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// TestIdempotencyKeyOutlastsClusterEvents does not run in parallel. A member verifies a large
// snapshot on a low-priority thread, which the clusters of other tests would starve.
func TestIdempotencyKeyOutlastsClusterEvents(t *testing.T) {
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: []string{"SCRIBE_STORAGE_SEAL_BYTES=8MiB", "SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB",
		"SCRIBE_STORAGE_KEEP_LOG_BYTES=1MiB", "SCRIBE_TIER_BACKEND=dir", "SCRIBE_TIER_DIR=" + t.TempDir()}})
	first := c.Leader()
	absent, other := c.Except(first)[0], c.Except(first)[1]
	first.Put("k", "v", "Idempotency-Key", "k")
	absent.Stop()
	p := first.Pay(manifest.IdempotencyWindowSize)
	p.Retry("other writes", first.Process, other.Process)

	first.Seal()
	absent.Start()
	c.AwaitReady(absent)
	c.AwaitAgreement(c.Nodes...)
	if absent.Process.Metric("scribe_node_snapshots_installed_total") == 0 {
		t.Fatal("the absent member caught up without a snapshot")
	}
	p.Retry("a snapshot", absent.Process)

	first.Kill()
	c.Leader()
	p.Retry("a leader change", absent.Process, other.Process)
	first.Start()
	c.AwaitReady(first)
	p.Retry("a restart", first.Process)

	first.Do("POST", "/v1/admin/compact?full=1", nil).WantStatus(200)
	p.Retry("a compaction", first.Process)
	first.Evict()
	p.Retry("an eviction", first.Process)
	c.AwaitAgreement(c.Nodes...)

	place, dir := e2e.TestBucket{URL: t.TempDir()}, t.TempDir()
	place.Restore(t, dir, place.RunJSON(t, "backup", place.URL, "--endpoint", first.URL("")))
	restored := e2e.Start(t, e2e.Options{Dir: dir})
	p.Retry("a restore", restored)
	before := restored.Metric("scribe_ledger_idempotency_keys")
	if restored.Put("k", "v", "Idempotency-Key", "new"); restored.Metric("scribe_ledger_idempotency_keys") != before+1 {
		t.Error("the restored ledger does not retain new keys")
	}
	if out := restored.CLI(0, "inspect", restored.SegmentFiles()[0]); !strings.Contains(out, "idempotency keys, the last until") {
		t.Errorf("scribe inspect does not show the keys:\n%s", out)
	}
	reader := place.StartReader(t)
	reader.Get("/v1/kv/payments/1").WantStatus(200)
	reader.Get("/v1/idempotency/payment/1").WantProblem(405, "read_only")
}

func TestIdempotencyKeyOutlastsFailover(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, []string{"SCRIBE_STORAGE_SEAL_BYTES=8MiB"}, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
	eu, us := w.Nodes[0], w.Nodes[1]
	p := eu.Pay(manifest.IdempotencyWindowSize)
	w.AwaitAgreement(w.Nodes...)
	eu.Kill()
	e2e.AwaitNoLeader(us)
	us.CLI(0, "region", "failover", "--yes")
	p.Retry("a failover", us.Process)
}

// TestOutcomeIsScopedToTheCaller also covers the retry of a stream from before the ledger was
// protected.
func TestOutcomeIsScopedToTheCaller(t *testing.T) {
	t.Parallel()
	s := e2e.Start(t, e2e.Options{})
	stream := func(prefix string, from, to int, headers ...string) []string {
		var body []byte
		for i := from; i < to; i++ {
			body = fmt.Appendf(body, `{"op":"put","key":"a/%d","value":"v","idempotency_key":"%s%d"}`+"\n", i%70, prefix, i%70)
		}
		a := s.Do("POST", "/v1/stream", body, append(headers, "Content-Type", "application/x-ndjson")...).WantStatus(200)
		return slices.Collect(strings.Lines(string(a.Body)))
	}
	open := stream("open", 0, 40)
	k := e2e.Protect(t, s)
	bob := []string{"Authorization", "Bearer " + k.Add("bob", "--role", "writer", "--prefix", "a/")}
	if again := stream("open", 0, 40, bob...); !slices.Equal(again, open) {
		t.Errorf("after protection, the retry got\n%v\nwant\n%v", again, open)
	}
	first, overlapping := stream("own", 0, 40, bob...), stream("own", 20, 70, bob...)
	repeating := stream("twice", 0, 140, bob...)
	if !slices.Equal(overlapping[:20], first[20:]) || !slices.Equal(repeating[:70], repeating[70:]) {
		t.Errorf("retries got other receipts:\n%v\n%v\n%v", first, overlapping, repeating)
	}
	if versions := s.GetNDJSON("/v1/entries?prefix=a/"); len(versions) != 40+70+70 {
		t.Errorf("the ledger has %d versions, want 180", len(versions))
	}

	s.Get("/v1/idempotency/own69", bob...).WantStatus(200)
	s.Get("/v1/idempotency/own69").WantProblem(404, "idempotency_key_not_found")
	s.Get("/v1/idempotency/bob%00own69").WantProblem(400, "bad_request")
	s.Do("PUT", "/v1/kv/k", nil, "X-Scribe-Idempotency-Retention", "1h").WantProblem(400, "bad_request")
	k.MustRun("key", "revoke", "bob")
	if err := os.Remove(k.File("bob")); err != nil {
		t.Fatal(err)
	}
	namesake := k.Add("bob", "--role", "writer", "--prefix", "b/")
	s.Get("/v1/idempotency/own69", "Authorization", "Bearer "+namesake).WantProblem(403, "forbidden")

	wrote := k.MustRun("put", "k", "v", "--idempotency-key", "a b/../c")
	if got := k.MustRun("outcome", "a b/../c"); strings.Fields(got)[1] != strings.Fields(wrote)[1] {
		t.Errorf("scribe put printed %q, and scribe outcome %q", wrote, got)
	}
}

func TestEveryMemberRecognizesARetryInAnotherEncoding(t *testing.T) {
	t.Parallel()
	c := e2e.FormCluster(t, e2e.ClusterOptions{})
	leader := c.Leader()
	send := func(p *e2e.Process, op string) (body, mark string) {
		r := p.Do("POST", "/v1/batch", []byte(`{"ops":[`+op+`]}`), "Content-Type", "application/json", "Idempotency-Key", "k").WantStatus(201)
		return string(r.Body), r.Header.Get("X-Scribe-Replayed")
	}
	first, mark := send(c.Except(leader)[0].Process, `{"op":"add","key":"n","amount":1}`)
	if mark != "" {
		t.Error("the first response is marked as a replay")
	}
	for _, p := range c.Nodes {
		if body, mark := send(p.Process, `{"amount":"1","key_b64":"bg==","op":"add"}`); body != first || mark != "1" {
			t.Errorf("got %s with the mark %q, want %s", body, mark, first)
		}
	}
}
