package diag

import (
	"fmt"
	"runtime/debug"

	"golang.org/x/mod/module"
)

// BuildInfo is what a program was built from.
type BuildInfo struct {
	Version  string // of the module, such as v1.2.0 or v0.0.0-20260102150405-0123456789ab; (devel) when it is not known
	Revision string // the commit, or the twelve digits of it that the version tells; empty when neither is known
	Go       string // such as go1.26.0
}

// version and revision are set by the linker in `make dist`, and never change. The go command notes neither in a git worktree or
// an archive of the source.
var version, revision string

// ReadBuildInfo returns what the running program was built from.
func ReadBuildInfo() BuildInfo {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	if version != "" {
		return BuildInfo{Version: version, Revision: revision, Go: info.GoVersion}
	}
	return from(info)
}

func from(b *debug.BuildInfo) BuildInfo {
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

// String is the version first, and then what else is known: "v1.2.0 (revision 0123456789ab, go1.26.0)".
func (i BuildInfo) String() string {
	if i.Revision == "" {
		return fmt.Sprintf("%s (%s)", i.Version, i.Go)
	}
	return fmt.Sprintf("%s (revision %s, %s)", i.Version, i.Revision, i.Go)
}
