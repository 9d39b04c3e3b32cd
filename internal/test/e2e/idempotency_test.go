package e2e

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A payment is a write with an idempotency key, and its first response.
type payment struct {
	t       testing.TB
	receipt []byte
	outcome []byte
}

func (s *process) sendPayment(amount string) *response {
	return s.do("PUT", "/v1/kv/payments/1", []byte(amount), "Idempotency-Key", "payment/1")
}

// pay writes the payment, followed by enough keyed writes to evict its key from the window.
func (s *process) pay(others int) *payment {
	p := &payment{t: s.t, receipt: s.sendPayment("100").wantStatus(201).body}
	p.outcome = s.get("/v1/idempotency/payment/1").wantStatus(200).body
	s.streamAll("application/x-ndjson", others, func(b []byte, i uint64) []byte {
		return fmt.Appendf(b, `{"op":"put","key":"log","value":"","idempotency_key":"log-%d"}`+"\n", i)
	})
	return p
}

// retry checks that each node remembers the payment.
func (p *payment) retry(after string, nodes ...*process) {
	p.t.Helper()
	for _, s := range nodes {
		if got := s.sendPayment("100").wantStatus(201).body; !bytes.Equal(got, p.receipt) {
			p.t.Fatalf("after %s, the retry got %s, want %s", after, got, p.receipt)
		}
		s.sendPayment("200").wantProblem(422, "idempotency_mismatch")
		if got := s.get("/v1/idempotency/payment/1").wantStatus(200).body; !bytes.Equal(got, p.outcome) {
			p.t.Fatalf("after %s, the outcome is %s, want %s", after, got, p.outcome)
		}
		if versions := s.getNDJSON("/v1/history/payments/1"); len(versions) != 1 {
			p.t.Fatalf("after %s, the ledger has the payment %d times", after, len(versions))
		}
	}
}

// TestIdempotencyKeyOutlastsClusterEvents does not run in parallel. A member verifies a large
// snapshot on a low-priority thread, which the clusters of other tests would starve.
func TestIdempotencyKeyOutlastsClusterEvents(t *testing.T) {
	c := formCluster(t, clusterOptions{env: []string{"SCRIBE_STORAGE_SEAL_BYTES=8MiB", "SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB",
		"SCRIBE_STORAGE_KEEP_LOG_BYTES=1MiB", "SCRIBE_TIER_BACKEND=dir", "SCRIBE_TIER_DIR=" + t.TempDir()}})
	first := c.leader()
	absent, other := c.except(first)[0], c.except(first)[1]
	first.put("k", "v", "Idempotency-Key", "k") // waits for the feature level, which needs every member
	absent.stop()
	p := first.pay(manifest.IdempotencyWindowSize)
	p.retry("other writes", first.process, other.process)

	first.seal()
	absent.start()
	c.awaitReady(absent)
	c.awaitAgreement(c.nodes...)
	if absent.process.metric("scribe_node_snapshots_installed_total") == 0 {
		t.Fatal("the absent member caught up without a snapshot")
	}
	p.retry("a snapshot", absent.process)

	first.kill()
	c.leader()
	p.retry("a leader change", absent.process, other.process)
	first.start()
	c.awaitReady(first)
	p.retry("a restart", first.process)

	first.do("POST", "/v1/admin/compact?full=1", nil).wantStatus(200)
	p.retry("a compaction", first.process)
	first.evict()
	p.retry("an eviction", first.process)
	c.awaitAgreement(c.nodes...)

	place, dir := testBucket{url: t.TempDir()}, t.TempDir()
	place.restore(t, dir, place.runJSON(t, "backup", place.url, "--endpoint", first.url("")))
	restored := start(t, options{dir: dir})
	p.retry("a restore", restored)
	before := restored.metric("scribe_ledger_idempotency_keys")
	if restored.put("k", "v", "Idempotency-Key", "new"); restored.metric("scribe_ledger_idempotency_keys") != before+1 {
		t.Error("the restored ledger does not retain new keys")
	}
	if out := restored.cli(0, "inspect", restored.segmentFiles()[0]); !strings.Contains(out, "idempotency keys, the last until") {
		t.Errorf("scribe inspect does not show the keys:\n%s", out)
	}
	reader := place.startReader(t)
	reader.get("/v1/kv/payments/1").wantStatus(200)
	reader.get("/v1/idempotency/payment/1").wantProblem(405, "read_only")
}

func TestIdempotencyKeyOutlastsFailover(t *testing.T) {
	t.Parallel()
	w := formMultiRegion(t, []string{"SCRIBE_STORAGE_SEAL_BYTES=8MiB"}, site{"eu", 1}, site{"us", 1})
	eu, us := w.nodes[0], w.nodes[1]
	p := eu.pay(manifest.IdempotencyWindowSize)
	w.awaitAgreement(w.nodes...)
	eu.kill()
	awaitNoLeader(us)
	us.cli(0, "region", "failover", "--yes")
	p.retry("a failover", us.process)
}

// TestOutcomeIsScopedToTheCaller also covers the retry of a stream from before the ledger was
// protected.
func TestOutcomeIsScopedToTheCaller(t *testing.T) {
	t.Parallel()
	s := start(t, options{})
	stream := func(prefix string, from, to int, headers ...string) []string {
		var body []byte
		for i := from; i < to; i++ {
			body = fmt.Appendf(body, `{"op":"put","key":"a/%d","value":"v","idempotency_key":"%s%d"}`+"\n", i%70, prefix, i%70)
		}
		a := s.do("POST", "/v1/stream", body, append(headers, "Content-Type", "application/x-ndjson")...).wantStatus(200)
		return slices.Collect(strings.Lines(string(a.body)))
	}
	open := stream("open", 0, 40)
	k := protect(t, s)
	bob := []string{"Authorization", "Bearer " + k.add("bob", "--role", "writer", "--prefix", "a/")}
	if again := stream("open", 0, 40, bob...); !slices.Equal(again, open) {
		t.Errorf("after protection, the retry got\n%v\nwant\n%v", again, open)
	}
	first, overlapping := stream("own", 0, 40, bob...), stream("own", 20, 70, bob...)
	repeating := stream("twice", 0, 140, bob...)
	if !slices.Equal(overlapping[:20], first[20:]) || !slices.Equal(repeating[:70], repeating[70:]) {
		t.Errorf("retries got other receipts:\n%v\n%v\n%v", first, overlapping, repeating)
	}
	if versions := s.getNDJSON("/v1/entries?prefix=a/"); len(versions) != 40+70+70 {
		t.Errorf("the ledger has %d versions, want 180", len(versions))
	}

	s.get("/v1/idempotency/own69", bob...).wantStatus(200)
	s.get("/v1/idempotency/own69").wantProblem(404, "idempotency_key_not_found")
	s.get("/v1/idempotency/bob%00own69").wantProblem(400, "bad_request")
	s.do("PUT", "/v1/kv/k", nil, "X-Scribe-Idempotency-Retention", "1h").wantProblem(400, "bad_request")
	k.mustRun("key", "revoke", "bob")
	if err := os.Remove(k.file("bob")); err != nil {
		t.Fatal(err)
	}
	namesake := k.add("bob", "--role", "writer", "--prefix", "b/")
	s.get("/v1/idempotency/own69", "Authorization", "Bearer "+namesake).wantProblem(403, "forbidden")

	wrote := k.mustRun("put", "k", "v", "--idempotency-key", "a b/../c")
	if got := k.mustRun("outcome", "a b/../c"); strings.Fields(got)[1] != strings.Fields(wrote)[1] {
		t.Errorf("scribe put printed %q, and scribe outcome %q", wrote, got)
	}
}
