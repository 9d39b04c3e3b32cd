package diag

import (
	"fmt"
	"runtime/debug"

	"golang.org/x/mod/module"
)

// BuildInfo identifies the source and toolchain of a binary.
type BuildInfo struct {
	Version  string // module version, such as v1.2.0 or a pseudo-version; (devel) if unknown
	Revision string // the commit, or its 12-digit prefix from a pseudo-version; empty if unknown
	Go       string // such as go1.26.0
}

// version and revision are set by the linker in `make dist` and never change. The go command
// records neither when building in a git worktree or from a source archive.
var version, revision string

// ReadBuildInfo returns the build information of the running binary.
func ReadBuildInfo() BuildInfo {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	if version != "" {
		return BuildInfo{Version: version, Revision: revision, Go: info.GoVersion}
	}
	return buildInfoFrom(info)
}

func buildInfoFrom(b *debug.BuildInfo) BuildInfo {
	i := BuildInfo{Version: b.Main.Version, Go: b.GoVersion}
	if i.Version == "" {
		i.Version = "(devel)"
	}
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
