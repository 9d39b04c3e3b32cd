package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const description = `distributed, append-only, verifiable key-value store
The server scribe-node with its systemd service, and the client scribe.`

func modeOf(name string) fs.FileMode {
	if strings.HasPrefix(name, "bin/") {
		return 0o755
	}
	return 0o644
}

// archive returns a .tar.gz with one top-level directory. It has no directory entries, so that
// unpacking it into /usr/local changes no directory's mode.
func (b *builder) archive(folder string, t tree) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, name := range t.names() {
		h := tar.Header{Name: folder + "/" + name, Mode: int64(modeOf(name)), Size: int64(len(t[name])), ModTime: b.time}
		if err := w.WriteHeader(&h); err != nil {
			return nil, err
		}
		if _, err := w.Write(t[name]); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return compress(out.Bytes()), err
}

func compress(data []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(data) // Writing to a buffer cannot fail.
	_ = w.Close()
	return out.Bytes()
}

// packages adds the .deb and the .rpm of one architecture to results.
func (b *builder) packages(arch string, t, results tree) error {
	stage := filepath.Join(b.work, "stage", arch)
	for name, data := range t {
		if err := os.MkdirAll(filepath.Join(stage, path.Dir(name)), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(stage, name), data, 0o600); err != nil {
			return err
		}
	}
	forDeb := b.info(arch, b.contents(stage, t, "vendor-completions"))
	forDeb.Deb.Predepends = []string{"passwd"}
	forRPM := b.info(arch, b.contents(stage, t, "site-functions"))
	forRPM.Depends = []string{"/bin/sh", "/usr/sbin/useradd", "coreutils"}
	forRPM.RPM.BuildHost = "localhost"
	for info, packager := range map[*nfpm.Info]nfpm.Packager{forDeb: deb.Default, forRPM: rpm.DefaultRPM} {
		var out bytes.Buffer
		if err := packager.Package(info, &out); err != nil {
			return err
		}
		results[packager.ConventionalFileName(info)] = out.Bytes()
	}
	return nil
}

func (b *builder) info(arch string, contents files.Contents) *nfpm.Info {
	script := func(name string) string { return filepath.Join(b.source, "deploy/package", name+".sh") }
	return nfpm.WithDefaults(&nfpm.Info{
		Name: "scribe", Arch: arch, Version: b.packaged, VersionSchema: "none", Release: "1", Section: "database", Priority: "optional",
		Maintainer: b.maintainer, Description: description, License: "Apache-2.0", MTime: b.time, DisableGlobbing: true,
		Overridables: nfpm.Overridables{
			Contents:   contents,
			Recommends: []string{"ca-certificates"},
			Scripts: nfpm.Scripts{PreInstall: script("preinstall"), PostInstall: script("postinstall"),
				PreRemove: script("preremove"), PostRemove: script("postremove")},
		},
	})
}

// contents assigns install paths to the staged files. Distributions differ in where zsh looks for
// completions.
func (b *builder) contents(stage string, t tree, zshFolder string) (list files.Contents) {
	add := func(kind, from, to, group string, mode fs.FileMode) {
		list = append(list, &files.Content{Type: kind, Source: filepath.Join(stage, from), Destination: to,
			FileInfo: &files.ContentFileInfo{Owner: "root", Group: group, Mode: mode, MTime: b.time}})
	}
	add(files.TypeDir, "", "/etc/scribe", "root", 0o755)
	add(files.TypeConfigNoReplace, docDir+"deploy/package/scribe.toml", "/etc/scribe/scribe.toml", "scribe", 0o640)
	add(files.TypeFile, docDir+"deploy/systemd/scribe.service", "/usr/lib/systemd/system/scribe.service", "root", 0o644)
	ownDirs := tree{} // rpm removes only the directories that a package lists.
	for _, name := range t.names() {
		add(files.TypeFile, name, "/usr/"+strings.Replace(name, "site-functions", zshFolder, 1), "root", modeOf(name))
		for dir := path.Dir(name); strings.HasPrefix(dir+"/", docDir); dir = path.Dir(dir) {
			ownDirs[dir] = nil
		}
	}
	for _, dir := range ownDirs.names() {
		add(files.TypeDir, "", "/usr/"+dir, "root", 0o755)
	}
	return list
}
