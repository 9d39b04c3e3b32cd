package ledger

import (
	"context"
	"runtime"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// segments opens segments from local files or from the object store. The caller owns the single
// reference of each returned table.
type segments struct {
	opts       *Options
	dir        *directory
	files      *fileRefs
	corruption *corruptionReporter
	cache      *sstable.BlockCache
	copies     *seqCopies
	closing    context.Context // canceled by Interrupt or Close
	partition  *atomic.Pointer[partition]
	views      *views
	rebuilder  derivedRebuilder
	filters    *keyFilters
}

// openListed opens the segments of the manifest on disk.
func (s *segments) openListed(state *manifest.State) ([]*table, error) {
	if s.opts.RemoteMeta {
		return s.openRemotes(state)
	}
	return s.openAll(state)
}

// maxOpens limits the segments that are opened, or read for one proof, concurrently. Concurrency
// helps when data must be downloaded, as in a ledger restored from an archive.
const maxOpens = 8

// openAll opens the segments of state concurrently, or sequentially with Options.Manual.
func (s *segments) openAll(state *manifest.State) ([]*table, error) {
	tables := make([]*table, len(state.Segments))
	segments := state.Segments
	if s.opts.Cold != nil {
		segments = withRecordedObjects(state).Segments
	}
	open := func(i int) error {
		t, err := s.openAvailable(segments[i], state.TreeSize-state.TreeSize%merkle.TileWidth)
		if err == nil {
			tables[i] = t
		}
		return err
	}
	err := s.forEach(len(tables), true, open)
	if err != nil {
		for _, t := range tables {
			if t != nil {
				t.release()
			}
		}
		return nil, err
	}
	return tables, nil
}

// forEach calls do for 0 through n-1 and stops at the first error. The calls are concurrent if
// concurrent is set and Options.Manual is not.
func (s *segments) forEach(n int, concurrent bool, do func(i int) error) error {
	if !concurrent || s.opts.Manual {
		for i := range n {
			if err := do(i); err != nil {
				return err
			}
		}
		return nil
	}
	group, ctx := errgroup.WithContext(s.closing)
	group.SetLimit(maxOpens)
	for i := range n {
		group.Go(func() error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return do(i)
		})
	}
	return group.Wait()
}

// minShare is the least number of local reads that is worth a goroutine.
const minShare = 8

// forShares divides n random reads into shares, and calls do for each concurrently. Local reads get
// one share per processor. Cold reads mostly wait, so each cold read gets its own share.
func (s *segments) forShares(n int, isCold bool, do func(from, to int) error) error {
	shares := n
	if !isCold {
		shares = max(1, min(n/minShare, runtime.GOMAXPROCS(0)))
	}
	return s.forEach(shares, shares > 1, func(i int) error { return do(i*n/shares, (i+1)*n/shares) })
}

// fileOf returns the path of the local file that backs t.
func (s *segments) fileOf(t *table) string {
	id := tlog.SegmentID(t.first, t.last)
	if t.isCold() {
		return s.dir.metaFile(id)
	}
	return s.dir.segmentFile(id)
}

// coldContext returns a child of ctx that also ends after Options.ColdTimeout or when the ledger
// closes.
func (s *segments) coldContext(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.ColdTimeout)
	stop := context.AfterFunc(s.closing, cancel)
	return ctx, func() { stop(); cancel() }
}

func releaseAll(tables []*table) {
	for _, t := range tables {
		t.release()
	}
}
