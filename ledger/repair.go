package ledger

import (
	"errors"
	"fmt"
	"path"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// Repair replaces damaged segment files by good ones: the staging is one of this ledger's own Snapshot. The state stays as it
// is, but a segment that was evicted may have its file again. For any goroutine; readers finish on the files that they have
// open.
//
// Each file is replaced in one step, so that after a crash either the damaged one or the good one is there.
func (l *Ledger) Repair(s *Staging) error {
	for _, p := range s.parts {
		if !p.incoming || !p.want.Object.Exists() {
			continue
		}
		// The new file may have another length than the old one. The manifest allows that once it lists the object.
		_, _, err := l.mover.listObject(infoOf(p.want).ID, p.want.Object)
		if err != nil && !errors.Is(err, ErrNoSegment) && !errors.Is(err, ErrNoCold) {
			return fmt.Errorf("ledger: repair: %w", err)
		}
	}
	l.manifestMu.Lock()
	defer l.manifestMu.Unlock()
	if s.next < len(s.parts) || len(s.Missing()) > 0 {
		return errors.New("ledger: repair: not all segments are here")
	}
	replaced := make(map[uint64]*table)
	state := l.peek().state
	for _, p := range s.parts {
		id := tlog.SegmentID(p.want.FirstSeq, p.want.LastSeq)
		if !p.incoming && !s.opts.Doubt[id] {
			continue
		}
		g, ok := state.Segment(p.want.FirstSeq)
		if !ok || partOf(g) != partOf(p.want) {
			continue // not part of the state any more
		}
		if p.incoming { // else its own file is good after all
			to := l.segments.fileOf(p.table)
			if to == l.dir.segmentFile(id) {
				l.dir.quarantineCopy(to)
			}
			if err := l.opts.FS.Rename(path.Join(l.dir.incomingDir(), path.Base(to)), to); err != nil {
				return fmt.Errorf("ledger: repair segment %s: %w", id, err)
			}
		}
		replaced[p.want.FirstSeq] = p.table
		if g.Object.Exists() { // the size, and the tier of an evicted segment, may have changed
			tier := manifest.Both
			if p.table.cold() {
				tier = manifest.Cold
			}
			next, err := state.WithObject(g.FirstSeq, g.LastSeq, g.Root, g.Object, tier, p.table.Info().Bytes)
			if err != nil {
				return fmt.Errorf("ledger: repair segment %s: %w", id, err)
			}
			state = next
		}
	}
	if err := l.opts.FS.SyncDir(l.dir.segmentDir()); err != nil {
		return fmt.Errorf("ledger: repair: %w", err)
	}
	if err := l.opts.FS.SyncDir(l.dir.incomingDir()); err != nil {
		return fmt.Errorf("ledger: repair: %w", err)
	}
	l.swap(func(v *view) {
		tables := append([]*table(nil), v.tables...)
		for i, t := range tables {
			if r := replaced[t.first]; r != nil {
				if tables[i] = r; t.cold() != r.cold() {
					t.markObsolete() // the new table reads a file of another name
				}
			}
		}
		v.tables, v.state = tables, state
	})
	l.notify()
	for _, t := range replaced {
		id := t.Info().ID
		l.damage.forget(l.dir.segmentFile(id))
		l.opts.Logger.Info("segment repaired", "segment", id)
	}
	s.Close()
	return nil
}
