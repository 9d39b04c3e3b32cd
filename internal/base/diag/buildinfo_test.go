package diag

import (
	"runtime/debug"
	"testing"
)

func TestBuildInfoFrom(t *testing.T) {
	const commit = "146d0ee4a6b1c7f3e2d1908f7e6d5c4b3a291807"
	for _, c := range []struct {
		name, version, vcs, want string
	}{
		{"a tag, installed", "v1.2.0", "", "v1.2.0 (go1.26.0)"},
		{"a commit, installed", "v1.2.0-0.20261221040000-146d0ee4a6b1", "", "v1.2.0-0.20261221040000-146d0ee4a6b1 (revision 146d0ee4a6b1, go1.26.0)"},
		{"a checkout", "v1.2.0-0.20261221040000-146d0ee4a6b1+dirty", commit, "v1.2.0-0.20261221040000-146d0ee4a6b1+dirty (revision " + commit + ", go1.26.0)"},
		{"a source archive", "v1.2.0+devel", "", "v1.2.0+devel (go1.26.0)"},
	} {
		b := &debug.BuildInfo{GoVersion: "go1.26.0"}
		if c.vcs != "" {
			b.Settings = []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: c.vcs}}
		}
		if got := buildInfoFrom(c.version, b).String(); got != c.want {
			t.Errorf("%s: %q, not %q", c.name, got, c.want)
		}
	}
}
