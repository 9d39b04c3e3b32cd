package ledger

import (
	"errors"
	"path"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/vfs"
)

// A corruptionReporter notifies the node of corrupt files and objects. Reads, Apply, flushes and
// compactions pass all of their errors to it.
type corruptionReporter struct {
	dir          *directory
	file, object func(error) // the corruption callbacks of Options; may be nil

	mu    sync.Mutex
	files map[string]bool // files already reported, so bounded by the file count; guarded by mu
}

// report notifies the node if err indicates corruption. A corrupt file is reported only once, but a
// corrupt object is reported every time. report ignores nil and other errors.
func (r *corruptionReporter) report(err error) {
	if err == nil || r.file == nil && r.object == nil {
		return // return before allocating, because every read calls report
	}
	var corrupt *vfs.CorruptError
	if !errors.As(err, &corrupt) {
		return
	}
	if errors.As(err, new(*ColdError)) || !r.isLocal(corrupt) {
		if r.object != nil {
			r.object(err)
		}
		return
	}
	if r.file != nil && r.isNew(corrupt.File) {
		r.file(err)
	}
}

func (r *corruptionReporter) isNew(file string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.files[file] {
		return false
	}
	if r.files == nil {
		r.files = make(map[string]bool)
	}
	r.files[file] = true
	return true
}

// forget re-enables reports for a file that has been repaired.
func (r *corruptionReporter) forget(file string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.files, file)
}

// isLocal reports whether the corruption is in one of the ledger's own files. A corrupt object is a
// fault of the archive, which a snapshot from another member would not fix.
func (r *corruptionReporter) isLocal(corrupt *vfs.CorruptError) bool {
	return strings.HasPrefix(corrupt.File, path.Clean(r.dir.path)+"/") || corrupt.File == r.dir.segmentDir() ||
		path.Dir(corrupt.File) == r.dir.segmentDir()
}
