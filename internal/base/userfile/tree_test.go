package userfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestTreeKeepsWhatAppearsMeanwhile(t *testing.T) {
	parent := t.TempDir()
	dir := filepath.Join(parent, "tree")
	err := CreateTree(dir, func(draft string) error {
		return errors.Join(os.WriteFile(filepath.Join(draft, "new"), nil, Private), os.Mkdir(dir, privateFolder))
	})
	if !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v", err)
	}

	entries, _ := fs.Glob(os.DirFS(parent), "*")
	inside, _ := fs.Glob(os.DirFS(parent), "*/*")
	if !slices.Equal(entries, []string{"tree"}) || inside != nil {
		t.Errorf("the failure has left %q and %q", entries, inside)
	}
}
