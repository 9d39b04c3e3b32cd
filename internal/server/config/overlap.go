package config

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/watchdog"
)

const (
	// linkTimeout limits the wait for a folder's symbolic links. A hung mount must not keep a node
	// from starting.
	linkTimeout = 2 * time.Second
	// maxLinks ends a cycle of symbolic links.
	maxLinks = 40
)

// Overlaps reports whether one of the two stores contains the other. It compares folders by their
// paths, and by where this machine's symbolic links lead.
func (t Tier) Overlaps(other Tier) bool {
	switch {
	case t.Backend != other.Backend:
		return false
	case t.Backend != "dir":
		return t.S3.Endpoint == other.S3.Endpoint && isNested(t.Place(), other.Place())
	}

	first, second := absolutePath(t.Dir), absolutePath(other.Dir)
	return isNested(first, second) || isNested(resolveFolder(first), resolveFolder(second))
}

// isNested reports whether two paths or URLs are equal, or one is below the other.
func isNested(a, b string) bool {
	a = strings.TrimSuffix(filepath.ToSlash(a), "/") + "/"
	b = strings.TrimSuffix(filepath.ToSlash(b), "/") + "/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// absolutePath is like filepath.Abs, but keeps dir relative if the working directory is unknown.
func absolutePath(dir string) string {
	abs, err := filepath.Abs(dir)
	if err != nil {
		return filepath.Clean(dir)
	}
	return abs
}

// resolveFolder follows the symbolic links in dir. It returns dir if the file system does not respond.
func resolveFolder(dir string) string {
	ctx, cancel := context.WithTimeout(context.Background(), linkTimeout)
	defer cancel()

	resolve := func() (string, error) { return followLinks(dir, maxLinks), nil }
	resolved, err := watchdog.Run(ctx, new(watchdog.Watchdog), 0, resolve, nil)
	if err != nil {
		return dir
	}
	return resolved
}

// followLinks is like filepath.EvalSymlinks for a folder that may not exist yet. It follows at most
// limit links whose targets are missing, because a node creates its stores.
func followLinks(dir string, limit int) string {
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		return resolved
	}

	parent := filepath.Dir(dir)
	if parent == dir {
		return dir
	}
	parent = followLinks(parent, limit)
	dir = filepath.Join(parent, filepath.Base(dir))

	target, err := os.Readlink(dir)
	if err != nil || limit == 0 {
		return dir
	}
	if !filepath.IsAbs(target) {
		target = filepath.Join(parent, target)
	}
	return followLinks(filepath.Clean(target), limit-1)
}
