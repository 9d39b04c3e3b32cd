package ledger

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// A part that has an object can be downloaded from the object store instead of a member. It is
// received in chunks, like a member's file, but into a separate incoming file, because the object
// may be a different encoding of the segment.

// stagedSuffix marks an object that is being staged.
const stagedSuffix = ".staged" + partialSuffix

// withRecordedObjects returns state with the objects that the log had recorded at its seal point. A
// member that has evicted nothing does not list them in its manifest.
func withRecordedObjects(state *manifest.State) *manifest.State {
	out := *state
	out.Segments = slices.Clone(state.Segments)
	p := partitionOf(&state.SealPoint)
	for i := range out.Segments {
		g := &out.Segments[i]
		r, ok := p.findExact(manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq})
		if ok && r.Root == g.Root && r.Object.Exists() && !g.Object.Exists() {
			g.Object = r.Object
		}
	}
	return &out
}

// HasObject reports whether FetchObject can download a missing part.
func (s *Staging) HasObject(part SegmentPart) bool {
	p := s.missingPart(part)
	return p != nil && p.want.Object.Exists() && s.l.opts.Cold != nil && !s.isObjectSuspect(p)
}

// IsCold reports whether a missing part is evicted on the snapshot's sender. For such a part,
// StageOptions.Suspect refers to the object rather than a local file.
func (s *Staging) IsCold(part SegmentPart) bool {
	p := s.missingPart(part)
	return p != nil && p.want.Tier == manifest.Cold
}

// isObjectSuspect reports whether a part is missing because its object is corrupt.
func (s *Staging) isObjectSuspect(p *stagedPart) bool {
	return p.want.Tier == manifest.Cold && s.opts.Suspect[infoOf(p.want).ID]
}

// FetchObject downloads up to n more bytes of a missing part's object. done reports that the object
// is complete and matches the root. A *ColdError means that the store read failed. If it wraps a
// *vfs.CorruptError, the object is invalid and the download is discarded. Other errors come from
// the local disk. With an error, got counts the bytes that were kept.
func (s *Staging) FetchObject(ctx context.Context, part SegmentPart, n uint64) (got uint64, done bool, err error) {
	p := s.missingPart(part)
	if p == nil || !s.HasObject(part) {
		return 0, false, fmt.Errorf("ledger: cannot fetch segment %s: the segment is already present or has no object", part.ID())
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
		before := p.object.offset
		if err := s.l.segments.fetchChunk(ctx, p.want, p.object, n); err != nil {
			return subClamped(p.object.offset, before), false, err
		}
	}
	if p.object.offset < p.want.Object.Bytes {
		return n, false, nil
	}
	return n, true, s.finishObject(p)
}

// finishObject verifies a complete object and makes it the part's file.
func (s *Staging) finishObject(p *stagedPart) error {
	id := infoOf(p.want).ID
	name, err := p.object.finish()
	if err != nil {
		return err
	}
	t, err := s.l.segments.openVerified(name, p.want)
	if corrupt := (*vfs.CorruptError)(nil); errors.As(err, &corrupt) {
		return errors.Join(&ColdError{Segment: id, Object: p.want.Object.Name, Err: err}, p.object.discard())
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
	if p.file != nil { // a partial download from a member
		_ = p.file.discard() // on failure, the next staging removes it
		p.file = nil
	}
	p.table, p.incoming, p.object = t, true, nil
	return nil
}

// partsForStore returns the first seqs of the parts to leave in the store to satisfy
// StageOptions.LocalBytes. It picks the oldest parts that have objects until the rest fit.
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
		if g.Tier == manifest.Cold || !g.Object.Exists() || (opts.Keep != nil && opts.Keep(g)) {
			continue
		}
		cold[g.FirstSeq] = true
		local -= g.Bytes
	}
	return cold
}
