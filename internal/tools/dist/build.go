package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const (
	modulePath = "github.com/scribe-ledger/scribe"
	docDir     = "share/doc/scribe/"
)

// programs lists the main packages in a release.
var programs = []string{"./cmd/scribe", "./cmd/scribe-node"}

// A builder produces the files of one release.
type builder struct {
	release
	source     string
	work       string // a temporary directory
	maintainer string
}

// build adds one platform's binaries to files, with paths relative to /usr, and its archive, SBOM
// and packages to results.
func (b *builder) build(platform string, files, results tree) error {
	dir, err := b.compile(platform)
	if err != nil {
		return err
	}
	for _, p := range programs {
		if files["bin/"+path.Base(p)], err = os.ReadFile(filepath.Join(dir, path.Base(p))); err != nil {
			return err
		}
	}
	deps, err := b.dependencies(platform)
	if err != nil {
		return err
	}
	console, err := os.ReadFile(filepath.Join(b.source, "internal/server/console/dist/licenses.txt"))
	if err != nil {
		return err
	}
	if files[docDir+"copyright"], err = licences(files[docDir+"LICENSE"], console, deps); err != nil {
		return err
	}
	name := "scribe_" + b.packaged + "_" + strings.ReplaceAll(platform, "/", "_")
	if results[name+".cdx.json"], err = b.sbom(files); err != nil {
		return err
	}
	if arch, linux := strings.CutPrefix(platform, "linux/"); linux {
		if err := b.packages(arch, files, results); err != nil {
			return err
		}
	}
	results[name+".tar.gz"], err = b.archive(name, files)
	return err
}

// compile builds the binaries and returns their directory.
func (b *builder) compile(platform string) (dir string, err error) {
	dir = filepath.Join(b.work, platform) + "/"
	link := fmt.Sprintf("-s -w -X %s/internal/base/release.linkedVersion=%s -X %[1]s/internal/base/diag.revision=%[3]s", modulePath, b.version, b.revision)
	_, err = b.goCommand(platform, "build", "-trimpath", "-ldflags", link, "-o", dir)
	return dir, err
}

// goCommand runs the go command on the programs, overriding any user settings that would affect the
// output.
func (b *builder) goCommand(platform string, args ...string) (string, error) {
	system, arch, _ := strings.Cut(platform, "/")
	env := append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0", "GOFLAGS=-buildvcs=false", "GOWORK=off",
		"GOAMD64=v1", "GOARM64=v8.0", "GOEXPERIMENT=", "GOFIPS140=off")
	return output(b.source, env, "go", slices.Concat(args, programs)...)
}

// documents returns the files that all platforms share. They keep their source paths, so that links
// between them work.
func (b *builder) documents() (tree, error) {
	files, source := tree{}, os.DirFS(b.source)
	for _, pattern := range []string{"LICENSE", "*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md",
		"docs/*.png", "docs/reference/*.svg", "docs/reference/*.toml",
		"deploy/systemd/*.service", "deploy/package/*.toml", "deploy/prometheus/alerts.yml", "deploy/grafana/scribe.json"} {
		names, err := fs.Glob(source, pattern)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			if files[docDir+name], err = fs.ReadFile(source, name); err != nil {
				return nil, err
			}
		}
	}
	return files, b.addHelp(files)
}

// output runs a program and returns its output.
func output(dir string, env []string, program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, env, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}
