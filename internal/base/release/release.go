package release

import (
	"runtime/debug"
	"strings"
	"sync"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// Number is the release that this source is, or will become. `make dist` reads it from this line.
const Number = "0.11.0"

const modulePath = "github.com/scribe-ledger/scribe"

// linkedVersion is set by the linker in `make dist`, and never changes.
var linkedVersion string

// Version returns the version of this module in the running program. If Number is 1.2.0, that is:
//
//   - v1.2.0 for the tagged commit;
//   - v1.2.0-0.TIME-HASH for an earlier commit;
//   - v1.2.0+devel if the go command has recorded no commit, as for a source archive.
//
// Uncommitted changes in a checkout add +dirty. Version is safe for concurrent use.
func Version() string { return version() }

var version = sync.OnceValue(func() string {
	if linkedVersion != "" {
		return linkedVersion
	}

	info, ok := debug.ReadBuildInfo()
	if !ok {
		info = &debug.BuildInfo{}
	}
	return versionOf(Number, recordedVersion(info))
})

// recordedVersion returns the version that the go command has recorded for this module, or "". The
// module is a dependency in a program that imports the client or embeds a ledger.
func recordedVersion(info *debug.BuildInfo) string {
	if info.Main.Path == modulePath {
		return info.Main.Version
	}

	for _, dep := range info.Deps {
		if dep.Path != modulePath {
			continue
		}
		if dep.Replace != nil {
			return dep.Replace.Version
		}
		return dep.Version
	}
	return ""
}

// versionOf returns the version of a build, given the declared number and the recorded version.
func versionOf(number, recorded string) string {
	earliest := "v" + number + "-0" // sorts before every other version with this number
	if semver.Compare(recorded, earliest) >= 0 {
		// The release or one of its candidates is tagged, so the go command knows the number.
		return recorded
	}
	if !module.IsPseudoVersion(recorded) {
		return "v" + number + "+devel"
	}

	// The go command has derived the number from an earlier tag, or from none. Keep only the end
	// of its version, which identifies the commit: TIME-HASH, and +dirty if present.
	const timeLength = len("20060102150405")
	timeStart := strings.LastIndexByte(semver.Canonical(recorded), '-') - timeLength
	return earliest + "." + recorded[timeStart:]
}
