package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// A part that has an object can come from the object store instead of a member. It arrives piece by piece, like a member's
// file, but has an incoming file of its own, since the object may be another file of the same segment.

// stagedSuffix is that of an object which is being staged.
const stagedSuffix = ".staged" + partialSuffix

// withRecorded returns a state whose segments have the objects that the log had recorded at its seal point. The manifest of a
// member that has evicted nothing does not list them.
func withRecorded(state *manifest.State) *manifest.State {
	out := *state
	out.Segments = slices.Clone(state.Segments)
	p := partitionOf(&state.SealPoint)
	for i := range out.Segments {
		g := &out.Segments[i]
		r, ok := p.Exact(manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq})
		if ok && r.Root == g.Root && r.Object.Exists() && !g.Object.Exists() {
			g.Object = r.Object
		}
	}
	return &out
}

// HasObject says whether FetchObject can bring a missing part.
func (s *Staging) HasObject(part SegmentPart) bool {
	p := s.missing(part)
	return p != nil && p.want.Object.Exists() && s.l.opts.Cold != nil && !s.distrustsObject(p)
}

// IsCold says whether a missing part is evicted where the state comes from. When such a part is in doubt, its object is.
func (s *Staging) IsCold(part SegmentPart) bool {
	p := s.missing(part)
	return p != nil && p.want.Tier == manifest.Cold
}

// distrustsObject says whether a part is missing because its object is damaged.
func (s *Staging) distrustsObject(p *stagedPart) bool {
	return p.want.Tier == manifest.Cold && s.opts.Doubt[infoOf(p.want).ID]
}

// FetchObject downloads at most n more bytes of the object of a missing part, and says when the part is not missing any more:
// all of the object is here, and agrees with the root. A *ColdError says that the store gave no bytes. When it wraps a
// *vfs.CorruptError, the object is not the segment, and what has arrived is dropped. Other errors are the disk's.
func (s *Staging) FetchObject(ctx context.Context, part SegmentPart, n uint64) (got uint64, done bool, err error) {
	p := s.missing(part)
	if p == nil || !s.HasObject(part) {
		return 0, false, fmt.Errorf("ledger: segment %s is not missing, or has no object to be fetched", part.ID())
	}
	if p.object == nil {
		f := &incomingFile{fs: s.l.opts.FS, dir: s.l.dir.incomingDir(), name: s.l.dir.incomingObject(p.want),
			syncBytes: s.opts.SyncBytes}
		if err := f.resume(p.want.Object.Bytes); err != nil {
			return 0, false, err
		}
		p.object = f
	}
	if n = min(n, p.want.Object.Bytes-p.object.offset); n > 0 {
		if err := s.l.segments.fetchPiece(ctx, p.want, p.object, n); err != nil {
			return 0, false, err
		}
	}
	if p.object.offset < p.want.Object.Bytes {
		return n, false, nil
	}
	return n, true, s.finishObject(p)
}

// finishObject verifies a complete object, and makes its file the part's.
func (s *Staging) finishObject(p *stagedPart) error {
	id := infoOf(p.want).ID
	name, err := p.object.finish()
	if err != nil {
		return err
	}
	t, err := s.l.segments.openVerified(name, p.want)
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) {
		return errors.Join(&ColdError{Segment: id, Object: p.want.Object.Name, Err: err}, p.object.restart())
	}
	if err != nil {
		return err
	}
	if err = s.l.opts.FS.Rename(name, s.l.dir.incomingSegment(id)); err == nil {
		err = s.l.opts.FS.SyncDir(s.l.dir.incomingDir())
	}
	if err != nil {
		t.release()
		return err
	}
	if p.file != nil { // a part of a member's file
		_ = p.file.restart() // else the next staging removes it
		p.file = nil
	}
	p.table, p.incoming, p.object = t, true, nil
	return nil
}

// partsForStore returns the parts that StageOptions.LocalBytes leaves in the store, by their first seqs: the oldest ones that
// have an object, until the files of the others fit.
func partsForStore(segments []manifest.Segment, opts StageOptions) map[uint64]bool {
	if opts.LocalBytes == 0 {
		return nil
	}
	var local uint64
	for i := range segments {
		if segments[i].Tier != manifest.Cold {
			local += segments[i].Bytes
		}
	}
	cold := make(map[uint64]bool)
	for i := range segments {
		g := &segments[i]
		if local <= opts.LocalBytes {
			break
		}
		if g.Tier == manifest.Cold || !g.Object.Exists() || opts.Keep != nil && opts.Keep(g) {
			continue
		}
		cold[g.FirstSeq] = true
		local -= g.Bytes
	}
	return cold
}
