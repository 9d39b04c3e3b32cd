package ledger

import (
	"context"
	"sync/atomic"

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
	workers    workerPool // shared by all concurrent reads from the object store
}

// openListed opens the segments of the manifest on disk.
func (s *segments) openListed(state *manifest.State) ([]*table, error) {
	if s.opts.RemoteMeta {
		return s.openRemotes(state)
	}
	return s.openAll(state)
}

// maxOpens limits the segments that are opened concurrently. Concurrency helps when metadata tails
// must be downloaded, as in a ledger restored from an archive.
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
	err := s.runTasks(len(tables), maxOpens, s.workers, open)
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
