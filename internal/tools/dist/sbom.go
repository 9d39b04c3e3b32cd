package main

import (
	"bytes"
	"crypto/sha256"
	"debug/buildinfo"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// sbom returns a CycloneDX list of the modules that the linker recorded in each binary.
func (b *builder) sbom(files tree) ([]byte, error) {
	whole := component(cdx.ComponentTypeApplication, modulePath, b.version)
	whole.Licenses = &cdx.Licenses{{License: &cdx.License{ID: "Apache-2.0"}}}
	components, needs := map[string]cdx.Component{}, map[string][]string{}
	for _, p := range programs {
		name := "bin/" + path.Base(p)
		info, err := buildinfo.Read(bytes.NewReader(files[name]))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		components[name] = cdx.Component{BOMRef: name, Type: cdx.ComponentTypeApplication, Name: path.Base(p), Version: b.version,
			Hashes: &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: fmt.Sprintf("%x", sha256.Sum256(files[name]))}}}
		needs[whole.BOMRef] = append(needs[whole.BOMRef], name)
		for _, m := range append(info.Deps, &debug.Module{Path: "stdlib", Version: strings.TrimPrefix(info.GoVersion, "go")}) {
			c := component(cdx.ComponentTypeLibrary, m.Path, m.Version)
			if m.Sum != "" {
				c.Properties = &[]cdx.Property{{Name: "go.sum", Value: m.Sum}}
			}
			components[c.BOMRef], needs[name] = c, append(needs[name], c.BOMRef)
		}
	}
	bom := cdx.NewBOM()
	bom.Metadata = &cdx.Metadata{Timestamp: b.time.Format(time.RFC3339), Component: &whole}
	bom.Components = new(slices.SortedFunc(maps.Values(components), func(a, b cdx.Component) int { return strings.Compare(a.BOMRef, b.BOMRef) }))
	bom.Dependencies = new([]cdx.Dependency)
	for _, ref := range slices.Sorted(maps.Keys(needs)) {
		*bom.Dependencies = append(*bom.Dependencies, cdx.Dependency{Ref: ref, Dependencies: new(needs[ref])})
	}
	var out bytes.Buffer
	err := cdx.NewBOMEncoder(&out, cdx.BOMFileFormatJSON).SetPretty(true).Encode(bom)
	return out.Bytes(), err
}

func component(kind cdx.ComponentType, module, version string) cdx.Component {
	url := "pkg:golang/" + module + "@" + strings.ReplaceAll(version, "+", "%2B")
	return cdx.Component{BOMRef: url, PackageURL: url, Type: kind, Name: module, Version: version}
}

// A dependency is a package of another module that the binaries include.
type dependency struct{ module, moduleDir, dir string }

func (b *builder) dependencies(platform string) (deps []dependency, err error) {
	list, err := b.goCommand(platform, "list", "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}}\t{{.Dir}}\t{{$.Dir}}{{end}}{{end}}")
	for line := range strings.SplitSeq(list, "\n") {
		if f := strings.Split(line, "\t"); len(f) == 3 {
			deps = append(deps, dependency{f[0], f[1], f[2]})
		}
	}
	return deps, err
}

var licenceFile = regexp.MustCompile(`(?i)^(licen[cs]e|copying|notice|patents)(-\w+)?(\.txt|\.md)?$`)

// licences concatenates the project's licence with the licences and notices in and above each
// dependency's directory. A dependency without a licence is an error.
func licences(own, console []byte, deps []dependency) ([]byte, error) {
	texts := tree{"The libraries of the web console": console}
	for _, d := range deps {
		found := false
		for dir := d.dir; len(dir) >= len(d.moduleDir); dir = filepath.Dir(dir) {
			entries, err := os.ReadDir(dir)
			if err != nil {
				return nil, err
			}
			for _, e := range entries {
				if name := filepath.Join(dir, e.Name()); !e.IsDir() && licenceFile.MatchString(e.Name()) {
					found = true
					if texts[d.module+name[len(d.moduleDir):]], err = os.ReadFile(name); err != nil {
						return nil, err
					}
				}
			}
		}
		if !found {
			return nil, fmt.Errorf("module %s has no licence file", d.module)
		}
	}
	// Some Go installations lack their licence file.
	out := fmt.Appendf(nil, "The licence of Scribe Ledger, and those of what its programs contain.\n"+
		"Go's runtime and standard library have the same as golang.org/x/sys.\n\n==== Scribe Ledger\n%s", own)
	for _, name := range texts.names() {
		out = fmt.Appendf(out, "\n==== %s\n\n%s", name, texts[name])
	}
	return out, nil
}
