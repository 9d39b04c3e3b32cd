package client

import (
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
)

// TestIndexListsEveryMethod checks the package comment's index by task.
func TestIndexListsEveryMethod(t *testing.T) {
	_, index, _ := strings.Cut(readPackageDoc(t).Doc, "\n# Index by task\n")
	index, _, _ = strings.Cut(index, "\n# ")

	methods := reflect.TypeFor[*Client]()
	for i := range methods.NumMethod() {
		link := "[Client." + methods.Method(i).Name + "]"
		if !strings.Contains(index, link) {
			t.Errorf(`doc.go lacks %s; add it under "Index by task"`, link)
		}
	}
}

// TestPackageCommentLinksResolve checks that each link names a symbol or an existing page.
func TestPackageCommentLinksResolve(t *testing.T) {
	pkg := readPackageDoc(t)
	parsed := pkg.Parser().Parse(pkg.Doc)

	// The text form drops the brackets of a link to a symbol, and keeps those of a link to a page.
	text := new(comment.Printer).Text(parsed)
	for _, match := range regexp.MustCompile(`\[([A-Za-z*][^]]*)\]`).FindAllSubmatch(text, -1) {
		name := strings.Join(strings.Fields(string(match[1])), " ")
		if !hasLinkDefinition(parsed, name) {
			t.Errorf("doc.go links to [%s], which does not exist", name)
		}
	}

	for _, link := range parsed.Links {
		page := strings.TrimPrefix(link.URL, "https://github.com/scribe-ledger/scribe/blob/main/")
		if _, err := os.Stat(filepath.Join("..", page)); err != nil {
			t.Errorf("doc.go links to %s: %v", link.URL, err)
		}
	}
}

func hasLinkDefinition(parsed *comment.Doc, name string) bool {
	for _, link := range parsed.Links {
		if link.Text == name {
			return true
		}
	}
	return false
}

func readPackageDoc(t *testing.T) *doc.Package {
	t.Helper()
	names, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}

	positions := token.NewFileSet()
	var files []*ast.File
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, name, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}

	pkg, err := doc.NewFromFiles(positions, files, "github.com/scribe-ledger/scribe/client")
	if err != nil {
		t.Fatal(err)
	}
	return pkg
}
