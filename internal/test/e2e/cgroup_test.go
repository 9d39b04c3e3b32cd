package e2e

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// With cgroup v2 a group that has processes gives its children no memory controller, unless it is the root.
var cgroupParent = flag.String("cgroup-parent", "", "folder of the cgroup below which benchmarks make theirs; empty is that of this process")

// cgroup is a memory cgroup with a limit and no swap, as a container has. Making one takes privileges, so only benchmarks do.
type cgroup struct {
	b   *testing.B
	dir string
	v1  bool
}

// newCgroup makes a cgroup of limit bytes. It is removed when the benchmark ends, after the nodes in it.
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
	if g.v1 = g.has("memory.limit_in_bytes"); g.v1 {
		memory, swap, swapLimit = "memory.limit_in_bytes", "memory.memsw.limit_in_bytes", limit
	}
	if !g.has(memory) {
		b.Fatalf("%s gives its children no memory controller; name a cgroup that does with -cgroup-parent", parent)
	}
	g.set(memory, limit)
	if g.has(swap) {
		g.set(swap, swapLimit)
	}
	return g
}

// ownCgroup is the folder of this process's memory cgroup, under the usual mount points.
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

// start runs a node that is in the cgroup from its first instruction on, and waits until it is ready.
func (g *cgroup) start(o options) *scribe {
	g.b.Helper()
	o.wrap = append(g.wrap(), o.wrap...)
	return start(g.b, o)
}

// wrap is the command that runs another in the cgroup, for options.wrap.
func (g *cgroup) wrap() []string {
	return []string{"sh", "-c", `echo $$ > "$0" && exec "$@"`, filepath.Join(g.dir, "cgroup.procs")}
}

// peak is the most memory that the cgroup has had. That includes cached pages of files, so under a write load it reaches the limit.
func (g *cgroup) peak() int64 {
	if g.v1 {
		return g.read("memory.max_usage_in_bytes", "")
	}
	return g.read("memory.peak", "")
}

// anonymous is the memory that the kernel cannot take back now: heaps and stacks.
func (g *cgroup) anonymous() int64 {
	if g.v1 {
		return g.read("memory.stat", "rss ")
	}
	return g.read("memory.stat", "anon ")
}

// oomKills is how many processes the kernel has killed for the limit.
func (g *cgroup) oomKills() int64 {
	if g.v1 {
		return g.read("memory.oom_control", "oom_kill ")
	}
	return g.read("memory.events", "oom_kill ")
}

func (g *cgroup) has(file string) bool {
	_, err := os.Stat(filepath.Join(g.dir, file))
	return err == nil
}

func (g *cgroup) set(file string, n int64) {
	if err := os.WriteFile(filepath.Join(g.dir, file), []byte(strconv.FormatInt(n, 10)), 0); err != nil {
		g.b.Fatal(err)
	}
}

// read returns the number behind prefix in a file of the cgroup. Any goroutine may call it.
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
	g.b.Errorf("%s has no number behind %q: %v", file, prefix, err)
	return 0
}
