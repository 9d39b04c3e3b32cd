package repo

import (
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"strings"
	"testing"

	"golang.org/x/mod/zip"
)

// TestModuleCanBePacked checks that the module is a valid module zip. `go install` and `go get`
// reject the whole module if one file name is forbidden on some system, or if two names differ only
// in case.
func TestModuleCanBePacked(t *testing.T) {
	t.Chdir(root)
	list, err := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	var files []zip.File
	for name := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		if _, err := os.Lstat(name); err == nil { // Skip files whose deletion is not committed yet.
			files = append(files, checkoutFile(name))
		}
		for name != "." {
			name = path.Dir(name)
			_, _ = os.Stat(name) // Invalidate the cached test result when a file is added.
		}
	}
	checked, err := zip.CheckFiles(files)
	if err != nil {
		t.Errorf("invalid module zip:\n%v", err)
	}
	if len(checked.Valid) == 0 {
		t.Error("the archive would be empty")
	}
}

// A checkoutFile is the path of a file in the checkout. It implements zip.File.
type checkoutFile string

func (f checkoutFile) Path() string                 { return string(f) }
func (f checkoutFile) Lstat() (fs.FileInfo, error)  { return os.Lstat(string(f)) }
func (f checkoutFile) Open() (io.ReadCloser, error) { return os.Open(string(f)) }
