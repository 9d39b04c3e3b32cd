package diskspace

import (
	"cmp"
	"errors"
	"io/fs"
	"log/slog"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// slackBytes is the space beyond its size that an allocation may need for the file system's
	// metadata.
	slackBytes = 1 << 20
	// maxDepth is the number of directory levels whose files are counted. It ends a loop of
	// symbolic links.
	maxDepth = 3
)

// Options configures a Meter.
type Options struct {
	Dir string // the data directory; required
	// Skip names the subdirectories of Dir whose files are not counted, because they can be very
	// many or on another file system.
	Skip []string
	// Reclaim deletes cached files that no longer fit. Refresh calls it while there is a limit. It
	// may be nil.
	Reclaim func()
	Now     func() time.Time // default time.Now
	Logger  *slog.Logger     // optional
}

// A Meter is a vfs.FS whose Space respects the allocations that have failed in a directory. It is
// safe for concurrent use.
type Meter struct {
	vfs.FS
	opts Options

	refreshing sync.Mutex // held by Refresh
	probing    sync.Mutex // held while a probe occupies space
	// probeEdges counts the starts and ends of probes, so it is odd during a probe.
	probeEdges atomic.Uint64

	isLimited atomic.Bool // written under mu

	mu sync.Mutex // guards the fields below, which are valid only while there is a limit
	// used is the size of the files. The Meter's own calls adjust it between two counts.
	used  int64
	limit int64 // at least used
	// failedBytes is the size of the allocation that set the limit. The true limit can be higher by
	// that much.
	failedBytes int64
	nextCount   time.Time
	probedAt    time.Time // zero before the first probe
	probePause  time.Duration
}

// NewMeter returns a Meter for opts.Dir. If fsys already is one, it returns fsys, so that a process
// can share a Meter between the users of the directory.
func NewMeter(fsys vfs.FS, opts Options) *Meter {
	opts.Dir = cleanPath(opts.Dir)
	if m, ok := fsys.(*Meter); ok && m.opts.Dir == opts.Dir {
		return m
	}
	if opts.Now == nil {
		opts.Now = time.Now
	}
	opts.Logger = cmp.Or(opts.Logger, slog.New(slog.DiscardHandler))
	return &Meter{FS: fsys, opts: opts}
}

func cleanPath(name string) string { return path.Clean(filepath.ToSlash(name)) }

// IsLimited reports whether failed allocations currently outrank the reported figure.
func (m *Meter) IsLimited() bool { return m.isLimited.Load() }

// Space implements vfs.FS. Within the data directory, it returns at most what the limit allows.
func (m *Meter) Space(dir string) (vfs.Space, error) {
	reported, err := reportedSpace(m.FS, dir)
	if !m.IsLimited() || !m.covers(dir) {
		return reported, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	allowed := vfs.Space{Free: uint64(m.limit - m.used), Total: uint64(max(m.limit, 1))}
	if err != nil {
		return allowed, nil
	}
	return vfs.Space{Free: min(allowed.Free, reported.Free), Total: min(allowed.Total, reported.Total)}, nil
}

// reportedSpace returns the file system's own figure, or an error if it has none.
func reportedSpace(fsys vfs.FS, dir string) (vfs.Space, error) {
	space, err := fsys.Space(dir)
	if err == nil && space.Total == 0 {
		return vfs.Space{}, &fs.PathError{Op: "statfs", Path: dir, Err: vfs.ErrUnknownSpace}
	}
	return space, err
}

// covers reports whether name is the data directory, or is in a part of it that is counted.
func (m *Meter) covers(name string) bool {
	rest, err := filepath.Rel(m.opts.Dir, name)
	if err != nil {
		return false
	}
	first, _, _ := strings.Cut(filepath.ToSlash(rest), "/")
	return first != ".." && !slices.Contains(m.opts.Skip, first)
}

// recordFailure sets or lowers the limit after an allocation of about size bytes has failed with
// cause. It must run before the caller deletes its partial file.
func (m *Meter) recordFailure(size int64, cause error) {
	space, err := m.Space(m.opts.Dir)
	if err == nil && space.Free < uint64(size) {
		return // The figure has predicted the failure.
	}
	reported, err := reportedSpace(m.FS, m.opts.Dir)
	if err == nil && reported.Free < uint64(size)+slackBytes {
		return // The disk itself is full, and its figure will show when that ends.
	}
	var used int64
	wasLimited := m.IsLimited()
	if !wasLimited {
		if used, err = m.countBytes(m.opts.Dir, 1); err != nil {
			return // The caller retries the allocation, and so the count.
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !wasLimited && !m.IsLimited() {
		m.used, m.probedAt, m.probePause = used, time.Time{}, minProbePause
		m.isLimited.Store(true)
		m.opts.Logger.Warn("an allocation failed although the file system reports free space, as under a quota; "+
			"the size of the data directory now counts as the size of the disk", "dir", m.opts.Dir, "used_bytes", used,
			"reported_free_bytes", reported.Free, "error", cause)
	}
	m.limit, m.failedBytes = m.used, size
}

// addUsed records that the files have grown by delta bytes, which may be negative.
func (m *Meter) addUsed(delta int64) {
	if delta == 0 || !m.IsLimited() {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.used = max(0, m.used+delta)
	m.limit = max(m.limit, m.used)
}

// countBytes returns the size of the files in dir, which is at the given depth, and below it.
func (m *Meter) countBytes(dir string, depth int) (int64, error) {
	names, err := m.FS.List(dir)
	if err != nil {
		return 0, err
	}
	var total int64
	for _, name := range names {
		if depth == 1 && slices.Contains(m.opts.Skip, name) {
			continue
		}
		info, err := m.FS.Stat(path.Join(dir, name))
		if err != nil {
			continue // The file was deleted meanwhile.
		}
		total += info.Size
		if !info.IsDir || depth == maxDepth {
			continue
		}
		below, err := m.countBytes(path.Join(dir, name), depth+1)
		isForeignOrGone := errors.Is(err, fs.ErrPermission) || errors.Is(err, fs.ErrNotExist)
		if err != nil && !isForeignOrGone {
			return 0, err
		}
		total += below
	}
	return total, nil
}
