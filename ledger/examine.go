package ledger

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Examine looks for the next segment here, and says when it has looked for all. It reads a whole file when the file is in
// doubt, or when the current state does not list its segment.
func (s *Staging) Examine() (done bool, err error) {
	if s.next == len(s.parts) {
		return true, nil
	}
	p := s.parts[s.next]
	if err := s.locate(p); err != nil {
		return false, err
	}
	s.next++
	if s.next < len(s.parts) {
		return false, nil
	}
	return true, s.clearIncoming()
}

// locate looks for a segment: open in this ledger, among its segments, staged completely before, or staged in part.
func (s *Staging) locate(p *stagedPart) error {
	if p.table != nil {
		return nil
	}
	id := tlog.SegmentID(p.want.FirstSeq, p.want.LastSeq)
	if p.pin == "" { // first, since the file of a merged segment may be removed at any time
		p.pin = id
		s.l.files.Pin(id)
	}
	if !s.opts.Doubt[id] {
		if p.table = s.l.borrow(p.want); p.table != nil {
			return nil
		}
	}
	for _, place := range []struct {
		name  string
		moves bool
	}{{s.l.dir.segmentFile(id), false}, {s.l.dir.incomingSegment(id), true}} {
		t, err := s.l.segments.openVerified(place.name, p.want)
		if err == nil {
			s.read += t.Info().Bytes
			p.table, p.incoming = t, place.moves
			return nil
		}
		var corrupt *vfs.CorruptError
		if !errors.As(err, &corrupt) {
			return err
		}
		if _, serr := s.l.opts.FS.Stat(place.name); !errors.Is(serr, fs.ErrNotExist) {
			s.l.opts.Logger.Warn("a segment's file here is not what the snapshot lists; it is fetched", "error", err)
		}
	}
	if s.canAdopt(p) {
		if done, err := s.adopt(p, id); done || err != nil {
			return err
		}
	}
	var err error
	p.file, err = s.l.dir.openIncoming(partOf(p.want), s.opts.SyncBytes)
	return err
}

// canAdopt says whether a part is to be read from the store instead of from a file.
func (s *Staging) canAdopt(p *stagedPart) bool {
	if s.distrustsObject(p) {
		return false
	}
	return p.want.Tier == manifest.Cold || p.want.Object.Exists() && (s.opts.Adopt || s.cold[p.want.FirstSeq])
}

// adopt opens a part over its object, with a meta tail that is here, or one from the store. When the store does not give the
// tail, the segment's file is fetched from a member that has it.
func (s *Staging) adopt(p *stagedPart, id string) (done bool, err error) {
	if s.l.opts.Cold == nil {
		return false, nil
	}
	places := [...]string{s.l.dir.metaFile(id), s.l.dir.incomingMeta(id)}
	for i, name := range places {
		t, err := s.l.segments.openCold(name, p.want)
		if err == nil {
			if err = t.VerifyMeta(context.Background()); err == nil {
				p.table, p.incoming = t, i > 0
				break
			}
			t.release()
		}
		if corrupt := (*vfs.CorruptError)(nil); !errors.As(err, &corrupt) && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
	}
	if p.table == nil {
		t, err := s.l.segments.fetchMeta(context.Background(), s.l.dir.incomingMeta(id), p.want)
		if cold := (*ColdError)(nil); errors.As(err, &cold) {
			s.l.opts.Logger.Warn("a segment's meta tail cannot be had from the object store; its file is looked for", "error",
				err)
			return false, nil
		}
		if err != nil {
			return false, err
		}
		p.table, p.incoming = t, true
	}
	return true, sameInfo(p.table.object.Name, p.table.Info(), infoOf(p.want))
}

// borrow returns the open table of a segment that the current state lists too, with a reference of its own; else nil.
func (l *Ledger) borrow(want manifest.Segment) *table {
	v, err := l.acquire()
	if err != nil {
		return nil
	}
	defer v.release()
	t := v.tableOf(want.FirstSeq)
	if t == nil || t.first != want.FirstSeq || t.last != want.LastSeq || t.Info().Root != want.Root {
		return nil
	}
	t.refs.Add(1)
	return t
}

// BytesRead is how many bytes Examine has read of whole files so far. Its caller may want to bound them.
func (s *Staging) BytesRead() uint64 { return s.read }

// clearIncoming removes files that were staged for another snapshot.
func (s *Staging) clearIncoming() error {
	keep := map[string]bool{}
	for _, p := range s.parts {
		if p.incoming {
			keep[path.Base(s.l.segments.fileOf(p.table))] = true
		}
		if p.file != nil {
			keep[path.Base(p.file.name)] = true
			keep[path.Base(s.l.dir.incomingObject(p.want))] = true // an earlier staging may have downloaded a part of it
		}
	}
	names, err := s.l.opts.FS.List(s.l.dir.incomingDir())
	if err != nil {
		return err
	}
	for _, name := range names {
		if !keep[name] && !s.l.segments.isFetching(name) {
			if err := s.l.opts.FS.Remove(path.Join(s.l.dir.incomingDir(), name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// planParts returns the parts that a state is staged as. These are its segments, but where this ledger has the same entries
// in other segments, merged more or less, the part is this ledger's own segment. So a replica does not fetch entries that it
// has only because another member has merged them. The roots of its own segments were agreed on when the log recorded them.
// Segments in doubt are not used, nor those of a ledger that is rebuilt.
func (l *Ledger) planParts(state *manifest.State, doubt map[string]bool) (parts []*stagedPart) {
	var own []manifest.Segment
	var tables []*table
	if v, err := l.acquire(); err == nil {
		defer v.release()
		own, tables = v.state.Segments, v.tables
	}
	doubted := func(g manifest.Segment) bool { return doubt[infoOf(g).ID] }
	for theirs := state.Segments; len(theirs) > 0; {
		m, n := commonBoundary(own, theirs)
		if m > 0 && m+n > 2 && !slices.ContainsFunc(own[:m], doubted) {
			for i, g := range own[:m] {
				tables[i].refs.Add(1)
				parts = append(parts, &stagedPart{want: g, table: tables[i]})
			}
		} else {
			for _, g := range theirs[:n] {
				parts = append(parts, &stagedPart{want: g})
			}
		}
		own, tables, theirs = own[m:], tables[m:], theirs[n:]
	}
	return parts
}

// commonBoundary takes two lists of segments that begin at the same seq, and returns how many of each end at the same seq,
// the fewest; 0 and all of theirs where none do.
func commonBoundary(own, theirs []manifest.Segment) (m, n int) {
	for i, j := 0, 0; i < len(own) && j < len(theirs); {
		switch a, b := own[i].LastSeq, theirs[j].LastSeq; {
		case a == b:
			return i + 1, j + 1
		case a < b:
			i++
		default:
			j++
		}
	}
	return 0, len(theirs)
}
