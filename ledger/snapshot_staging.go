package ledger

import (
	"errors"
	"fmt"
	"sort"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// StageOptions configures Stage.
type StageOptions struct {
	// Suspect lists the IDs of current segments whose files must be fully verified before use.
	// Other files of the current state are trusted. For an evicted segment the object is suspect,
	// so the file must come from a member.
	Suspect map[string]bool
	// SyncBytes is the number of bytes written between syncs. A power loss discards less than twice
	// this amount. The default is 512 KiB.
	SyncBytes uint64
	// Adopt reads every segment that has an object from the store, downloading only its metadata
	// tail. By default this applies only to segments that the sender has evicted.
	Adopt bool
	// LocalBytes, if nonzero, limits the total size of local segment files. The oldest segments
	// that have objects are adopted until the rest fit. If Keep is set, a segment for which it
	// returns true is exempt. A file that is already local is still used. The headroom of
	// Options.DiskPolicy sets a further limit.
	LocalBytes uint64
	Keep       func(*manifest.Segment) bool
}

// A Staging receives another member's snapshot. It tracks which segments are local and how much of
// the others has arrived. It is not safe for concurrent use, and it does not modify the ledger
// until Ledger.Install.
//
// Call Examine until it is done, then Append and Finish for each part in Missing, then Prepare, and
// finally Install or Close. Received data stays on disk after Close, and a later Staging resumes
// from it.
type Staging struct {
	l     *Ledger
	opts  StageOptions
	state *manifest.State // as received from the other member
	parts []*stagedPart
	cold  map[uint64]bool // first seqs of the parts that LocalBytes leaves in the store
	tails tailPlan
	next  int           // number of parts examined
	read  atomic.Uint64 // bytes read by Examine to verify whole files
	ready *derivedState

	encoded []byte        // the encoded manifest of ready
	claimed atomic.Uint64 // by claimSpaceForFile
}

// A stagedPart is one segment of the snapshot.
type stagedPart struct {
	want     manifest.Segment
	table    *table // set once the segment is available locally
	incoming bool   // its file is in the incoming directory
	isMoved  bool   // Repair has moved that file to its place
	file     *incomingFile
	object   *incomingFile // its object, once FetchObject has been called
	pin      string        // the pinned segment ID, if any
}

// Stage starts staging another member's state, encoded as by Snapshot. It returns an error if the
// state is corrupt or belongs to another cluster.
func (l *Ledger) Stage(encoded []byte, opts StageOptions) (*Staging, error) {
	if opts.SyncBytes == 0 {
		opts.SyncBytes = 512 << 10
	}
	if len(encoded) > MaxSnapshotBytes {
		return nil, fmt.Errorf("ledger: snapshot of %d bytes exceeds the limit of %d", len(encoded), MaxSnapshotBytes)
	}
	state, err := manifest.Decode(encoded)
	if err != nil {
		return nil, fmt.Errorf("ledger: snapshot: %w", err)
	}
	if state.ClusterID != l.opts.ClusterID {
		return nil, fmt.Errorf("ledger: snapshot belongs to cluster %.64q, but this node belongs to %s", state.ClusterID,
			l.opts.ClusterID)
	}
	if err := l.opts.FS.MkdirAll(l.dir.incomingDir()); err != nil {
		return nil, fmt.Errorf("ledger: %w", err)
	}
	state = withRecordedObjects(state)
	opts.LocalBytes = l.limitToWatermark(opts.LocalBytes, state.Segments)
	return &Staging{l: l, opts: opts, state: state, parts: l.planParts(state, opts.Suspect),
		cold: partsForStore(state.Segments, opts), tails: l.segments.planTails(state)}, nil
}

// SealPoint returns the Raft position and membership of the staged state.
func (s *Staging) SealPoint() (index, term uint64, members []byte) {
	return s.state.AppliedIndex, s.state.AppliedTerm, s.state.Members
}

// Missing returns the examined segments that must be fetched, in seq order.
func (s *Staging) Missing() []SegmentPart {
	var out []SegmentPart
	for _, p := range s.parts[:s.next] {
		if p.table == nil {
			out = append(out, partOf(p.want))
		}
	}
	return out
}

// Suspects returns StageOptions.Suspect.
func (s *Staging) Suspects() map[string]bool { return s.opts.Suspect }

// Offset returns the number of bytes received for a missing part.
func (s *Staging) Offset(part SegmentPart) uint64 {
	if p := s.missingPart(part); p != nil {
		return p.file.offset
	}
	return 0
}

// Append appends data to a missing part.
func (s *Staging) Append(part SegmentPart, data []byte) error {
	p := s.missingPart(part)
	if p == nil || uint64(len(data)) > part.Bytes-p.file.offset {
		return fmt.Errorf("ledger: received %d unexpected bytes for segment %s", len(data), part.ID())
	}
	return p.file.append(data)
}

// Finish verifies a complete part. If it is corrupt, Finish discards it and returns a
// *vfs.CorruptError, and the part must be fetched again.
func (s *Staging) Finish(part SegmentPart) error {
	p := s.missingPart(part)
	if p == nil || p.file.offset != part.Bytes {
		return fmt.Errorf("ledger: segment %s is incomplete", part.ID())
	}
	name, err := p.file.finish()
	if err != nil {
		return err
	}
	t, err := s.l.segments.openVerified(name, p.want)
	if err != nil {
		if errors.As(err, new(*vfs.CorruptError)) {
			return errors.Join(err, p.file.discard())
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

func (s *Staging) missingPart(part SegmentPart) *stagedPart {
	i := sort.Search(s.next, func(i int) bool { return s.parts[i].want.FirstSeq >= part.FirstSeq })
	if i < s.next && s.parts[i].table == nil && partOf(s.parts[i].want) == part {
		return s.parts[i]
	}
	return nil
}

// Prepare derives the state and writes its manifest, once no part is missing. Only Protected,
// Install or Close may be called afterwards. It may be retried after an error that satisfies
// vfs.IsShortage. Any other error means that the state is inconsistent.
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
	// Write the manifest now, so that Install, which cannot wait, needs no space for it.
	s.encoded = own.Encode()
	if err := vfs.WriteFileAtomic(s.l.opts.FS, s.l.dir.incomingDir(), manifestName, s.encoded); err != nil {
		ready.view.release()
		return fmt.Errorf("ledger: snapshot: %w", err)
	}
	s.ready = ready
	s.l.snapshotWaitsUntil.Store(nil)
	return nil
}

// Close releases everything that was not installed. Received files stay on disk.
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
			s.l.files.unpin(p.pin)
		}
	}
	if s.ready != nil {
		s.ready.view.release()
	}
	s.parts, s.ready, s.next = nil, nil, 0
}
