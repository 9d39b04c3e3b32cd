//go:build linux

package vfs

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func blocks(t *testing.T, f *os.File) int64 {
	t.Helper()
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		t.Fatal(err)
	}
	return st.Blocks * 512
}

// newSparse creates a file containing data surrounded by holes.
func newSparse(t *testing.T, size, at int64, data []byte) *osFile {
	t.Helper()
	f, err := NewOS().Create(filepath.Join(t.TempDir(), "f"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	if err := f.Truncate(size); err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt(data, at); err != nil {
		t.Fatal(err)
	}
	return f.(*osFile)
}

// Preallocate and its fallback must leave no holes and change no bytes, even in a sparse file.
func TestPreallocateLeavesNoHole(t *testing.T) {
	const size, at, had = 5<<20 + 17, 2<<20 + 11, 3 << 20
	data := bytes.Repeat([]byte("ledger"), 1000)
	want := make([]byte, size)
	copy(want[at:], data)
	for name, reserve := range map[string]func(fd int, size int64) error{
		"fallocate":   fallocate,
		"unsupported": func(int, int64) error { return unix.EOPNOTSUPP },
		"missing":     func(int, int64) error { return unix.ENOSYS },
		"a lie":       func(int, int64) error { return nil },
		"too short":   func(fd int, size int64) error { return fallocate(fd, size/2) },
		"sparse":      unix.Ftruncate,
		"interrupted": interruptedOnce(),
	} {
		t.Run(name, func(t *testing.T) {
			f := newSparse(t, had, at, data)
			if err := f.preallocate(size, reserve); err != nil {
				t.Fatal(err)
			}
			if got := blocks(t, f.f); got < size {
				t.Errorf("%d bytes of blocks for a file of %d", got, size)
			}
			got, err := ReadFile(NewOS(), f.Name(), size)
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("content changed: %v, %d bytes", err, len(got))
			}
		})
	}
}

// interruptedOnce returns a fallocate that fails with EINTR the first time.
func interruptedOnce() func(fd int, size int64) error {
	calls := 0
	return func(fd int, size int64) error {
		if calls++; calls == 1 {
			return unix.EINTR
		}
		return fallocate(fd, size)
	}
}

func TestPreallocateFails(t *testing.T) {
	f := newSparse(t, 10, 0, []byte("0123456789"))
	if err := f.preallocate(100, func(int, int64) error { return unix.EIO }); !errors.Is(err, unix.EIO) {
		t.Errorf("Preallocate on a failing disk: %v", err)
	}
	if size, err := f.Size(); err != nil || size != 10 {
		t.Errorf("Size = %d, %v", size, err)
	}
}

// A real request beyond the disk's size must not be made here: ext4 allocates every free block before
// it fails, so other processes would find the disk full. TestFullDisk fills a file system of its own.
func TestPreallocateOnFullDisk(t *testing.T) {
	const content = "0123456789"
	f := newSparse(t, int64(len(content)), 0, []byte(content))
	allocateHalf := func(fd int, size int64) error {
		testkit.NoError(t, fallocate(fd, size/2))
		return unix.ENOSPC
	}

	if err := f.preallocate(1<<20, allocateHalf); !IsNoSpace(err) {
		t.Errorf("Preallocate of more than the disk has: %v", err)
	}

	testkit.NoError(t, f.Truncate(int64(len(content))))
	if got, err := ReadFile(NewOS(), f.Name(), 1<<20); err != nil || string(got) != content {
		t.Errorf("afterwards, the file has %q, %v", got, err)
	}
}

const (
	lockHelperEnv     = "SCRIBE_VFS_TEST_LOCK"
	lockHelperFullEnv = "SCRIBE_VFS_TEST_LOCK_FULL"
)

// TestLockHelper is not a test. It is the child process of TestLockAcrossProcesses.
func TestLockHelper(t *testing.T) {
	name := os.Getenv(lockHelperEnv)
	if name == "" {
		return // not running as the child
	}
	if os.Getenv(lockHelperFullEnv) != "" { // simulate a full disk with EFBIG instead of ENOSPC
		signal.Ignore(unix.SIGXFSZ)
		if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Max: math.MaxUint64}); err != nil {
			t.Fatal(err)
		}
	}
	l, err := NewOS().Lock(name)
	if os.Getenv(lockHelperFullEnv) != "" { // go test -cover writes a file when this process exits
		if err := unix.Setrlimit(unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: math.MaxInt64, Max: math.MaxUint64}); err != nil {
			t.Fatal(err)
		}
	}
	if err != nil {
		fmt.Println("error:", errors.Is(err, ErrLocked), err)
		return
	}
	fmt.Println("locked")
	// block until the parent closes stdin or kills this process
	if _, err := os.Stdin.Read(make([]byte, 1)); err == nil {
		l.Close()
	}
}

func TestLockAcrossProcesses(t *testing.T) {
	name := filepath.Join(t.TempDir(), "LOCK")
	helper := func() *exec.Cmd {
		cmd := exec.Command(os.Args[0], "-test.run=^TestLockHelper$")
		cmd.Env = append(os.Environ(), lockHelperEnv+"="+name)
		return cmd
	}
	l, err := NewOS().Lock(name)
	if err != nil {
		t.Fatal(err)
	}
	out, err := helper().Output()
	if err != nil {
		t.Fatal(err)
	}
	if want := "error: true"; !strings.Contains(string(out), want) {
		t.Errorf("output of the other process = %q, want %q", out, want)
	}
	if want := "process " + strconv.Itoa(os.Getpid()); !strings.Contains(string(out), want) {
		t.Errorf("output of the other process = %q, want it to name the holder", out)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}

	holder := helper()
	stdin, err := holder.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdin.Close()
	stdout, err := holder.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := holder.Start(); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(stdout).ReadString('\n'); err != nil || line != "locked\n" {
		t.Fatalf("output of the other process = %q, %v", line, err)
	}
	if _, err := NewOS().Lock(name); !errors.Is(err, ErrLocked) ||
		!strings.Contains(err.Error(), strconv.Itoa(holder.Process.Pid)) {
		t.Errorf("Lock while process %d holds it: %v", holder.Process.Pid, err)
	}
	if err := holder.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = holder.Wait() // it was killed
	if l, err = NewOS().Lock(name); err != nil {
		t.Fatalf("Lock after its holder was killed: %v", err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
}

// TestLockOnFullDisk checks that locking succeeds when the holder cannot be recorded, and that the
// previous holder's ID is removed.
func TestLockOnFullDisk(t *testing.T) {
	name := filepath.Join(t.TempDir(), "LOCK")
	if err := os.WriteFile(name, []byte("1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0], "-test.run=^TestLockHelper$")
	cmd.Env = append(os.Environ(), lockHelperEnv+"="+name, lockHelperFullEnv+"=1")
	out, err := cmd.Output() // stdin is empty, so the child exits immediately
	if err != nil || !strings.HasPrefix(string(out), "locked\n") {
		t.Errorf("output of the other process = %q, %v", out, err)
	}
	if b, err := os.ReadFile(name); err != nil || len(b) > 0 {
		t.Errorf("file content = %q, %v", b, err)
	}
}

// TestMkdirAllSyncs checks that each new directory is synced into its parent. So is an existing
// final directory, unless syncing it is not permitted or supported.
func TestMkdirAllSyncs(t *testing.T) {
	dir := t.TempDir()
	deep := filepath.Join(dir, "a", "b")
	var synced []string
	var fail error
	sync := func(dir string) error {
		synced = append(synced, dir)
		return fail
	}
	for _, c := range []struct {
		sync error
		want []string
		ok   bool
	}{
		{nil, []string{filepath.Dir(dir), dir, filepath.Dir(deep)}, true},
		{nil, []string{filepath.Dir(deep)}, true},
		{unix.EACCES, []string{filepath.Dir(deep)}, true},
		{unix.EINVAL, []string{filepath.Dir(deep)}, true},
		{unix.EIO, []string{filepath.Dir(deep)}, false},
	} {
		synced, fail = nil, c.sync
		if err := makeAll(deep, sync); (err == nil) != c.ok || !slices.Equal(synced, c.want) {
			t.Errorf("syncs that return %v: %v, of %v", c.sync, err, synced)
		}
	}
	fail = unix.EACCES
	if err := makeAll(filepath.Join(deep, "c"), sync); !errors.Is(err, fail) {
		t.Errorf("a directory was made and not synced: %v", err)
	}
}

// BenchmarkSync measures pwrite + fdatasync into a preallocated file, whose extents are unwritten
// (fallocate) or written (zeros): the first touch of an unwritten extent costs a journal commit.
func BenchmarkSync(b *testing.B) {
	const size = 32 << 20
	for name, reserve := range map[string]func(*osFile) error{
		"fallocate": func(f *osFile) error { return f.Preallocate(size) },
		"zeros":     func(f *osFile) error { return f.fillBlocks(size) },
	} {
		for _, piece := range []int{4 << 10, 64 << 10, 1 << 20} {
			b.Run(fmt.Sprintf("%s/%dKiB", name, piece>>10), func(b *testing.B) {
				buf := bytes.Repeat([]byte{0xa5}, piece)
				var f *osFile
				off := int64(size)
				for b.Loop() {
					if off+int64(piece) > size {
						b.StopTimer()
						f, off = newBenchFile(b, f, reserve), 0
						b.StartTimer()
					}
					if _, err := f.WriteAt(buf, off); err != nil {
						b.Fatal(err)
					}
					if err := f.Sync(); err != nil {
						b.Fatal(err)
					}
					off += int64(piece)
				}
				b.SetBytes(int64(piece))
			})
		}
	}
}

func newBenchFile(b *testing.B, old *osFile, reserve func(*osFile) error) *osFile {
	if old != nil {
		old.Close()
		os.Remove(old.Name())
	}
	f, err := NewOS().Create(filepath.Join(b.TempDir(), "f"))
	if err != nil {
		b.Fatal(err)
	}
	if err := reserve(f.(*osFile)); err != nil {
		b.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		b.Fatal(err)
	}
	return f.(*osFile)
}
