package storage

import (
	"bytes"
	"fmt"
	"math/big"
	"os"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// TestProofsAfterRestartNeedNoStore evicts the ledger's own entries, and counts the store reads of
// new clients on a restarted node.
func TestProofsAfterRestartNeedNoStore(t *testing.T) {
	store, ctx := s3test.Start(t), t.Context()
	env := e2e.S3Env(store, "SCRIBE_STORAGE_SEAL_BYTES=1MiB", "SCRIBE_STORAGE_BLOCK_CACHE_BYTES=8MiB")
	s := e2e.Start(t, e2e.Options{Env: env})
	verifiers, keys := s.VerifierKeys(), e2e.Protect(t, s)
	admin, tenant := keys.Secret("alice"), keys.Add("tenant", "--role", "writer", "--prefix", "t/")
	keys.MustRun("signing", "rotate", "--overlap", "0s")
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	connect := func(secret string) *client.Client {
		c, err := client.New([]string{s.URL("")}, client.Options{Key: secret, Verifiers: verifiers})
		check(c, err)
		t.Cleanup(func() { c.Close() })
		return c
	}
	addSegment := func(prefix string, segment, entries int) {
		ops := make([]client.BatchOp, entries)
		for i := range ops {
			ops[i] = client.BatchOp{Op: client.OpPut, Key: fmt.Sprint(prefix, i, "/", segment), Value: e2e.Noise(50, fmt.Sprint(i))}
		}
		check(connect(admin).Batch(ctx, ops, ""))
		s.Seal()
	}
	restart := func() {
		s.Stop()
		s = e2e.Start(t, e2e.Options{Dir: s.Dir, Env: env})
		s.Key.Store(&admin)
	}
	proveLocal := func(secret, newKey string) {
		t.Helper()
		if status, body := s.AskWithKey(tenant, "GET", "/v1/proof/access"); status != 200 {
			t.Fatal(status, body)
		}
		check(connect(secret).Get(ctx, "t/5/local", client.GetOptions{}))
		check(connect(secret).Put(ctx, newKey, nil, client.PutOptions{Prove: true, If: client.IfAbsent()}))
		_, receipt, err := connect(secret).Add(ctx, "t/5/local", big.NewInt(1), client.AddOptions{Prove: true})
		check(receipt, err)
	}
	wantReads := func(want float64) {
		t.Helper()
		if got := s.Metric("scribe_tier_read_requests_total"); got != want {
			t.Fatalf("%v store reads, want %v", got, want)
		}
	}

	// Own entries have random keys. Their segments lie outside t/, so false positives do not vary.
	addSegment("p/", 0, 1000)
	for i := range 12 {
		addSegment("t/", i, []int{1000, 1000, 300}[i%3])
	}
	s.Evict()
	check(connect(admin).Get(ctx, "t/5/0", client.GetOptions{})) // records the filters
	addSegment("p/", 1, 1000)
	s.Evict()
	s.Put("t/5/local", "1")
	s.Seal()

	secrets := []string{admin, tenant}
	for i, secret := range secrets {
		restart()
		proveLocal(secret, fmt.Sprint("t/5/up", i))
		wantReads(0)
		check(connect(secret).Get(ctx, "t/5/0", client.GetOptions{}))
		wantReads(1)
	}

	files := make(map[string][]byte)
	for i, name := range e2e.GlobFiles(t, s.Dir, "filters/*.blocks") {
		e2e.EditFile(t, name, func(b []byte) []byte { files[name] = b; return make([]byte, len(b)) })
		if i%2 == 1 {
			check(nil, os.Remove(name))
		}
	}
	restart()
	proveLocal(admin, "t/5/corrupt")
	for name, want := range files {
		testkit.Await(t, name+" is rebuilt", func() bool { got, _ := os.ReadFile(name); return bytes.Equal(got, want) })
	}

	store.Stop()
	for i, secret := range secrets {
		restart()
		proveLocal(secret, fmt.Sprint("t/5/down", i))
	}
}
