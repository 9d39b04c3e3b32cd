package ledger

import (
	"errors"
	"fmt"
	"sort"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// StageOptions say how a state is staged.
type StageOptions struct {
	// Doubt names segments of the current state, by id, whose files are read whole before they are used. Files of other
	// segments that the current state lists are used as they are. Of an evicted segment the object is in doubt: its file must
	// come from a member.
	Doubt map[string]bool
	// SyncBytes is how much of a file is written between two syncs: a power cut costs less than twice as much. Default 512 KiB.
	SyncBytes uint64
	// Adopt reads all segments that have objects from the store: only their meta tails are fetched. Without it, this is done
	// only for segments that are evicted where the state comes from.
	Adopt bool
	// LocalBytes, if it is not 0, bounds the files of all segments together: the oldest segments that have objects are read
	// from the store, as with Adopt, until the others fit. Keep, if it is not nil, says which segments are excepted. A file
	// that is here already is used all the same.
	LocalBytes uint64
	Keep       func(*manifest.Segment) bool
}

// Staging is the state of another member on its way into this ledger: which of its segments are here, and what has arrived of
// the others. It is for one goroutine at a time. It does not change the ledger; Ledger.Install does.
//
// Call Examine until it is done, Append and Finish for each part of Missing, Prepare, and then Install or Close. What was
// written stays on disk after Close, and a later Staging continues with it.
type Staging struct {
	l     *Ledger
	opts  StageOptions
	state *manifest.State // as the other member sent it
	parts []*stagedPart
	cold  map[uint64]bool // first seqs of the parts that LocalBytes leaves in the store
	next  int             // parts below are examined
	read  uint64          // bytes of files that Examine has read whole
	ready *derivedState

	encoded []byte // of ready
}

// stagedPart is one segment of the state.
type stagedPart struct {
	want     manifest.Segment
	table    *table // open, once the segment is here
	incoming bool   // its file stands in the incoming directory
	file     *incomingFile
	object   *incomingFile // its object, once FetchObject has been called
	pin      string        // the segment id that is pinned; empty for none
}

// Stage begins with the state of another member, encoded as by Snapshot. An error says that this ledger cannot take it: it is
// damaged, or another cluster's.
func (l *Ledger) Stage(encoded []byte, opts StageOptions) (*Staging, error) {
	if opts.SyncBytes == 0 {
		opts.SyncBytes = 512 << 10
	}
	if len(encoded) > MaxSnapshotBytes {
		return nil, fmt.Errorf("ledger: a snapshot of %d bytes, at most %d are taken", len(encoded), MaxSnapshotBytes)
	}
	state, err := manifest.Decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("ledger: snapshot: %w", err)
	}
	if state.ClusterID != l.opts.ClusterID {
		return nil, fmt.Errorf("ledger: snapshot: it belongs to cluster %.64q, this node to %s", state.ClusterID,
			l.opts.ClusterID)
	}
	if err := l.opts.FS.MkdirAll(l.dir.incomingDir()); err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	state = withRecorded(state)
	return &Staging{l: l, opts: opts, state: state, parts: l.planParts(state, opts.Doubt),
		cold: partsForStore(state.Segments, opts)}, nil
}

// SealPoint is the raft position, and the membership, of the state.
func (s *Staging) SealPoint() (index, term uint64, members []byte) {
	return s.state.AppliedIndex, s.state.AppliedTerm, s.state.Members
}

// Missing returns the examined segments that are not here and must be fetched, by ascending seq.
func (s *Staging) Missing() []SegmentPart {
	var out []SegmentPart
	for _, p := range s.parts[:s.next] {
		if p.table == nil {
			out = append(out, partOf(p.want))
		}
	}
	return out
}

// Doubted returns StageOptions.Doubt.
func (s *Staging) Doubted() map[string]bool { return s.opts.Doubt }

// Offset is how many bytes of a missing part are here.
func (s *Staging) Offset(part SegmentPart) uint64 {
	if p := s.missing(part); p != nil {
		return p.file.offset
	}
	return 0
}

// Append adds bytes of a missing part behind those that are here.
func (s *Staging) Append(part SegmentPart, data []byte) error {
	p := s.missing(part)
	if p == nil || uint64(len(data)) > part.Bytes-p.file.offset {
		return fmt.Errorf("ledger: %d bytes that segment %s does not lack", len(data), part.ID())
	}
	return p.file.append(data)
}

// Finish verifies a part that is complete. A damaged part is dropped, with a *vfs.CorruptError, and must be fetched again.
func (s *Staging) Finish(part SegmentPart) error {
	p := s.missing(part)
	if p == nil || p.file.offset != part.Bytes {
		return fmt.Errorf("ledger: segment %s has not come whole", part.ID())
	}
	name, err := p.file.finish()
	if err != nil {
		return err
	}
	t, err := s.l.segments.openVerified(name, p.want)
	if err != nil {
		var corrupt *vfs.CorruptError
		if errors.As(err, &corrupt) {
			return errors.Join(err, p.file.restart())
		}
		return err
	}
	if err := s.l.opts.FS.Rename(name, s.l.dir.incomingSegment(part.ID())); err != nil {
		t.release()
		return err
	}
	if err := s.l.opts.FS.SyncDir(s.l.dir.incomingDir()); err != nil {
		t.release()
		return err
	}
	p.table, p.incoming, p.file = t, true, nil
	return nil
}

func (s *Staging) missing(part SegmentPart) *stagedPart {
	i := sort.Search(s.next, func(i int) bool { return s.parts[i].want.FirstSeq >= part.FirstSeq })
	if i < s.next && s.parts[i].table == nil && partOf(s.parts[i].want) == part {
		return s.parts[i]
	}
	return nil
}

// Prepare derives the state, once nothing is missing, and writes its manifest. Only Protected, Install or Close may follow. After an
// error of vfs.IsShortage it may be called again; any other error says that the state is inconsistent.
func (s *Staging) Prepare() error {
	if s.next < len(s.parts) || len(s.Missing()) > 0 || s.ready != nil {
		return errors.New("ledger: the snapshot is not complete")
	}
	own := *s.state
	own.Segments = make([]manifest.Segment, len(s.parts))
	tables := make([]*table, len(s.parts))
	for i, p := range s.parts {
		own.Segments[i] = p.want
		tables[i] = p.table
		p.table.refs.Add(1)
	}
	own = *withTiers(&own, tables)
	ready, err := s.l.deriveState(&own, tables)
	if err != nil {
		return fmt.Errorf("ledger: snapshot: %w", err)
	}
	// The manifest is written now, so that Install, which cannot wait, needs no space.
	s.encoded = own.Encode()
	if err := vfs.WriteFileAtomic(s.l.opts.FS, s.l.dir.incomingDir(), manifestName, s.encoded); err != nil {
		ready.view.release()
		return fmt.Errorf("ledger: snapshot: %w", err)
	}
	s.ready = ready
	return nil
}

// Close releases what was not installed. Files that have arrived stay on disk.
func (s *Staging) Close() {
	for _, p := range s.parts {
		if p.table != nil {
			p.table.release()
		}
		if p.file != nil {
			p.file.close()
		}
		if p.object != nil {
			p.object.close()
		}
		if p.pin != "" {
			s.l.files.Unpin(p.pin)
		}
	}
	if s.ready != nil {
		s.ready.view.release()
	}
	s.parts, s.ready, s.next = nil, nil, 0
}
