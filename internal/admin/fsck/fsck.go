package fsck

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// Options configures Check.
type Options struct {
	FS  vfs.FS
	Dir string // the data directory

	// Progress, if set, receives the number of bytes checked and the total.
	Progress func(done, total int64)
	// WindowEntries is the number of leaf hashes held in memory, at 40 bytes each. The default is 2
	// Mi.
	WindowEntries uint64
	// CacheBytes is the size of the block cache. The default is 32 MiB.
	CacheBytes int64
}

// ErrNoDirectory indicates that a directory contains no ledger files.
var ErrNoDirectory = errors.New("fsck: not a data directory: it has no IDENTITY, MANIFEST or log")

const (
	manifestName  = identity.ManifestName
	identityName  = identity.FileName
	lockName      = identity.LockName
	installName   = "INSTALL"
	rebuildName   = identity.RebuildName
	keysName      = identity.KeysName
	committedName = "COMMIT"
	storeName     = "STORE"
	logDir        = identity.LogDir
	segmentDir    = identity.SegmentDir
	incomingDir   = "incoming"
	damagedDir    = "damaged"
	filterDir     = "filters"      // the node verifies and rebuilds its files
	extractDir    = "extracts"     // unused; releases up to 0.9.0 wrote it
	coldDir       = "cold"         // the default object store of a single node
	cacheDir      = "cache"        // cached ranges of objects
	keyStoreDir   = "subject-keys" // the default key store of a single node
	segmentSuffix = ".seg"
	metaSuffix    = ".meta"
	maxNoteBytes  = 64 << 10
)

// checker is the state of one check.
type checker struct {
	ctx    context.Context
	opts   Options
	report *Report
	cache  *sstable.BlockCache

	identity      identity.Record // zero if it cannot be read
	hasID         bool
	pending       ledger.Installation // snapshot installation to finish; Manifest is 0 if there is none
	installMarked bool                // an installation marker exists, whether finished or not
	rebuild       bool                // the state is marked for a rebuild
	uninitialized bool                // the directory's first start was interrupted
	state         *manifest.State     // nil if unreadable; empty if there is no manifest
	log           *wal.Inspection     // nil when there is none
	commands      commands
	tree          *treeCheck
	window        window
	records       recordCheck
	keyUses       *keyUses // nil unless a backup with subjects is checked
	advice        advice
	places        places
	// names the section at an offset of the current segment; nil between segments
	part  func(offset int64) string
	guard sync.Locker // guards the report and progress; nil if there is only one goroutine
	// revise returns the finding to report in place of another, if any. It may be nil.
	revise func(Finding) (_ Finding, isKept bool)

	done, total int64
}

// advice holds the remedies that differ between a directory and a bucket.
type advice struct{ segment, manifest, all string }

// places holds the names under which findings about several files are reported.
type places struct{ manifest, segments, log string }

// Check reads and checks a data directory. It returns an error only if the check could not start or
// ctx is done; all other problems are in the report.
func Check(ctx context.Context, opts Options) (*Report, error) {
	c := newChecker(ctx, opts)
	names, err := c.opts.FS.List(c.opts.Dir)
	if err != nil {
		return nil, fmt.Errorf("fsck: %w", err)
	}
	if !holdsLedger(names) {
		return nil, fmt.Errorf("%w: %s", ErrNoDirectory, c.opts.Dir)
	}
	if err := c.run(); err != nil {
		return nil, err
	}
	return c.report, nil
}

func newChecker(ctx context.Context, opts Options) *checker {
	if opts.WindowEntries == 0 {
		opts.WindowEntries = 2 << 20
	}
	if opts.CacheBytes == 0 {
		opts.CacheBytes = 32 << 20
	}
	opts.Dir = strings.TrimRight(opts.Dir, "/")
	if opts.Dir == "" {
		opts.Dir = "/"
	}
	c := &checker{ctx: ctx, opts: opts, cache: sstable.NewBlockCache(opts.CacheBytes),
		report: &Report{Dir: opts.Dir, Findings: []Finding{}},
		advice: advice{segment: remedySegment, manifest: remedyManifest, all: remedyDirectory}}
	c.places = places{manifest: c.path(manifestName), segments: c.path(segmentDir), log: c.path(logDir)}
	return c
}

func (c *checker) run() error {
	for _, step := range []func() error{c.checkDirectory, c.readState, c.measureTotal, c.checkLog, c.checkSegments,
		c.checkFiles, c.compareLog} {
		if err := step(); err != nil {
			return err
		}
		if c.uninitialized {
			break
		}
	}
	c.report.Checked.Bytes = c.done
	c.report.Clean = c.report.Damaged == 0 && c.report.Unread == 0
	return nil
}

func holdsLedger(names []string) bool {
	for _, name := range names {
		switch name {
		case manifestName, identityName, logDir, segmentDir:
			return true
		}
	}
	return false
}

// measureTotal computes the number of bytes to read.
func (c *checker) measureTotal() error {
	for _, s := range c.listedSegments() {
		if info, err := c.opts.FS.Stat(c.segmentFile(s)); err == nil {
			c.total += info.Size
		}
	}
	names, err := c.opts.FS.List(c.path(logDir))
	if err != nil {
		return nil // checkLog reports it
	}
	for _, name := range names {
		if info, err := c.opts.FS.Stat(c.path(logDir, name)); err == nil && strings.HasSuffix(name, ".log") &&
			!strings.HasPrefix(name, "spare") {
			c.total += info.Size
		}
	}
	return nil
}

// advanceProgress adds bytes to the progress.
func (c *checker) advanceProgress(bytes int64) {
	defer c.lockReport()()
	c.done += bytes
	if c.opts.Progress != nil {
		c.opts.Progress(min(c.done, c.total), c.total)
	}
}

func (c *checker) fileExists(file string) bool {
	_, err := c.opts.FS.Stat(file)
	return !errors.Is(err, fs.ErrNotExist)
}
