package diag

import (
	"fmt"
	"runtime/debug"

	"golang.org/x/mod/module"

	"github.com/scribe-ledger/scribe/internal/base/release"
)

// BuildInfo identifies the source and toolchain of a binary.
type BuildInfo struct {
	Version  string // see [release.Version]
	Revision string // the commit, or its 12-digit prefix from a pseudo-version; empty if unknown
	Go       string // such as go1.26.0
}

// revision is set by the linker in `make dist` and never changes. The go command records no commit
// when building in a git worktree.
var revision string

// ReadBuildInfo returns the build information of the running binary.
func ReadBuildInfo() BuildInfo {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	if revision != "" {
		return BuildInfo{Version: release.Version(), Revision: revision, Go: info.GoVersion}
	}
	return buildInfoFrom(release.Version(), info)
}

func buildInfoFrom(version string, b *debug.BuildInfo) BuildInfo {
	i := BuildInfo{Version: version, Go: b.GoVersion}
	if rev, err := module.PseudoVersionRev(i.Version); err == nil {
		i.Revision = rev
	}
	for _, s := range b.Settings {
		if s.Key == "vcs.revision" {
			i.Revision = s.Value
		}
	}
	return i
}

// String returns the version followed by any other known details: "v1.2.0 (revision 0123456789ab,
// go1.26.0)".
func (i BuildInfo) String() string {
	if i.Revision == "" {
		return fmt.Sprintf("%s (%s)", i.Version, i.Go)
	}
	return fmt.Sprintf("%s (revision %s, %s)", i.Version, i.Revision, i.Go)
}
