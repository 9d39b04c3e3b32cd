package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/mod/module"
	"golang.org/x/mod/semver"
)

// A release identifies the version being built.
type release struct {
	version  string // in the go command's format; printed by --version
	packaged string // in the format of dpkg and rpm, which sort differently
	revision string // empty without git
	time     time.Time
}

// numberFile declares the number of the release.
const numberFile = "internal/base/release/release.go"

var numberDeclaration = regexp.MustCompile(`(?m)^const Number = "(.+)"$`)

// readDeclaredVersion returns the version that the source declares, such as v1.2.0.
func readDeclaredVersion(source string) (string, error) {
	text, err := os.ReadFile(filepath.Join(source, numberFile))
	if err != nil {
		return "", err
	}

	match := numberDeclaration.FindSubmatch(text)
	if match == nil {
		return "", fmt.Errorf("%s has no line that matches %s", numberFile, numberDeclaration)
	}
	return "v" + string(match[1]), nil
}

// readRelease derives the version from the source and from git, and reads the commit time. A given
// version or epoch takes precedence.
func readRelease(source, version, epoch string) (r release, err error) {
	if version != "" && !isVersion(version) {
		return r, fmt.Errorf("DIST_VERSION is %q; write it as v1.2.0 or v1.2.0-rc.1", version)
	}
	_, err = os.Stat(filepath.Join(source, ".git"))
	isCheckout := err == nil
	if !isCheckout && epoch == "" {
		return r, fmt.Errorf("%s is no git checkout; set SOURCE_DATE_EPOCH", source)
	}

	declared, err := readDeclaredVersion(source)
	if err != nil {
		return r, err
	}
	r.version, r.packaged = declared, packaged(declared)
	if isCheckout {
		r, err = fromGit(source, declared)
		if err != nil {
			return r, err
		}
	}

	if version != "" {
		r.version, r.packaged = version, packaged(version)
	}
	if epoch != "" {
		if r.time, err = unixTime(epoch); err != nil {
			return r, fmt.Errorf("SOURCE_DATE_EPOCH is %q; give seconds since 1970", epoch)
		}
	}
	return r, nil
}

// fromGit returns the release of the checked-out commit, whose source has the declared version.
func fromGit(source, declared string) (r release, err error) {
	git := func(args ...string) string {
		out, failed := output(source, os.Environ(), "git", args...)
		err = cmp.Or(err, failed)
		return strings.TrimSpace(out)
	}
	r.revision = git("rev-parse", "HEAD")
	seconds, count := git("log", "-1", "--no-show-signature", "--format=%ct"), git("rev-list", "--count", "HEAD")
	here, before := highest(git("tag", "--points-at", "HEAD")), highest(git("tag", "--merged", "HEAD"))
	dirty, shallow := git("status", "--porcelain") != "", git("rev-parse", "--is-shallow-repository") == "true"
	if err != nil {
		return r, err
	}
	if r.time, err = unixTime(seconds); err != nil {
		return r, err
	}

	if here == "" && shallow {
		fmt.Fprintln(os.Stderr, "dist: warning: a shallow clone gets another version than a full one; run git fetch --unshallow --tags")
	}
	hash, stamp := r.revision[:12], r.time.Format("20060102150405")
	// The commit count orders commits with the same timestamp, as a rebase produces.
	packagedCommit := fmt.Sprintf("git%s.%s.%s", stamp, count, hash)
	earliest := declared + "-0" // sorts before every other version with this number
	switch {
	case here != "":
		// Otherwise the packages would have another version than the SDKs and the chart.
		if strings.TrimSuffix(here, semver.Prerelease(here)) != declared {
			return r, fmt.Errorf("the commit is tagged %s, but %s declares %s; correct one of them", here, numberFile, declared)
		}
		r.version, r.packaged = here, packaged(here)
	case semver.Compare(before, earliest) >= 0:
		// The release or one of its candidates is tagged, and this commit must sort after that tag.
		r.version = module.PseudoVersion(semver.Major(before), before, r.time, hash)
		r.packaged = packaged(before) + "+" + packagedCommit
	default:
		// The commit must sort before the release, or installing the release would be a downgrade.
		r.version = earliest + "." + stamp + "-" + hash
		r.packaged = packaged(declared) + "~" + packagedCommit
	}

	if dirty {
		r.version, r.packaged = r.version+"+dirty", r.packaged+"+dirty"
	}
	return r, nil
}

// highest returns the highest version among tags, or "".
func highest(tags string) (version string) {
	for tag := range strings.FieldsSeq(tags) {
		if isVersion(tag) && semver.Compare(tag, version) > 0 {
			version = tag
		}
	}
	return version
}

func isVersion(text string) bool { return semver.Canonical(text) == text }

// packaged converts a version for dpkg and rpm, where a tilde sorts before the release and a hyphen
// would end the version.
func packaged(version string) string {
	return strings.ReplaceAll(strings.Replace(strings.TrimPrefix(version, "v"), "-", "~", 1), "-", ".")
}

func unixTime(seconds string) (time.Time, error) {
	n, err := strconv.ParseUint(seconds, 10, 32)
	return time.Unix(int64(n), 0).UTC(), err
}
