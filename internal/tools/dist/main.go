// Dist builds the files of a release. `make dist` runs it, and docs/getting-started/install.md
// lists the files.
//
// The output is reproducible: it depends only on the source, its version and the Go version. Every
// timestamp is the commit's, every mode and owner is set explicitly, and every list is sorted. This
// is a separate module, so that the ledger does not depend on nfpm.
package main

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// options holds the command-line flags.
type options struct{ source, out, platforms, version, maintainer string }

var knownPlatforms = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64"}

func main() {
	var o options
	flag.StringVar(&o.source, "source", "../../..", "the checkout")
	flag.StringVar(&o.out, "out", "dist", "the `directory` of the results, absolute or in the checkout")
	flag.StringVar(&o.platforms, "platforms", strings.Join(knownPlatforms, " "), "what to build for")
	flag.StringVar(&o.version, "version", "", "a version such as v1.2.0, in place of the source's")
	flag.StringVar(&o.maintainer, "maintainer", "", "maintainer of the packages (default: the project's name)")
	flag.Parse()
	if err := dist(o); err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// A tree maps file names to contents.
type tree map[string][]byte

func (t tree) names() []string { return slices.Sorted(maps.Keys(t)) }

func dist(o options) error {
	platforms := strings.Fields(strings.ReplaceAll(o.platforms, ",", " "))
	if len(platforms) == 0 || slices.ContainsFunc(platforms, func(p string) bool { return !slices.Contains(knownPlatforms, p) }) {
		return fmt.Errorf("PLATFORMS is %q; name some of %s", o.platforms, strings.Join(knownPlatforms, " "))
	}
	r, err := readRelease(o.source, o.version, os.Getenv("SOURCE_DATE_EPOCH"))
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "scribe-dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	b := &builder{release: r, source: o.source, work: work, maintainer: cmp.Or(o.maintainer, "Scribe Ledger")}
	shared, err := b.documents()
	if err != nil {
		return err
	}
	results := tree{}
	for _, platform := range platforms {
		fmt.Println("building", r.version, "for", platform)
		if err := b.build(platform, maps.Clone(shared), results); err != nil {
			return fmt.Errorf("%s: %w", platform, err)
		}
	}
	if !filepath.IsAbs(o.out) {
		o.out = filepath.Join(o.source, o.out)
	}
	return publish(o.out, results)
}

// publish writes the results and their checksums. It removes only the files that the checksums of
// an earlier run list.
func publish(dir string, results tree) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	list := filepath.Join(dir, "SHA256SUMS")
	earlier, _ := os.ReadFile(list) // missing on the first run
	for line := range strings.Lines(string(earlier)) {
		if _, name, _ := strings.Cut(strings.TrimSpace(line), "  "); strings.HasPrefix(name, "scribe") && name == filepath.Base(name) {
			if err := os.Remove(filepath.Join(dir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	var sums []byte
	for _, name := range results.names() {
		if err := os.WriteFile(filepath.Join(dir, name), results[name], 0o644); err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(results[name]), name)
		fmt.Println(filepath.Join(dir, name))
	}
	return os.WriteFile(list, sums, 0o644)
}
