package api

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// In cgroup v2, only the root cgroup can have both processes and children with a memory controller.
var cgroupParent = flag.String("cgroup-parent", "", "parent directory for the cgroups that benchmarks create; empty for the cgroup of this process")

// A cgroup is a memory cgroup with a limit and no swap, like a container's. Creating one requires
// privileges, so only benchmarks use it.
type cgroup struct {
	b   *testing.B
	dir string
	v1  bool
}

// newCgroup creates a cgroup limited to limit bytes. It is removed at the end of the benchmark,
// after its nodes have stopped.
func newCgroup(b *testing.B, limit int64) *cgroup {
	b.Helper()
	parent := *cgroupParent
	if parent == "" {
		parent = ownCgroup(b)
	}
	dir, err := os.MkdirTemp(parent, "scribe-")
	if err != nil {
		b.Fatalf("%v; run as root, or name a delegated cgroup with -cgroup-parent", err)
	}
	b.Cleanup(func() {
		if err := os.Remove(dir); err != nil {
			b.Error(err)
		}
	})
	g := &cgroup{b: b, dir: dir}
	memory, swap, swapLimit := "memory.max", "memory.swap.max", int64(0)
	if g.v1 = g.hasFile("memory.limit_in_bytes"); g.v1 {
		memory, swap, swapLimit = "memory.limit_in_bytes", "memory.memsw.limit_in_bytes", limit
	}
	if !g.hasFile(memory) {
		b.Fatalf("%s gives its children no memory controller; name a cgroup that does with -cgroup-parent", parent)
	}
	g.set(memory, limit)
	if g.hasFile(swap) {
		g.set(swap, swapLimit)
	}
	return g
}

// ownCgroup returns the directory of this process's memory cgroup, assuming the usual mount points.
func ownCgroup(b *testing.B) (dir string) {
	text, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		b.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		switch f := strings.SplitN(strings.TrimSpace(line), ":", 3); {
		case slices.Contains(strings.Split(f[1], ","), "memory"):
			return filepath.Join("/sys/fs/cgroup/memory", f[2])
		case f[1] == "":
			dir = filepath.Join("/sys/fs/cgroup", f[2])
		}
	}
	if dir == "" {
		b.Fatal("this process is in no memory cgroup")
	}
	return dir
}

// start launches a node inside the cgroup and waits until it is ready.
func (g *cgroup) start(o e2e.Options) *e2e.Process {
	g.b.Helper()
	o.Wrap = append(g.wrap(), o.Wrap...)
	return e2e.Start(g.b, o)
}

// wrap returns a command prefix for options.wrap that runs a process in the cgroup.
func (g *cgroup) wrap() []string {
	return []string{"sh", "-c", `echo $$ > "$0" && exec "$@"`, filepath.Join(g.dir, "cgroup.procs")}
}

// peakBytes returns the peak memory usage. It includes the page cache, so it reaches the limit
// under a write load.
func (g *cgroup) peakBytes() int64 {
	if g.v1 {
		return g.read("memory.max_usage_in_bytes", "")
	}
	return g.read("memory.peak", "")
}

// anonymousBytes returns the current unreclaimable memory: heaps and stacks.
func (g *cgroup) anonymousBytes() int64 {
	if g.v1 {
		return g.read("memory.stat", "rss ")
	}
	return g.read("memory.stat", "anon ")
}

// oomKills returns the number of processes killed for exceeding the limit.
func (g *cgroup) oomKills() int64 {
	if g.v1 {
		return g.read("memory.oom_control", "oom_kill ")
	}
	return g.read("memory.events", "oom_kill ")
}

func (g *cgroup) hasFile(file string) bool {
	_, err := os.Stat(filepath.Join(g.dir, file))
	return err == nil
}

func (g *cgroup) set(file string, n int64) {
	if err := os.WriteFile(filepath.Join(g.dir, file), []byte(strconv.FormatInt(n, 10)), 0); err != nil {
		g.b.Fatal(err)
	}
}

// read returns the number after prefix in a cgroup file. It is safe to call from any goroutine.
func (g *cgroup) read(file, prefix string) int64 {
	text, err := os.ReadFile(filepath.Join(g.dir, file))
	for line := range strings.Lines(string(text)) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			var n int64
			if n, err = strconv.ParseInt(strings.TrimSpace(rest), 10, 64); err == nil {
				return n
			}
		}
	}
	g.b.Errorf("%s has no number after %q: %v", file, prefix, err)
	return 0
}
