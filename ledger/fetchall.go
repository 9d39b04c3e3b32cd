package ledger

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// maxFetches bounds how many segments come at a time: each holds a buffer of flushBufferBytes, and one table open.
const maxFetches = 16

// FetchProgress is how far a FetchAll is.
type FetchProgress struct {
	Segments, SegmentsDone int
	Bytes, BytesDone       uint64 // of their objects; bytes from an earlier try count as done
}

// coldTable is a segment that is in the store only, and the table over it; it has a reference.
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
		if t.cold() {
			g := v.state.Segments[i]
			g.Object = t.object
			t.refs.Add(1)
			out = append(out, coldTable{g, t})
		}
	}
	return out, nil
}

// fetchAll is one call of FetchAll. mover.mu is held.
type fetchAll struct {
	l    *Ledger
	tell func(FetchProgress)

	mu  sync.Mutex
	now FetchProgress // guarded by mu, which is held during tell
}

func (f *fetchAll) begin(cold []coldTable) {
	f.add(func(p *FetchProgress) {
		p.Segments += len(cold)
		for _, c := range cold {
			p.Bytes += c.Object.Bytes
		}
	})
}

func (f *fetchAll) add(edit func(*FetchProgress)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	edit(&f.now)
	if f.tell != nil {
		f.tell(f.now)
	}
}

// fetch brings one segment's file.
func (f *fetchAll) fetch(ctx context.Context, c coldTable) error {
	defer c.table.release()
	if err := ctx.Err(); err != nil {
		return err
	}
	id := infoOf(c.Segment).ID
	f.l.files.Pin(id)
	defer f.l.files.Unpin(id)
	come := func(n int) { f.add(func(p *FetchProgress) { p.BytesDone += uint64(n) }) }
	whole, name, err := f.l.segments.fetchWhole(ctx, c.Segment, c.table.file, come)
	if err == nil {
		err = f.l.mover.switchTable(c.table, whole, name)
		whole.release()
	}
	if err != nil && !errors.Is(err, ErrNoSegment) { // else it was merged meanwhile, and the merge is fetched in the next round
		return fmt.Errorf("fetch segment %s: %w", id, err)
	}
	f.add(func(p *FetchProgress) { p.SegmentsDone++ })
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
	f := fetchAll{l: m.l, tell: progress}
	for { // until none is left: a merge may have made another cold segment meanwhile
		cold, err := m.coldTables()
		if err != nil || len(cold) == 0 {
			return err
		}
		f.begin(cold)
		group, within := errgroup.WithContext(ctx)
		group.SetLimit(min(parallel, maxFetches))
		for _, c := range cold { // also after an error, so that each releases its table
			group.Go(func() error { return f.fetch(within, c) })
		}
		if err := group.Wait(); err != nil {
			return err
		}
	}
}
