package repo

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestPortable type-checks the command-line client and package embedded for Windows and macOS. That
// is much quicker than `make portable`, which compiles all their dependencies too.
func TestPortable(t *testing.T) {
	t.Chdir(root)
	for _, system := range []string{"windows", "darwin"} {
		t.Run(system, func(t *testing.T) {
			list := exec.Command("go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap", "./cmd/scribe", "./embedded")
			list.Env, list.Stderr = append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0"), t.Output()
			out, err := list.Output()
			if err != nil {
				t.Fatalf("go list: %v", err)
			}
			checked := map[string]*types.Package{"unsafe": types.Unsafe}
			for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); { // dependencies come first
				p := &listedPackage{checked: checked}
				if err := packages.Decode(p); err != nil {
					t.Fatal(err)
				}
				if checked[p.ImportPath] == nil {
					checked[p.ImportPath] = p.typeCheck(t)
				}
			}
			if checked[module+"cmd/scribe"] == nil {
				t.Error("cmd/scribe was not checked")
			}
		})
	}
}

// A listedPackage is an element of the output of go list, and the importer of its dependencies.
type listedPackage struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	checked         map[string]*types.Package
}

func (p *listedPackage) Import(path string) (*types.Package, error) {
	if vendored, ok := p.ImportMap[path]; ok {
		path = vendored
	}
	return p.checked[path], nil
}

// typeCheck checks the package, but only the declarations if it belongs to another module.
func (p *listedPackage) typeCheck(t *testing.T) *types.Package {
	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	config := types.Config{Importer: p, IgnoreFuncBodies: !strings.HasPrefix(p.ImportPath, module)}
	pkg, err := config.Check(p.ImportPath, positions, files, nil)
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}
