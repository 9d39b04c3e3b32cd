package ledger

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// maxFetches limits concurrent segment downloads. Each holds a buffer of flushBufferBytes and one
// open table.
const maxFetches = 16

// FetchProgress reports the progress of FetchAll.
type FetchProgress struct {
	Segments, SegmentsDone int
	Bytes, BytesDone       uint64 // object bytes; BytesDone includes bytes from earlier attempts
}

// A coldTable is an evicted segment and a reference to its table.
type coldTable struct {
	manifest.Segment
	table *table
}

func (m *mover) coldTables() (out []coldTable, err error) {
	v, err := m.l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	for i, t := range v.tables {
		if t.isCold() {
			g := v.state.Segments[i]
			g.Object = t.object
			t.refs.Add(1)
			out = append(out, coldTable{g, t})
		}
	}
	return out, nil
}

// fetchAll holds the state of one FetchAll call. mover.mu is held throughout that call.
type fetchAll struct {
	l          *Ledger
	onProgress func(FetchProgress)

	mu       sync.Mutex
	progress FetchProgress // guarded by mu, which is held during onProgress
}

func (f *fetchAll) addTotals(cold []coldTable) {
	f.updateProgress(func(p *FetchProgress) {
		p.Segments += len(cold)
		for _, c := range cold {
			p.Bytes += c.Object.Bytes
		}
	})
}

func (f *fetchAll) updateProgress(edit func(*FetchProgress)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	edit(&f.progress)
	if f.onProgress != nil {
		f.onProgress(f.progress)
	}
}

// fetchSegment downloads one segment's file.
func (f *fetchAll) fetchSegment(ctx context.Context, c coldTable) error {
	defer c.table.release()
	if err := ctx.Err(); err != nil {
		return err
	}
	id := infoOf(c.Segment).ID
	f.l.files.pin(id)
	defer f.l.files.unpin(id)
	onBytes := func(n int) { f.updateProgress(func(p *FetchProgress) { p.BytesDone += uint64(n) }) }
	whole, name, err := f.l.segments.fetchWhole(ctx, c.Segment, c.table.wholeTail(), onBytes)
	if err == nil {
		err = f.l.mover.switchTable(c.table, whole, name)
		whole.release()
	}
	// a segment compacted meanwhile is fetched in the next round
	if err != nil && !errors.Is(err, ErrNoSegment) {
		return fmt.Errorf("fetch segment %s: %w", id, err)
	}
	f.updateProgress(func(p *FetchProgress) { p.SegmentsDone++ })
	return nil
}

func (m *mover) fetchAll(ctx context.Context, parallel int, progress func(FetchProgress)) error {
	if m.l.opts.Cold == nil {
		return ErrNoCold
	}
	if parallel <= 0 {
		parallel = 4
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	f := fetchAll{l: m.l, onProgress: progress}
	for { // repeat, because a compaction may have produced another cold segment
		cold, err := m.coldTables()
		if err != nil || len(cold) == 0 {
			return err
		}
		f.addTotals(cold)
		group, within := errgroup.WithContext(ctx)
		group.SetLimit(min(parallel, maxFetches))
		for _, c := range cold { // continue after an error, so that every table is released
			group.Go(func() error { return f.fetchSegment(within, c) })
		}
		if err := group.Wait(); err != nil {
			return err
		}
	}
}
