package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// Extract is like Fetch, for an evicted segment whose object has been deleted. It rebuilds the file from
// the object of from, a segment into which another copy of the ledger has compacted the same entries.
// The result is verified against the segment's own root.
func (l *Ledger) Extract(ctx context.Context, id string, from manifest.Segment) error {
	if err := l.mover.extractSegment(ctx, id, from); err != nil {
		return fmt.Errorf("extract segment %s from %s: %w", id, from.Object.Name, err)
	}
	return nil
}

func (m *mover) extractSegment(ctx context.Context, id string, from manifest.Segment) error {
	defer m.beginMove(id)()
	v, err := m.l.acquire() // keeps the metadata tail open
	if err != nil {
		return err
	}
	defer v.release()
	g, t, err := m.coldSegment(id)
	if t == nil {
		return err
	}
	if v.tableOf(g.FirstSeq) != t || from.FirstSeq > g.FirstSeq || from.LastSeq < g.LastSeq {
		return ErrNoSegment
	}
	name := path.Join(m.l.dir.incomingDir(), fmt.Sprintf("%s-%016x%s", id, 0, objectPart)) // see isFetching
	if err := m.l.opts.FS.MkdirAll(m.l.dir.incomingDir()); err != nil {
		return err
	}
	defer m.l.opts.FS.Remove(name) //nolint:errcheck // it has been renamed, or the next attempt removes it
	if err := m.writeExtract(ctx, name, t, from); err != nil {
		return err
	}
	whole, err := m.l.segments.openVerified(name, g)
	if err != nil {
		return err
	}
	defer whole.release()
	if err := m.switchTable(t, whole, name); err != nil {
		return err
	}
	m.l.opts.Logger.Info("segment rebuilt from a compacted object", "segment", id, "object", from.Object.Name)
	m.l.manifestMu.Lock() // the file's length may differ from the object's
	defer m.l.manifestMu.Unlock()
	return m.l.dir.writeManifest(m.l.peekView().state)
}

// writeExtract writes the entries of t, read from the object of from, to a file and syncs it.
func (m *mover) writeExtract(ctx context.Context, name string, t *table, from manifest.Segment) error {
	opts := &m.l.opts
	src, err := opts.Cold.Open(from.Object, nil)
	if err != nil {
		return err
	}
	source, err := sstable.Open(src, sstable.Options{Cache: m.l.cache, Expect: new(infoOf(from)), ResidentBytes: -1})
	if err != nil {
		return err
	}
	if err := opts.FS.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := opts.FS.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	scratch, drop, err := m.l.dir.createScratch(m.l.dir.segmentFile(t.Info().ID)+".extract", func(time.Duration) error { return nil })
	if err != nil {
		return err
	}
	defer drop()
	w, err := sstable.NewWriter(&vfs.Appender{File: f}, t.first, t.last, sstable.WriterOptions{Compression: opts.Compression,
		BlockBytes: opts.BlockBytes, BufferBytes: flushBufferBytes, Scratch: scratch})
	if err != nil {
		return err
	}
	entries := sstable.NewMerger([]*sstable.Table{source}, func(string) string { return src.Name() })
	for n := 0; entries.Next(); n++ {
		if n%checkEvery == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		if e := entries.Source(); e.Entry().Seq >= t.first && e.Entry().Seq <= t.last {
			if err := w.AddFrom(e); err != nil {
				return err
			}
		}
	}
	if err := entries.Err(); err != nil {
		return err
	}
	w.SetRetainedKeys(sstable.MergeRetainedKeys([]*sstable.Table{t.Table}))
	w.SetLedgerNodes(m.l.tree.Load().Level8(t.first, t.last+1))
	if _, err := w.Finish(); err != nil {
		return err
	}
	return f.Sync()
}
