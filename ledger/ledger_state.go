package ledger

import (
	"fmt"
	"path"

	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// ManifestMembers returns the membership stored in the manifest on disk. It returns nil if the
// manifest is missing or unreadable, or has no membership. A ledger being rebuilt requests a
// snapshot from these members. Their responses are verified, so the manifest need not be trusted.
func (l *Ledger) ManifestMembers() []byte {
	state, err := l.dir.readManifest()
	if err != nil {
		return nil
	}
	return state.Members
}

// loadState loads the state in the manifest and makes it current.
func (l *Ledger) loadState() error {
	state := &manifest.State{ClusterID: l.opts.ClusterID}
	if l.opts.Rebuild {
		l.rebuilding.Store(true)
	} else {
		var err error
		if state, err = l.dir.readManifest(); err != nil {
			return err
		}
	}
	tables, err := l.segments.openListed(state)
	if err != nil {
		return err
	}
	l.opts.Earlier = nil // allow it to be garbage collected
	if !l.opts.Rebuild {
		err := l.dir.removeCompactedInputs(state)
		if err == nil {
			err = l.dir.removeMetas(tables)
		}
		if err != nil {
			releaseAll(tables)
			return err
		}
		if state, err = l.segments.listObjects(state, tables); err != nil {
			releaseAll(tables)
			return err
		}
	}
	a, err := l.deriveState(state, tables)
	if err != nil {
		return err
	}
	return l.replaceState(a)
}

// derivedState is the in-memory state derived from a manifest and its open segments, before it
// becomes current.
type derivedState struct {
	view   *view
	tree   *tlog.Tree
	window *manifest.IdempotencyWindow
	access *access.Table

	signing   *sign.State
	indexes   *index.Table
	erasure   *erasure.State
	checklist *checklist.List
	books     *accounts.Table
}

// deriveState builds the in-memory state for a manifest. It takes ownership of one reference to
// each table, even on failure.
func (l *Ledger) deriveState(state *manifest.State, tables []*table) (*derivedState, error) {
	v := &view{viewState: &viewState{state: state, retained: new(retainedSet), tables: tables,
		records: newRecordSeqs(tables), gaps: new(gapCache)}}
	v.refs.Store(1)
	fail := func(err error) (*derivedState, error) {
		v.release()
		return nil, err
	}

	// Rebuild the ledger tree from the segments' stored nodes. The manifest's frontier is the
	// reference against which Finish checks them.
	builder, err := l.segments.loadTreeNodes(v)
	if err != nil {
		return fail(err)
	}
	frontier := new(tlog.Frontier)
	if state.TreeSize > 0 {
		var err error
		if frontier, err = tlog.UnmarshalFrontier(state.Frontier); err != nil {
			return fail(err)
		}
	}
	if frontier.Size() != state.TreeSize {
		return fail(fmt.Errorf("manifest frontier has %d leaves, but its segments have %d", frontier.Size(), state.TreeSize))
	}

	v.active = memtable.New(state.TreeSize, memtable.Options{LinkRun: l.opts.linkRun, Visits: l.visits})

	// No stored node covers the last, partial tile, so the tree needs its leaves. They are read
	// from the segments unless treeLeaves has the right ones.
	tail := make([]merkle.Hash, state.TreeSize%merkle.TileWidth)
	first := state.TreeSize - uint64(len(tail))
	var tree *tlog.Tree
	err = tlog.ErrTreeMismatch
	if l.treeLeaves(nil, first, tail) { // Finish detects wrong leaves by the root
		tree, err = builder.Finish(frontier, tail)
	}
	if err != nil {
		if err := v.readLeaves(first, tail); err != nil {
			return fail(err)
		}
		tree, err = builder.Finish(frontier, tail)
	}
	if err != nil {
		return fail(&vfs.CorruptError{File: l.dir.segmentDir(), Reason: err.Error() +
			"; a segment's stored tree nodes are wrong: restore the segments from a peer or a backup"})
	}

	// Decode the rest of the replicated state. A part that does not decode fails the whole call:
	// with an empty one instead, this member would apply commands differently from the others.
	m, err := manifest.DecodeKeyedWrites(state.Idempotency, l.opts.windowSize)
	if err != nil {
		return fail(err)
	}
	keys, err := access.Decode(state.Access)
	if err != nil {
		return fail(&vfs.CorruptError{File: path.Join(l.dir.path, manifestName), Reason: "access key table: " + err.Error()})
	}
	signing, err := sign.Decode(state.Setting(signingSetting))
	if err != nil {
		return fail(&vfs.CorruptError{File: path.Join(l.dir.path, manifestName), Reason: err.Error()})
	}
	indexes, err := index.DecodeTable(state.Setting(index.Setting))
	if err == nil {
		err = indexes.DecodeSupplements(state.Setting(index.SupplementSetting))
	}
	if err != nil {
		return fail(&vfs.CorruptError{File: path.Join(l.dir.path, manifestName), Reason: err.Error()})
	}
	subjects, err := erasure.DecodeState(state.Setting(erasure.Setting))
	if err != nil {
		return fail(&vfs.CorruptError{File: path.Join(l.dir.path, manifestName), Reason: err.Error()})
	}
	subjects.Retention, err = erasure.DecodeRetention(state.Setting(erasure.RetentionSetting))
	if err != nil {
		return fail(&vfs.CorruptError{File: path.Join(l.dir.path, manifestName), Reason: err.Error()})
	}
	steps, err := checklist.Decode(state.Setting(checklist.Setting))
	if err != nil {
		return fail(&vfs.CorruptError{File: path.Join(l.dir.path, manifestName), Reason: err.Error()})
	}
	books, err := accounts.DecodeTable(state.Setting(accounts.Setting))
	if err != nil {
		return fail(&vfs.CorruptError{File: path.Join(l.dir.path, manifestName), Reason: err.Error()})
	}

	return &derivedState{view: v, tree: tree, window: m, access: keys, signing: signing, indexes: indexes, erasure: subjects,
		checklist: steps, books: books}, nil
}

// Checklist returns the steps after a restore or a recovery as of the last applied command, or nil.
func (l *Ledger) Checklist() *checklist.List { return l.checklist.Load() }

// replaceState makes a derived state current. Readers that hold an older view continue to use it.
// It returns ErrClosed if the ledger has been closed.
func (l *Ledger) replaceState(a *derivedState) error {
	state := a.view.state
	l.swapMu.Lock()
	if l.closed.Load() {
		l.swapMu.Unlock()
		a.view.release()
		return ErrClosed
	}
	old := l.current.Load()
	// The order matters. A reader that has loaded the size must find a view and a tree that cover
	// it, and a reader that finds an entry must see the access keys that protect it.
	l.access.Store(a.access)
	l.signing.Store(a.signing)
	l.checklist.Store(a.checklist)
	l.books.Store(a.books)
	l.indexes.Store(a.indexes)
	l.tree.Store(a.tree)
	l.makeCurrent(a.view)
	l.publishSize(state.TreeSize)
	l.erasure.Store(a.erasure) // after its entries; see applyErasure
	l.swapMu.Unlock()
	l.applier.resetTo(state, a.view.active, a.window)
	l.partition.Store(partitionOf(&state.SealPoint))
	l.checks.reset(state.TreeSize, l.opts.CheckEvery)
	l.applied.Store(state.AppliedIndex)
	if old != nil {
		l.progress.releaseBuilt(old)
		l.compactor.releaseCompactions()
		old.release()
	}
	l.progress.setInstalled(state.TreeSize)
	l.compactor.wake()
	return nil
}

// releaseBuilt releases the segments that were built from v's memtables but will not be installed.
func (p *progress) releaseBuilt(v *view) {
	for _, s := range v.sealed {
		p.mu.Lock()
		built := s.built
		p.mu.Unlock()
		if built != nil {
			built.release() // no view references it
		}
	}
}

func infoOf(s manifest.Segment) sstable.Info {
	return sstable.Info{ID: tlog.SegmentID(s.FirstSeq, s.LastSeq), FirstSeq: s.FirstSeq, LastSeq: s.LastSeq,
		Entries: s.Entries, Bytes: s.Bytes, Root: s.Root, MinKey: s.MinKey, MaxKey: s.MaxKey, FirstTime: s.FirstTime,
		LastTime: s.LastTime}
}

// withTiers returns a copy of state in which each segment has the tier, object and size of its open
// table.
func withTiers(state *manifest.State, tables []*table) *manifest.State {
	next := *state
	next.Segments = append([]manifest.Segment(nil), state.Segments...)
	for i, t := range tables {
		g := &next.Segments[i]
		g.Bytes, g.Tier = t.Info().Bytes, manifest.Local
		switch {
		case t.isCold():
			g.Tier, g.Object = manifest.Cold, t.object
		case g.Object.Exists():
			g.Tier = manifest.Both
		}
	}
	return &next
}

// manifestSegment returns the manifest entry for a table.
func manifestSegment(t *table, info sstable.Info) manifest.Segment {
	g := segmentOf(info)
	if t.isCold() {
		g.Tier, g.Object = manifest.Cold, t.object
	}
	return g
}
