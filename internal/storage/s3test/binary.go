package s3test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// Root returns the root directory of this module, which is the working directory or an ancestor.
func Root() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "internal/tools", "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", errors.New("s3test: the working directory is not in a checkout of this module")
		}
		dir = filepath.Dir(dir)
	}
}

// buildVersityGW returns the path of versitygw in the module's .bin directory, building it if it is
// older than the go.mod that pins it. If several test processes call it concurrently, one builds
// and the others wait.
func buildVersityGW() (string, error) {
	root, err := Root()
	if err != nil {
		return "", err
	}
	bin := filepath.Join(root, ".bin")
	path, pin := filepath.Join(bin, VersityGW), filepath.Join(root, "internal/tools/go.mod")
	if isUpToDate(path, pin) {
		return path, nil
	}
	if err := os.MkdirAll(bin, 0o755); err != nil {
		return "", err
	}
	lock, err := waitLock(filepath.Join(bin, ".versitygw.lock"))
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if isUpToDate(path, pin) { // the previous lock holder built it
		return path, nil
	}
	return path, buildBinary(filepath.Dir(pin), "github.com/versity/versitygw/cmd/versitygw", path)
}

// isUpToDate reports whether the binary exists and is not older than the go.mod that pins it.
func isUpToDate(path, pin string) bool {
	bin, err := os.Stat(path)
	if err != nil {
		return false
	}
	pinned, err := os.Stat(pin)
	return err == nil && !bin.ModTime().Before(pinned.ModTime())
}

// buildBinary builds to a temporary name and renames the result, so that no test runs a partial
// binary.
func buildBinary(module, pkg, path string) error {
	temp := fmt.Sprintf("%s.%d", path, os.Getpid())
	defer os.Remove(temp)
	cmd := exec.Command("go", "build", "-o", temp, pkg)
	cmd.Dir = module
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("s3test: build %s: %w\n%s", pkg, err, out)
	}
	now := time.Now() // output from the build cache may have an old timestamp
	if err := os.Chtimes(temp, now, now); err != nil {
		return err
	}
	return os.Rename(temp, path)
}

// waitLock acquires the build lock, waiting for any other process that holds it.
func waitLock(name string) (closer interface{ Close() error }, err error) {
	for end := time.Now().Add(20 * time.Minute); ; time.Sleep(200 * time.Millisecond) {
		lock, err := vfs.NewOS().Lock(name)
		if err == nil || (!errors.Is(err, vfs.ErrLocked) && !errors.Is(err, fs.ErrExist)) {
			return lock, err
		}
		if time.Now().After(end) {
			return nil, err
		}
	}
}
