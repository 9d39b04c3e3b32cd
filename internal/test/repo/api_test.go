package repo

import (
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestPublicAPIIsNameable checks that the exported API of a public package reaches no internal type,
// which other modules could not name.
func TestPublicAPIIsNameable(t *testing.T) {
	w := walkAPI(loadPublicPackages(t))
	if len(w.reached) == 0 {
		t.Error("found no types")
	}
	for name, from := range w.reached {
		if isInternal(name.Pkg().Path()) && name.Exported() {
			t.Errorf("%s exposes %s, which is internal", from, name.Type())
		}
	}
}

func isInternal(importPath string) bool {
	return slices.Contains(strings.Split(importPath, "/"), "internal")
}

// An apiWalker collects the types of this module that are reachable from exported declarations.
type apiWalker struct {
	reached map[*types.TypeName]string // the value is a declaration that reaches the type
}

// walkAPI walks the exported declarations of pkgs.
func walkAPI(pkgs []*types.Package) *apiWalker {
	w := &apiWalker{reached: make(map[*types.TypeName]string)}
	for _, pkg := range pkgs {
		for _, name := range pkg.Scope().Names() {
			obj := pkg.Scope().Lookup(name)
			if !obj.Exported() {
				continue
			}
			w.walk(obj.Type(), pkg.Name()+"."+name)
		}
	}
	return w
}

func (w *apiWalker) walk(typ types.Type, from string) {
	walkExported := func(obj types.Object) {
		if obj.Exported() {
			w.walk(obj.Type(), from)
		}
	}
	switch typ := types.Unalias(typ).(type) {
	case *types.Named:
		for arg := range typ.TypeArgs().Types() {
			w.walk(arg, from)
		}
		name := typ.Obj()
		if name.Pkg() == nil || !strings.HasPrefix(name.Pkg().Path(), module) || w.reached[name] != "" {
			return
		}
		w.reached[name] = from
		w.walk(typ.Origin().Underlying(), from)
		for method := range types.NewMethodSet(types.NewPointer(typ.Origin())).Methods() {
			walkExported(method.Obj())
		}
	case *types.Struct:
		for _, field := range selectableFields(typ) {
			w.walk(field.Type(), from)
		}
	case *types.Interface:
		for method := range typ.Methods() {
			walkExported(method)
		}
	case *types.Signature:
		w.walk(typ.Params(), from)
		w.walk(typ.Results(), from)
	case *types.Tuple:
		for v := range typ.Variables() {
			w.walk(v.Type(), from)
		}
	case *types.Map:
		w.walk(typ.Key(), from)
		w.walk(typ.Elem(), from)
	case interface{ Elem() types.Type }: // array, channel, pointer or slice
		w.walk(typ.Elem(), from)
	}
}

// selectableFields returns the exported fields of a struct, including promoted ones.
func selectableFields(s *types.Struct) (fields []*types.Var) {
	seen := map[*types.Struct]bool{s: true}
	for queue := []*types.Struct{s}; len(queue) > 0; queue = queue[1:] {
		for field := range queue[0].Fields() {
			selected, _, _ := types.LookupFieldOrMethod(s, false, nil, field.Name())
			if field.Exported() && selected == field {
				fields = append(fields, field)
			}
			typ := field.Type()
			if pointer, ok := types.Unalias(typ).(*types.Pointer); ok {
				typ = pointer.Elem()
			}
			if inner, ok := typ.Underlying().(*types.Struct); ok && field.Embedded() && !seen[inner] {
				seen[inner] = true
				queue = append(queue, inner)
			}
		}
	}
	return fields
}

// publicPackages are the packages for applications. The others belong to the server, and may change.
var publicPackages = []string{"client", "embedded", "embedded/embeddedtest", "merkle", "sign", "tlog", "witness"}

// loadPublicPackages imports publicPackages from their export data.
func loadPublicPackages(t *testing.T) []*types.Package {
	t.Helper()
	var paths []string
	for _, pkg := range publicPackages {
		paths = append(paths, module+pkg)
	}
	args := append([]string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}, paths...)
	out, err := exec.Command("go", args...).Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	exportFiles := make(map[string]string)
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exportFiles[path] = file
	}
	imp := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exportFiles[path])
	})
	var pkgs []*types.Package
	for _, path := range paths {
		pkg, err := imp.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		pkgs = append(pkgs, pkg)
	}
	return pkgs
}
