package ledger

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// segments opens segments from local files or from the object store. The caller owns the single
// reference of each returned table.
type segments struct {
	opts       *Options
	dir        *directory
	files      *fileRefs
	corruption *corruptionReporter
	cache      *sstable.BlockCache
	budget     *sstable.ResidentBudget
	visits     *atomic.Uint64
	copies     *seqCopies
	closing    context.Context // canceled by Interrupt or Close
	partition  *atomic.Pointer[partition]
	views      *views
	rebuilder  derivedRebuilder
	filters    *keyFilters
	warmer     *warmer
	workers    *workerPool                             // shared by all concurrent reads from the object store
	lookups    *workerPool                             // the same for the lookups of writes, which a flood of reads must not starve
	tiles      [cachedTiles]atomic.Pointer[cachedTile] // of thin segments, by index modulo cachedTiles
	keptTiles  keptTiles
}

// openListed opens the segments of the manifest on disk.
func (s *segments) openListed(state *manifest.State) ([]*table, error) {
	if s.opts.RemoteMeta {
		return s.openRemotes(state)
	}
	return s.openAll(state)
}

// maxOpens limits the segments that are opened concurrently. Concurrency helps when metadata tails
// must be downloaded, as in a ledger restored from an archive.
const maxOpens = 8

// openAll opens the segments of state concurrently, or sequentially with Options.Manual.
func (s *segments) openAll(state *manifest.State) ([]*table, error) {
	tables := make([]*table, len(state.Segments))
	segments := state.Segments
	if s.opts.Cold != nil {
		segments = withRecordedObjects(state).Segments
	}
	plan := s.planTails(state)
	open := func(task int) error {
		// Newest first, so that no index is loaded only to be displaced from the budget.
		i := len(tables) - 1 - task
		t, err := s.openAvailable(segments[i], state.TreeSize-state.TreeSize%merkle.TileWidth, plan)
		if err != nil {
			return err
		}
		t.dropOldNodes(state.TreeSize)
		tables[i] = t
		return nil
	}
	err := s.runTasks(len(tables), maxOpens, s.workers, open)
	if err != nil {
		for _, t := range tables {
			if t != nil {
				t.release()
			}
		}
		return nil, err
	}
	return tables, nil
}

// fileOf returns the path of the local file that backs t.
func (s *segments) fileOf(t *table) string {
	id := tlog.SegmentID(t.first, t.last)
	if t.isCold() {
		return s.dir.metaFile(id)
	}
	return s.dir.segmentFile(id)
}

// coldContext returns a child of ctx that also ends after Options.ColdTimeout or when the ledger
// closes.
func (s *segments) coldContext(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, s.opts.ColdTimeout)
	stop := context.AfterFunc(s.closing, cancel)
	return ctx, func() { stop(); cancel() }
}

func releaseAll(tables []*table) {
	for _, t := range tables {
		t.release()
	}
}

// A table is an open segment, shared by the views that list it.
type table struct {
	*sstable.Table
	owner       *segments // that opened it
	first, last uint64
	object      manifest.Object // the object being read; zero if the segment file is local
	// the segment file or metadata tail; nil if the tail is also read from the store
	file vfs.File
	thin *thintail.Tail // reads file if that is a thin tail; otherwise nil

	// set only by withGate
	ungated *table
	gate    quota.Gate

	*tableState
}

// A tableState is the mutable part of a table, which its gated copies share.
type tableState struct {
	nodes    []merkle.Hash // preloaded ledger tree nodes; if nil, they are read on demand
	earlier  *tlog.Tree    // supplies the nodes while the ledger opens, if Options.Earlier shares this Table
	refs     atomic.Int64
	sharers  *atomic.Int64 // number of tables with this Table; nil without Options.RemoteMeta
	reads    atomic.Uint64 // successful lookups and scans; see Placed.Reads
	obsolete atomic.Bool   // the segment was compacted or is now read from another file

	record   atomic.Pointer[TreeRecord]  // this segment's record, cached on first use
	filter   atomic.Pointer[KeyFilter]   // cached by view.filterOf
	blocks   atomic.Pointer[proofBlocks] // cached by proofBlocks
	searched atomic.Bool                 // the segment records that it stores are in view.records

	lookupFilter atomic.Pointer[KeyFilter] // cached by filterForLookups
	spares       sync.Pool                 // of *table; see view.borrow
}

// get looks up a key with a precomputed hash and returns nil if it is not found. If peek is set, it
// does not read a large value.
func (t *table) get(key []byte, hash, maxSeq uint64, peek bool) (*Entry, error) {
	return t.getWith(key, maxSeq, sstable.GetOptions{Hash: hash, LeaveLarge: peek})
}

func (t *table) getWith(key []byte, maxSeq uint64, opts sstable.GetOptions) (*Entry, error) {
	found, ok, err := t.keyReader(key).Get(key, maxSeq, opts)
	if err != nil || !ok {
		return nil, err
	}
	t.countRead()
	e := new(Entry) // allocate late, because most lookups miss
	*e = found
	return e, nil
}

// newestVersion returns the newest version of key with seq <= maxSeq. It may report no version if
// that version's seq is below from.
func (t *table) newestVersion(key []byte, hash, from, maxSeq uint64) (typedVersion, error) {
	found, ok, err := t.keyReader(key).Get(key, maxSeq, sstable.GetOptions{Hash: hash, From: from, LeaveLarge: true, LeaveBatch: true})
	if err != nil || !ok {
		return typedVersion{}, err
	}
	t.countRead()
	return typedVersion{Lookup{Exists: true, Live: found.Op == tlog.OpPut, Seq: found.Seq}, found.ContentType, found.Value}, nil
}

// mayOverlap reports whether the segment may contain keys in [start, end).
func (t *table) mayOverlap(start, end []byte) bool {
	info := t.Info()
	return info.MaxKey != nil && bytes.Compare(info.MaxKey, start) >= 0 &&
		(end == nil || bytes.Compare(info.MinKey, end) < 0)
}

// countRead counts a successful lookup or a scan of t.
func (t *table) countRead() {
	if t.owner.opts.Cold != nil { // only the tiering policy needs the count
		t.reads.Add(1)
	}
}

// ledgerNodes returns the ledger tree nodes stored in the segment. Preloaded nodes are returned
// once and then released, because the tree retains them.
func (t *table) ledgerNodes() ([]merkle.Hash, error) {
	if nodes := t.nodes; nodes != nil {
		t.nodes = nil
		return nodes, nil
	}
	return t.LedgerNodes()
}

// readTree reads the data that Open needs for the ledger tree: the nodes, and the leaves starting
// at seq tail.
func (t *table) readTree(tail uint64) (err error) {
	if t.nodes, err = t.LedgerNodes(); err != nil || t.last < tail {
		return err
	}
	first := max(t.first, tail)
	return t.Leaves(first, make([]merkle.Hash, t.last-first+1))
}

// markObsolete schedules t's file for removal once it is unused. The caller must hold manifestMu
// and must remove t from the current view before releasing that lock.
func (t *table) markObsolete() {
	t.obsolete.Store(true)
	t.owner.warmer.retire(t.Table) // now, because an iterator may keep t open for long
	t.owner.files.markObsolete(tlog.SegmentID(t.first, t.last))
}

func (t *table) release() {
	if t.refs.Add(-1) != 0 {
		return
	}
	t.returnBudget()
	if t.file != nil {
		t.owner.copies.Forget(t.Table)
		t.file.Close()
		t.owner.files.release(t.owner.fileOf(t))
	}
}
