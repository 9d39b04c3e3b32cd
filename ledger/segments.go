package ledger

import (
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// segments opens this member's segments, from their files or from the object store. A table comes with one reference, which is
// the caller's.
type segments struct {
	opts      *Options
	dir       *directory
	files     *fileRefs
	damage    *damageReports
	cache     *sstable.BlockCache
	closing   context.Context // ends with Interrupt, at the latest when the ledger is closed
	partition *atomic.Pointer[partition]
}

// openListed opens the segments of the manifest on disk.
func (s *segments) openListed(state *manifest.State) ([]*table, error) {
	if s.opts.RemoteMeta {
		return s.openRemotes(state)
	}
	return s.openAll(state)
}

// maxOpens bounds how many segments are opened, or read for one proof, at a time. That saves time where something must be fetched
// first, as in a ledger that is restored from its archive.
const maxOpens = 8

// openAll opens the segments of a state from where they are, several at a time; with Options.Manual one after the other.
func (s *segments) openAll(state *manifest.State) ([]*table, error) {
	tables := make([]*table, len(state.Segments))
	segments := state.Segments
	if s.opts.Cold != nil {
		segments = withRecorded(state).Segments
	}
	open := func(i int) error {
		t, err := s.openPresent(segments[i], state.TreeSize-state.TreeSize%merkle.TileWidth)
		if err == nil {
			tables[i] = t
		}
		return err
	}
	err := s.each(len(tables), true, open)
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

// each does something with each of n segments: several at a time where that saves time, unless Options.Manual is set. It ends
// with the first error.
func (s *segments) each(n int, together bool, do func(i int) error) error {
	if !together || s.opts.Manual {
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

// fileOf is the file that a table stands on.
func (s *segments) fileOf(t *table) string {
	id := tlog.SegmentID(t.first, t.last)
	if t.cold() {
		return s.dir.metaFile(id)
	}
	return s.dir.segmentFile(id)
}

// whileOpen returns a context that ends with ctx, after Options.ColdTimeout, and when the ledger is closed.
func (s *segments) whileOpen(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.ColdTimeout)
	stop := context.AfterFunc(s.closing, cancel)
	return ctx, func() { stop(); cancel() }
}

func releaseAll(tables []*table) {
	for _, t := range tables {
		t.release()
	}
}
