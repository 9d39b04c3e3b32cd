package ledger

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// maxTailBatchBytes limits the metadata tails that are downloaded concurrently. Each must
// get enough of the bandwidth to make progress within Options.ColdTimeout.
const maxTailBatchBytes = 64 << 20

// Examine looks for a local copy of the next segment and reports whether all segments have been
// examined. It reads a whole file if the file is suspect or the current state does not list its
// segment. Consecutive segments that need only their metadata tails are examined together.
func (s *Staging) Examine() (done bool, err error) {
	if s.next == len(s.parts) {
		return true, nil
	}
	batch := s.nextBatch()
	if err := s.l.segments.forEach(len(batch), len(batch) > 1, func(i int) error { return s.locatePart(batch[i]) }); err != nil {
		return false, s.l.segments.unlessClosed(err)
	}
	s.next += len(batch)
	if s.next < len(s.parts) {
		return false, nil
	}
	if err := s.clearIncoming(); err != nil {
		return true, err
	}
	return true, s.checkSpace()
}

// nextBatch returns the parts to examine next, of which there is at least one.
func (s *Staging) nextBatch() []*stagedPart {
	left := s.parts[s.next:]
	n := 0
	for bytes := uint64(0); !s.l.opts.Manual && n < min(len(left), MaxOverlap) && s.needsOnlyTail(left[n]); n++ {
		bytes += left[n].want.Object.Bytes - left[n].want.Object.MetaOffset
		if s.l.opts.thresholds.IsExceeded("ledger.maxTailBatchBytes", int(bytes), maxTailBatchBytes) {
			break
		}
	}
	return left[:max(1, n)]
}

// needsOnlyTail reports whether a part is to be read from its object, and has no file to verify.
func (s *Staging) needsOnlyTail(p *stagedPart) bool {
	isAbsent := func(name string) bool {
		_, err := s.l.opts.FS.Stat(name)
		return errors.Is(err, fs.ErrNotExist)
	}
	id := tlog.SegmentID(p.want.FirstSeq, p.want.LastSeq)
	return s.l.opts.Cold != nil && s.canAdopt(p) && isAbsent(s.l.dir.segmentFile(id)) && isAbsent(s.l.dir.incomingSegment(id))
}

// locatePart looks for a segment among the open tables, the segment files, and the complete and
// partial files of an earlier staging.
func (s *Staging) locatePart(p *stagedPart) error {
	if p.table != nil || p.file != nil {
		return nil
	}
	id := tlog.SegmentID(p.want.FirstSeq, p.want.LastSeq)
	if p.pin == "" { // pin first, because a compacted segment's file may be removed at any time
		p.pin = id
		s.l.files.pin(id)
	}
	if !s.opts.Suspect[id] {
		p.table = s.l.acquireMatching(p.want)
		if p.table != nil {
			return nil
		}
	}
	for _, place := range []struct {
		name  string
		moves bool
	}{{s.l.dir.segmentFile(id), false}, {s.l.dir.incomingSegment(id), true}} {
		t, err := s.l.segments.openVerified(place.name, p.want)
		if err == nil {
			s.read.Add(t.Info().Bytes)
			p.table, p.incoming = t, place.moves
			return nil
		}
		if !errors.As(err, new(*vfs.CorruptError)) {
			return err
		}
		if _, serr := s.l.opts.FS.Stat(place.name); !errors.Is(serr, fs.ErrNotExist) {
			s.l.opts.Logger.Warn("local segment file does not match the snapshot; fetching it", "error", err)
		}
	}
	if s.canAdopt(p) {
		if done, err := s.adoptPart(p, id); done || err != nil {
			return err
		}
	}
	var err error
	p.file, err = s.l.dir.openIncoming(partOf(p.want), s.opts.SyncBytes)
	return err
}

// canAdopt reports whether a part should be read from the object store instead of a local file.
func (s *Staging) canAdopt(p *stagedPart) bool {
	if s.isObjectSuspect(p) {
		return false
	}
	return p.want.Tier == manifest.Cold || (p.want.Object.Exists() && (s.opts.Adopt || s.cold[p.want.FirstSeq]))
}

// adoptPart opens a part from its object, using a local metadata tail or downloading one. If the
// store cannot supply the tail, the segment's file is fetched from a member instead, provided that
// the disk has space for it or the object is corrupt.
func (s *Staging) adoptPart(p *stagedPart, id string) (done bool, err error) {
	if s.l.opts.Cold == nil {
		return false, nil
	}
	places := [...]string{s.l.dir.metaFile(id), s.l.dir.incomingMeta(id)}
	for i, name := range places {
		t, err := s.l.segments.openCold(name, p.want)
		if err == nil {
			if err = t.verifyTail(context.Background()); err == nil {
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
		t, err := s.l.segments.fetchPlanned(context.Background(), s.l.dir.incomingMeta(id), p.want, s.tails)
		if cold := (*ColdError)(nil); errors.As(err, &cold) {
			if !vfs.IsCorrupt(err) && !s.claimSpaceForFile(p) {
				return false, fmt.Errorf("the disk cannot spare the space for a segment file in place of its metadata tail: %w", err)
			}
			s.l.opts.Logger.Warn("failed to fetch metadata tail from the object store; fetching the segment file instead", "error",
				err)
			return false, nil
		}
		if err != nil {
			return false, err
		}
		p.table, p.incoming = t, true
	}
	if err = sameInfo(p.table.object.Name, p.table.Info(), infoOf(p.want)); err != nil {
		p.table.release() // a repeated Examine must not accept the table
		p.table, p.incoming = nil, false
	}
	return true, err
}

// claimSpaceForFile reports whether a disk with a watermark can spare the space for a part's file, beside
// the files of earlier claims. Otherwise a short outage of the store would make a new member download a
// ledger that is far larger than its disk.
func (s *Staging) claimSpaceForFile(p *stagedPart) bool {
	usage, err := s.l.DiskUsage()
	if err != nil || usage.HeadroomBytes == 0 {
		return true
	}
	need := p.want.Bytes
	if partial, err := s.l.opts.FS.Stat(s.l.dir.incomingPart(partOf(p.want))); err == nil {
		need = subClamped(need, uint64(partial.Size))
	}
	if s.claimed.Add(need) > usage.SpareBytes {
		s.claimed.Add(-need)
		return false
	}
	return true
}

// acquireMatching returns a new reference to the open table for want, or nil if the current state
// does not list that segment.
func (s *views) acquireMatching(want manifest.Segment) *table {
	v, err := s.acquire()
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

// BytesRead returns the number of bytes that Examine has read to verify whole files, so that the
// caller can limit the rate.
func (s *Staging) BytesRead() uint64 { return s.read.Load() }

// clearIncoming removes files that were staged for another snapshot.
func (s *Staging) clearIncoming() error {
	keep := map[string]bool{}
	for _, p := range s.parts {
		if p.incoming {
			keep[path.Base(s.l.segments.fileOf(p.table))] = true
		}
		if p.file != nil {
			keep[path.Base(p.file.name)] = true
			// an earlier staging may have downloaded part of it
			keep[path.Base(s.l.dir.incomingObject(p.want))] = true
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

// planParts returns the parts to stage for state. These are normally its segments. This ledger may
// store some of the same entries in differently compacted segments. planParts then uses the local
// segments, to avoid fetching those entries again. The local segments' roots were agreed on when
// the log recorded them. Suspect segments and those of a ledger being rebuilt are not reused.
func (s *views) planParts(state *manifest.State, suspect map[string]bool) (parts []*stagedPart) {
	var own []manifest.Segment
	var tables []*table
	if v, err := s.acquire(); err == nil {
		defer v.release()
		own, tables = v.state.Segments, v.tables
	}
	isSuspect := func(g manifest.Segment) bool { return suspect[infoOf(g).ID] }
	for theirs := state.Segments; len(theirs) > 0; {
		m, n := commonBoundary(own, theirs)
		if m > 0 && m+n > 2 && !slices.ContainsFunc(own[:m], isSuspect) {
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

// commonBoundary finds the first seq at which both a segment of own and a segment of theirs end. It
// returns the number of segments up to that seq in each list. Both lists must start at the same
// seq. If there is no common boundary, it returns 0 and len(theirs).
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
