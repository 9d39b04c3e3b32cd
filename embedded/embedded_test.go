package embedded

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestMain(m *testing.M) {
	testkit.DisableMetadataService()
	if dir := os.Getenv(writerEnv); dir != "" {
		writeUntilKilled(dir)
	}
	goleak.VerifyTestMain(m)
}

// mustOpen opens a ledger that is closed at the end of the test, unless the test has closed it.
func mustOpen(t testing.TB, dir string, opts ...Option) *client.Client {
	t.Helper()
	c, err := Open(dir, opts...)
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, c.Close()) })
	return c
}

func put(t testing.TB, c *client.Client, key, value string) client.Receipt {
	t.Helper()
	receipt, err := c.Put(t.Context(), key, []byte(value), client.PutOptions{})
	testkit.NoError(t, err)
	return receipt
}

// wantValue checks that value is proven to be the newest version of key.
func wantValue(t testing.TB, c *client.Client, key, value string) {
	t.Helper()
	v, err := c.Get(t.Context(), key, client.GetOptions{})
	if err != nil || string(v.Data) != value || v.Proven.Guarantee != client.Current {
		t.Fatalf("%s: got %+v, %v; want %q", key, v, err, value)
	}
}

func count(t testing.TB, entries iter.Seq2[*client.Entry, error]) (n int) {
	for _, err := range entries {
		if err != nil {
			t.Error(err)
			break
		}
		n++
	}
	return n
}

func writeMany(t testing.TB, c *client.Client, prefix string, n int) {
	t.Helper()
	w := c.NewWriter(func(o client.Written) error { return o.Err })
	for i := range n {
		testkit.NoError(t, w.Write(t.Context(), client.BatchOp{Op: client.OpPut, Key: fmt.Sprint(prefix, i), Value: []byte("v")}))
	}
	testkit.NoError(t, w.Flush(t.Context()))
}

func TestClientCalls(t *testing.T) {
	memory, err := OpenMemory()
	testkit.NoError(t, err)
	defer memory.Close()
	for name, c := range map[string]*client.Client{"disk": mustOpen(t, t.TempDir()), "memory": memory} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			testkit.NoError(t, c.Transact(ctx, func(tx *client.Tx) error {
				if _, err := tx.Get("a"); !client.IsCode(err, client.CodeKeyNotFound) {
					return fmt.Errorf("a new ledger has the key: %v", err)
				}
				return tx.Put("a", []byte("1"))
			}))
			wantValue(t, c, "a", "1")

			next, stop := iter.Pull2(c.Watch(ctx, client.WatchOptions{From: new(uint64(0)), Prefix: "a"}))
			defer stop()
			for _, want := range []string{"1", "2"} {
				if e, err, _ := next(); err != nil || string(e.Value) != want {
					t.Fatalf("watch: got %+v, %v; want %s", e, err, want)
				}
				put(t, c, "a", "2")
			}

			large := make([]byte, 3<<20)
			rand.NewChaCha8([32]byte{}).Read(large)
			_, err := c.PutReader(ctx, "large", io.MultiReader(bytes.NewReader(large)), client.PutOptions{})
			testkit.NoError(t, err)
			r, err := c.GetReader(ctx, "large", client.GetOptions{})
			testkit.NoError(t, err)
			defer r.Close()
			if got, err := io.ReadAll(r); err != nil || !bytes.Equal(got, large) {
				t.Fatalf("large value: %d bytes, %v", len(got), err)
			}
			_, err = c.Put(ctx, "huge", make([]byte, 33<<20), client.PutOptions{})
			if rejected, ok := err.(*client.Error); !ok || rejected.Status != 413 {
				t.Errorf("value above the limit: %v", err)
			}

			writeMany(t, c, "bulk/", 3000)
			_, err = c.Seal(ctx)
			testkit.NoError(t, err)
			if result, err := c.Tier(ctx, true); err != nil || len(result.Evicted) == 0 {
				t.Fatalf("tier: %+v, %v", result, err)
			}
			if n := count(t, c.Range(ctx, client.RangeOptions{Prefix: "bulk/"})); n != 3000 {
				t.Errorf("range has %d entries", n)
			}
			if n := count(t, c.History(ctx, "a", client.HistoryOptions{})); n != 3 {
				t.Errorf("history has %d versions", n)
			}
			_, err = c.Scrub(ctx)
			testkit.NoError(t, err)
			_, err = c.Join(ctx, client.NewMember{NodeID: 2, RaftAddr: "127.0.0.1:1", HTTPAddr: "127.0.0.1:2"})
			wantError(t, err, "cannot have other members")
		})
	}
}

func wantError(t testing.TB, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Fatalf("got error %v, want one with %q", err, text)
	}
}

func TestReopen(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "ledger")
	t.Setenv("SCRIBE_LIMITS_MAX_VALUE_BYTES", "1")
	var log testkit.Output
	c := mustOpen(t, dir, WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	put(t, c, "evicted", "old")
	_, err := c.Seal(t.Context())
	testkit.NoError(t, err)
	_, err = c.Tier(t.Context(), true)
	testkit.NoError(t, err)
	put(t, c, "logged", "new")
	first := c.Verifiers()
	rotated, err := c.RotateSigningKey(t.Context(), client.SigningRotation{})
	testkit.NoError(t, err)
	testkit.NoError(t, c.Close())
	if log.String() == "" {
		t.Error("the logger received nothing")
	}

	for _, opts := range [][]Option{nil, {WithVerifiers(first...)}} {
		c = mustOpen(t, dir, opts...)
		wantValue(t, c, "evicted", "old")
		wantValue(t, c, "logged", "new")
		if got := c.Verifiers(); len(got) != 1 || got[0] != rotated.Key {
			t.Errorf("verifiers are %q, want %q", got, rotated.Key)
		}
		testkit.NoError(t, c.Close())
	}
}

// Close ends a waiting watch, an unread download and concurrent writes, and leaves nothing behind.
func TestCloseWhileBusy(t *testing.T) {
	dir := t.TempDir()
	testkit.NoError(t, mustOpen(t, dir).Close()) // starts the runtime's poller, which has descriptors
	before := openFiles()
	c := mustOpen(t, dir)
	for name, target := range openFiles() {
		if strings.HasPrefix(target, "socket:") && before[name] != target {
			t.Errorf("descriptor %s is a socket", name)
		}
	}
	writeMany(t, c, "bulk/", 3000)
	var scans sync.WaitGroup
	for range 8 { // waiting scans open a pipe
		scans.Go(func() { count(t, c.Range(t.Context(), client.RangeOptions{})) })
	}
	scans.Wait()
	put(t, c, "large", strings.Repeat("x", 2<<20))
	unread, err := c.GetReader(t.Context(), "large", client.GetOptions{})
	testkit.NoError(t, err)
	defer unread.Close()

	var callers sync.WaitGroup
	watching := make(chan struct{})
	callers.Go(func() {
		begun := sync.OnceFunc(func() { close(watching) })
		var last error
		for _, last = range c.Watch(t.Context(), client.WatchOptions{From: new(uint64(0)), Prefix: "w/"}) {
			begun()
		}
		if !errors.Is(last, client.ErrClosed) {
			t.Errorf("the watch ended with %v", last)
		}
	})
	acknowledged := make([]int, 4)
	for w := range acknowledged {
		callers.Go(func() {
			for ; ; acknowledged[w]++ {
				if _, err := c.Put(t.Context(), fmt.Sprint("w/", w), nil, client.PutOptions{}); err != nil {
					if _, unknown := errors.AsType[*client.OutcomeUnknownError](err); unknown {
						acknowledged[w] = -1
					}
					if !errors.Is(err, client.ErrClosed) {
						t.Errorf("a write ended with %v", err)
					}
					return
				}
			}
		})
	}
	<-watching
	testkit.NoError(t, c.Close())
	callers.Wait()
	if _, err := c.Put(t.Context(), "late", nil, client.PutOptions{}); !errors.Is(err, client.ErrClosed) ||
		errors.As(err, new(*client.OutcomeUnknownError)) {
		t.Errorf("a write after Close: %v", err)
	}
	for deadline := time.Now().Add(time.Minute); len(openFiles()) > len(before); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("open files: %v; before: %v", openFiles(), before)
		}
	}

	c = mustOpen(t, dir)
	for w, want := range acknowledged {
		if want > 0 {
			if got := count(t, c.History(t.Context(), fmt.Sprint("w/", w), client.HistoryOptions{})); got != want {
				t.Errorf("writer %d has %d entries, but %d were acknowledged", w, got, want)
			}
		}
	}
}

// openFiles returns the target of each file descriptor, or nothing on a system without /proc.
func openFiles() map[string]string {
	targets := make(map[string]string)
	names, _ := filepath.Glob("/proc/self/fd/*")
	for _, name := range names {
		if target, err := os.Readlink(name); err == nil {
			targets[name] = target
		}
	}
	return targets
}

func TestDependencies(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	testkit.NoError(t, err)
	if !strings.Contains(string(out), "scribe/client\n") {
		t.Fatalf("go list printed %q", out)
	}
	for dep := range strings.FieldsSeq(string(out)) {
		for _, banned := range []string{"github.com/aws/", "testing", "flag", "os/signal", "net/http/pprof", "net/http/httptest",
			"go.uber.org/goleak", "pgregory.net/", "github.com/spf13/", "github.com/scribe-ledger/scribe/internal/test/"} {
			if strings.HasPrefix(dep, banned) {
				t.Errorf("embedded links %s", dep)
			}
		}
	}
}
