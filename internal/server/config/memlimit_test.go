package config

import (
	"io/fs"
	"testing"
)

func TestFindMemoryLimit(t *testing.T) {
	const (
		v1   = "3 2 0:3 / /cpu rw - cgroup cgroup rw,cpu\n4 2 0:4 / /m rw - cgroup cgroup rw,memory\n"
		v2   = "5 2 0:5 / /u rw shared:9 - cgroup2 cgroup2 rw\n"
		none = "9223372036854771712\n"
	)
	type files = map[string]string
	for name, c := range map[string]struct {
		groups, mounts string
		files          files
		want           MemoryLimit
	}{
		"another system": {"", "", files{}, MemoryLimit{}},
		"a small machine": {"0::/\n", v2, files{"/proc/meminfo": "MemTotal:   2 kB\nMemFree: 1 kB\n", "/u/memory.max": "4096\n"},
			MemoryLimit{2048, "/proc/meminfo"}},
		"v2 in a namespace":    {"0::/\n", v2, files{"/u/memory.max": "500\n", "/u/memory.high": "max\n"}, MemoryLimit{500, "/u/memory.max"}},
		"v2 nested":            {"0::/a/b/c\n", v2, files{"/u/a/b/c/memory.max": "500\n", "/u/a/memory.high": "400\n"}, MemoryLimit{400, "/u/a/memory.high"}},
		"v2 outside the mount": {"0::/../a\n", v2, files{"/u/memory.max": "500\n"}, MemoryLimit{}},
		"v1 without a limit":   {"4:memory:/\n", v1, files{"/m/memory.limit_in_bytes": none}, MemoryLimit{}},
		"v1 beside v2": {"4:memory:/a/b:c\n1:cpu:/x\n0::/\n", v1 + v2, files{"/m/a/b:c/memory.limit_in_bytes": none,
			"/m/a/memory.limit_in_bytes": "300\n", "/m/x/memory.limit_in_bytes": "1\n"}, MemoryLimit{300, "/m/a/memory.limit_in_bytes"}},
		"v1 above the mount": {"4:memory:/pod/a b\n", `4 2 0:4 /pod/a\040b /m ro - cgroup cgroup rw,memory`,
			files{"/m/memory.stat": "rss 1\nhierarchical_memory_limit 200\n"}, MemoryLimit{200, "/m/memory.stat"}},
		"nonsense": {"x\n0::/\n", " - \n" + v2, files{"/u/memory.max": "-1\n\nmuch"}, MemoryLimit{}},
	} {
		c.files["/proc/self/cgroup"], c.files["/proc/self/mountinfo"] = c.groups, c.mounts
		got := FindMemoryLimit(func(name string) ([]byte, error) {
			if text, ok := c.files[name]; ok {
				return []byte(text), nil
			}
			return nil, fs.ErrNotExist
		})
		if got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
