package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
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

// readRelease reads the version and commit time from git, unless they are given.
func readRelease(source, version, epoch string) (r release, err error) {
	if version != "" && !isVersion(version) {
		return r, fmt.Errorf("DIST_VERSION is %q; write it as v1.2.0 or v1.2.0-rc.1", version)
	}
	if _, missing := os.Stat(filepath.Join(source, ".git")); missing == nil {
		if r, err = fromGit(source); err != nil {
			return r, err
		}
	} else if version == "" || epoch == "" {
		return r, fmt.Errorf("%s is no git checkout; set DIST_VERSION and SOURCE_DATE_EPOCH", source)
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

func fromGit(source string) (r release, err error) {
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
	r.version, r.packaged = here, packaged(here)
	if here == "" {
		if shallow {
			fmt.Fprintln(os.Stderr, "dist: warning: a shallow clone gets another version than a full one; run git fetch --unshallow --tags")
		}
		r.version = module.PseudoVersion(semver.Major(before), before, r.time, r.revision[:12])
		// The commit count orders commits with the same timestamp, as a rebase produces.
		r.packaged = fmt.Sprintf("%s+git%s.%s.%s", packaged(cmp.Or(before, "v0.0.0")), r.time.Format("20060102150405"), count, r.revision[:12])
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
