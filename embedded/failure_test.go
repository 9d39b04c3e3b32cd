package embedded

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"iter"
	"log"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

var disk = vfs.NewOS()

// writerEnv names the directory in which the test binary runs writeUntilKilled instead of the tests.
const writerEnv = "EMBEDDED_TEST_WRITER"

// writeUntilKilled prints the key of each acknowledged write.
func writeUntilKilled(dir string) {
	c, err := Open(dir)
	for i := 0; err == nil; i++ {
		key := fmt.Sprint(os.Getpid(), "/", i)
		if _, err = c.Put(context.Background(), key, []byte(key), client.PutOptions{}); err == nil {
			fmt.Println(key)
		}
	}
	log.Fatal(err)
}

func TestKilledProcessLosesNothing(t *testing.T) {
	dir := t.TempDir()
	var keys []string
	for round := 1; round <= 2; round++ {
		var stderr testkit.Output
		cmd := exec.CommandContext(t.Context(), os.Args[0])
		cmd.Env, cmd.Stderr = append(os.Environ(), writerEnv+"="+dir), &stderr
		out, err := cmd.StdoutPipe()
		testkit.NoError(t, err)
		testkit.NoError(t, cmd.Start())
		for lines := bufio.NewScanner(out); lines.Scan(); {
			if keys = append(keys, lines.Text()); lines.Text() == fmt.Sprint(cmd.Process.Pid, "/", 50) {
				if _, err := Open(dir); !errors.Is(err, ErrInUse) {
					t.Errorf("a directory that another process uses: %v", err)
				}
				testkit.NoError(t, cmd.Process.Kill())
			}
		}
		if err := cmd.Wait(); len(keys) < 50*round || stderr.String() != "" {
			t.Fatalf("%d writes, %v: %s", len(keys), err, &stderr)
		}
	}
	found := make(map[string]string)
	for e, err := range mustOpen(t, dir).Range(t.Context(), client.RangeOptions{}) {
		testkit.NoError(t, err)
		found[e.Key] = string(e.Value)
	}
	for _, key := range keys {
		if found[key] != key {
			t.Fatalf("%s is %q", key, found[key])
		}
	}
}

// The directory opens after a power failure at any point of a ledger's first run.
func TestPowerFailure(t *testing.T) {
	type crash struct {
		fs           *vfs.Mem
		before       vfs.Op
		acknowledged bool
	}
	var crashes []crash
	var acknowledged atomic.Bool
	mem, tiny := vfs.NewMem(), func(c *config.Config) { c.Storage.WALFileBytes = 64 << 10 }
	c, err := open(vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
		if op.Kind.Mutates() {
			next := crash{before: op, acknowledged: acknowledged.Load()}
			next.fs = mem.CrashClone(vfs.CrashOptions{Keep: vfs.Keep(len(crashes) % 3)})
			crashes = append(crashes, next)
		}
		return vfs.Decision{}
	}), "data", nil, tiny)
	testkit.NoError(t, err)
	put(t, c, "k", "v")
	acknowledged.Store(true)
	_, err = c.Seal(t.Context())
	testkit.NoError(t, errors.Join(err, c.Close()))

	for _, crash := range crashes {
		c, err := open(crash.fs, "data", nil, tiny)
		if err != nil {
			t.Fatalf("before %v: %v", crash.before, err)
		}
		if crash.acknowledged {
			wantValue(t, c, "k", "v")
		}
		if status, err := c.Status(t.Context()); err != nil || status.Level != identity.Level {
			t.Errorf("before %v: status %+v, %v", crash.before, status, err)
		}
		testkit.NoError(t, c.Close())
	}
}

func TestStorageFailureReachesCallers(t *testing.T) {
	var broken atomic.Bool
	fsys := vfs.NewInject(vfs.NewMem(), func(op vfs.Op) vfs.Decision {
		if broken.Load() && (op.Kind == vfs.OpSync || op.Kind == vfs.OpMapSync) {
			return vfs.Decision{Err: syscall.EIO}
		}
		return vfs.Decision{}
	})
	c, err := open(fsys, "data", nil, useSmallLogFiles)
	testkit.NoError(t, err)
	put(t, c, "k", "v")
	next, stop := iter.Pull2(c.Watch(t.Context(), client.WatchOptions{From: new(uint64(0)), Prefix: "k"}))
	defer stop()
	_, err, _ = next()
	testkit.NoError(t, err)

	broken.Store(true)
	_, putErr := c.Put(t.Context(), "other", nil, client.PutOptions{})
	_, getErr := c.Get(t.Context(), "k", client.GetOptions{})
	_, watchErr, _ := next()
	for _, err := range []error{putErr, getErr, watchErr} {
		if !errors.Is(err, syscall.EIO) || !errors.Is(err, client.ErrClosed) {
			t.Errorf("a call after the failure: %v", err)
		}
	}
	if err := c.Close(); !errors.Is(err, syscall.EIO) {
		t.Errorf("Close: %v", err)
	}
	if _, err := open(fsys, "data", nil, useSmallLogFiles); !errors.Is(err, syscall.EIO) {
		t.Errorf("opening on the broken disk: %v", err)
	}

	broken.Store(false)
	c, err = open(fsys, "data", nil, useSmallLogFiles)
	testkit.NoError(t, err)
	wantValue(t, c, "k", "v")
	testkit.NoError(t, c.Close())
}

func TestFullDiskStillServesReads(t *testing.T) {
	mem := vfs.NewMem()
	c, err := open(mem, "data", nil, useSmallLogFiles)
	testkit.NoError(t, err)
	put(t, c, "k", "v")
	testkit.NoError(t, c.Close())

	mem.SetLimit(mem.Used() + 4<<20) // less than the reserve
	c, err = open(mem, "data", nil, useSmallLogFiles)
	testkit.NoError(t, err)
	wantValue(t, c, "k", "v")
	if _, err := c.Put(t.Context(), "k", nil, client.PutOptions{}); !client.IsCode(err, client.CodeDiskFull) {
		t.Errorf("a write on the full disk: %v", err)
	}
	testkit.NoError(t, c.Close())
}
