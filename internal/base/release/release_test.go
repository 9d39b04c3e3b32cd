package release

import (
	"runtime/debug"
	"testing"
)

func TestVersionOf(t *testing.T) {
	const commit = "20261221040000-146d0ee4a6b1"
	for _, c := range []struct{ name, recorded, want string }{
		{"the release", "v1.2.0", "v1.2.0"},
		{"a candidate", "v1.2.0-rc.1", "v1.2.0-rc.1"},
		{"after a candidate", "v1.2.0-rc.1.0." + commit, "v1.2.0-rc.1.0." + commit},
		{"after the release", "v1.2.1-0." + commit, "v1.2.1-0." + commit},
		{"no tag", "v0.0.0-" + commit, "v1.2.0-0." + commit},
		{"no tag, modified", "v0.0.0-" + commit + "+dirty", "v1.2.0-0." + commit + "+dirty"},
		{"after an earlier release", "v1.1.1-0." + commit, "v1.2.0-0." + commit},
		{"an earlier release, modified", "v1.1.0+dirty", "v1.2.0+devel"},
		{"a source archive", "(devel)", "v1.2.0+devel"},
		{"nothing recorded", "", "v1.2.0+devel"},
	} {
		if got := versionOf("1.2.0", c.recorded); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRecordedVersionIsThatOfThisModule(t *testing.T) {
	ours := debug.Module{Path: modulePath, Version: "v1.2.0"}
	other := debug.Module{Path: "example.com/shop", Version: "v7.0.0"}
	replaced := debug.Module{Path: modulePath, Version: "v1.2.0", Replace: &debug.Module{Path: "../scribe", Version: "(devel)"}}
	for _, c := range []struct {
		name string
		info debug.BuildInfo
		want string
	}{
		{"the main module", debug.BuildInfo{Main: ours, Deps: []*debug.Module{&other}}, "v1.2.0"},
		{"a dependency", debug.BuildInfo{Main: other, Deps: []*debug.Module{&other, &ours}}, "v1.2.0"},
		{"a replaced dependency", debug.BuildInfo{Main: other, Deps: []*debug.Module{&replaced}}, "(devel)"},
		{"not recorded", debug.BuildInfo{Main: other}, ""},
	} {
		if got := recordedVersion(&c.info); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
