package config

import (
	"io/fs"
	"math"
	"testing"
)

func TestFindCPULimit(t *testing.T) {
	const (
		v1 = "3 2 0:3 / /c rw - cgroup cgroup rw,cpu,cpuacct\n4 2 0:4 / /s rw - cgroup cgroup rw,cpuset\n"
		v2 = "5 2 0:5 / /u rw shared:9 - cgroup2 cgroup2 rw\n"
	)
	type files = map[string]string
	for name, c := range map[string]struct {
		groups, mounts string
		files          files
		want           float64
	}{
		"another system":     {"", "", files{}, math.Inf(1)},
		"v2 without a limit": {"0::/\n", v2, files{"/u/cpu.max": "max 100000\n"}, math.Inf(1)},
		"v2 nested":          {"0::/a/b\n", v2, files{"/u/a/b/cpu.max": "300 100\n", "/u/a/cpu.max": "50000 100000\n"}, 0.5},
		"v1": {"4:cpuset:/x\n3:cpu,cpuacct:/a\n", v1, files{"/c/a/cpu.cfs_quota_us": "150\n", "/c/a/cpu.cfs_period_us": "100\n",
			"/c/cpu.cfs_quota_us": "-1\n", "/c/cpu.cfs_period_us": "100\n"}, 1.5},
		"nonsense": {"0::/\n", v2, files{"/u/cpu.max": "5 0\n"}, math.Inf(1)},
	} {
		c.files["/proc/self/cgroup"], c.files["/proc/self/mountinfo"] = c.groups, c.mounts
		got := FindCPULimit(func(name string) ([]byte, error) {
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
