package fsck

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// BucketOptions configures CheckBucket.
type BucketOptions struct {
	Store objstore.Store   // holds the archive; owned by the caller
	Keys  keybackup.Source // of a backup's subject keys

	// Progress, if set, receives the number of bytes checked and the total. Calls are never
	// concurrent.
	Progress func(done, total int64)
	// WindowEntries and CacheBytes are as in Options.
	WindowEntries uint64
	CacheBytes    int64
	// Retry is the policy for transient request failures. The zero value uses objstore.Retry's
	// defaults.
	Retry objstore.Retry
}

// ErrNoArchive indicates that a bucket has no archive under its prefix.
var ErrNoArchive = errors.New("fsck: no ledger archive found")

// Remedies for corruption in a bucket.
const (
	remedyObject = "run scribe scrub to repair the object while a member still has the segment; otherwise " +
		"restore the object of the same name from a copy of the bucket or from an earlier object " +
		"version (segments are immutable)"
	remedyArchiveManifest = "publish again from a cluster (scribe tier); without a cluster, restore the object from " +
		"a copy of the bucket or use an older manifest"
	remedyPointer  = "publish again from a cluster (scribe tier) to rewrite it"
	remedyIdentity = "restore the original object, or delete it: reads and restores work without it, and the next backup or node start writes it again"
	remedyMissing  = remedyPointer + "; if a copy was interrupted, run scribe tier copy again"
	remedyTile     = "restore it from a copy of the bucket, or delete it and publish again from a cluster (scribe tier); for a backup, delete it and back up again"
	remedyWindow   = "run scribe backup --recheck, or restore the object from a copy"
	remedyForeign  = "find out where it came from and delete it if it is not needed, but not between a failover and its failback"
	remedyArchive  = "compare with another copy of the archive: these objects were not all written by the same ledger"
)

// bucketChecker is the state of one call to CheckBucket.
type bucketChecker struct {
	*checker
	store objstore.Store
	keys  keybackup.Source
	retry objstore.Retry
	mu    sync.Mutex // guards the report and the progress while tiles are read

	seen     listing
	identity archive.Identity
	hasID    bool
	latest   archive.Latest // zero if missing or unreadable
	initial  archive.Latest // latest before the listing; zero if missing or unreadable
	streams  *tileReader
	walk     *tileWalk
	swept    map[string]error // by the objects whose findings were dropped; guarded by mu while tiles are read

	// These are nil unless the check is incremental.
	rotation *rotation
	shares   *shareHasher // for the current segment
}

// listing summarizes the objects in the store. Full tiles are only counted; the required ones are
// requested by name.
type listing struct {
	objects     int
	names       map[string]int64 // sizes of segments, window parts and singleton objects, by name
	manifests   []string         // names, ordered by tree size
	checkpoints []uint64         // sizes
	partial     []merkle.Tile
	tiles       [8]uint64 // number of full tiles, by level
	bundles     int
	newest      [8]uint64 // highest index of a full tile, by level
	bytes       int64     // total size of manifests and checkpoints
}

// CheckBucket reads and checks the whole archive in a bucket. It returns an error only if the check
// could not start, was overtaken or ctx is done; all other problems are in the report.
func CheckBucket(ctx context.Context, opts BucketOptions) (*Report, error) {
	b := newBucketChecker(ctx, opts)
	defer b.streams.wait()
	if err := b.begin(); err != nil {
		return nil, err
	}
	if err := b.listObjects(""); err != nil {
		return nil, fmt.Errorf("fsck: list %s: %w", opts.Store.Name(), err)
	}
	return b.runSteps(b.checkIdentity, b.checkPointers, b.checkManifests, b.checkCheckpoints,
		b.collectKeyUses, b.checkObjects, b.checkSubjectKeys, b.checkTiles, b.checkOrphans, b.checkConcurrentPublication)
}

func newBucketChecker(ctx context.Context, opts BucketOptions) *bucketChecker {
	b := &bucketChecker{store: opts.Store, keys: opts.Keys, retry: opts.Retry}
	b.checker = newChecker(ctx, Options{Dir: opts.Store.Name(), Progress: opts.Progress,
		WindowEntries: opts.WindowEntries, CacheBytes: opts.CacheBytes})
	b.guard = &b.mu
	b.revise = b.reviseSwept
	b.swept = make(map[string]error)
	b.advice = advice{segment: remedyObject, manifest: remedyArchiveManifest, all: remedyArchive}
	b.places = places{manifest: objstore.LatestName, segments: objstore.SegmentPrefix, log: objstore.SegmentPrefix}
	b.report.Archive = &ArchiveState{}
	b.streams = newTileReader(b)
	b.seen.names = make(map[string]int64)
	return b
}

// runSteps checks the listed archive, and completes the report.
func (b *bucketChecker) runSteps(steps ...func() error) (*Report, error) {
	if !b.holdsArchive() {
		return nil, fmt.Errorf("%w: %s", ErrNoArchive, b.store.Name())
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return nil, err
		}
		if err := b.ctx.Err(); err != nil {
			return nil, err
		}
	}
	if err := b.checkReplaced(); err != nil {
		return nil, err
	}
	r := b.report
	r.Checked.Bytes = b.done
	r.Clean = r.Damaged == 0 && r.Unread == 0
	return r, nil
}

func (b *bucketChecker) holdsArchive() bool {
	_, id := b.seen.names[objstore.LedgerName]
	_, latest := b.seen.names[objstore.LatestName]
	return id || latest || len(b.seen.manifests) > 0
}

// listObjects lists the objects whose names have the prefix.
func (b *bucketChecker) listObjects(prefix string) error {
	for after := ""; ; {
		var page objstore.Page
		err := b.retry.Do(b.ctx, func(ctx context.Context) (err error) {
			page, err = b.store.List(ctx, prefix, after, 0)
			return err
		})
		if err != nil {
			return err
		}
		for i := range page.Objects {
			b.classifyObject(&page.Objects[i])
		}
		b.seen.objects += len(page.Objects)
		after = page.Next
		if after == "" {
			b.report.Archive.Objects = b.seen.objects
			return nil
		}
	}
}

// classifyObject records an object according to its name.
func (b *bucketChecker) classifyObject(o *objstore.Object) {
	s := &b.seen
	switch {
	case o.Key == objstore.LedgerName || o.Key == objstore.LatestName || o.Key == objstore.CheckpointName || o.Key == objstore.TimeName,
		o.Key == objstore.OwnerName:
		s.names[o.Key] = o.Size
	case strings.HasPrefix(o.Key, objstore.SegmentPrefix):
		if _, err := objstore.ParseSegmentName(o.Key); err != nil {
			b.addCorruption(KindForeign, o.Key, 0, "", remedyForeign, "unexpected object among the segments")
			return
		}
		s.names[o.Key] = o.Size
	case strings.HasPrefix(o.Key, objstore.ManifestPrefix):
		if _, err := objstore.ParseManifestName(o.Key); err != nil {
			b.addCorruption(KindForeign, o.Key, 0, "", remedyForeign, "unexpected object among the manifests")
			return
		}
		s.manifests = append(s.manifests, o.Key)
		s.bytes += o.Size
	case strings.HasPrefix(o.Key, objstore.CheckpointPrefix):
		size, err := objstore.ParseCheckpointName(o.Key)
		if err != nil {
			b.addCorruption(KindForeign, o.Key, 0, "", remedyForeign, "unexpected object among the checkpoints")
			return
		}
		s.checkpoints = append(s.checkpoints, size)
		s.bytes += o.Size
	case strings.HasPrefix(o.Key, objstore.TilePrefix):
		b.classifyTile(o.Key)
	case o.Key == keybackup.RecordName, archive.IsWindowName(o.Key):
		s.names[o.Key] = o.Size
	case objstore.IsDigestListName(o.Key):
		s.objects-- // A list is not part of the archive, and the members that use it verify it.
	case strings.HasPrefix(o.Key, keybackup.Prefix):
	case strings.HasPrefix(o.Key, objstore.ScratchPrefix), strings.HasPrefix(o.Key, objstore.RecoveryPrefix):
	default:
		b.addNotice(KindForeign, o.Key, "move it elsewhere unless you put it here on purpose", "it is not part of the archive")
	}
}

func (b *bucketChecker) classifyTile(key string) {
	t, err := objstore.ParseTileName(key)
	switch {
	case err != nil || t.Level >= len(b.seen.tiles):
		b.addCorruption(KindForeign, key, 0, "", remedyForeign, "unexpected object among the tiles")
	case t.Level == merkle.EntryBundle:
		b.seen.bundles++
	case t.Width < merkle.TileWidth:
		b.seen.partial = append(b.seen.partial, t)
	default:
		b.seen.tiles[t.Level]++
		b.seen.newest[t.Level] = max(b.seen.newest[t.Level], t.Index)
	}
}

// measureTotal computes the number of bytes to read.
func (b *bucketChecker) measureTotal() {
	for i := range b.state.Segments {
		b.total += b.seen.names[b.state.Segments[i].Object.Name]
	}
	for level, size := 0, b.state.TreeSize; size > 0; level, size = level+1, size/merkle.TileWidth {
		b.total += int64(size * merkle.HashSize)
	}
}

// addUnreadable reports an object that could not be read, which implies nothing about its contents.
func (b *bucketChecker) addUnreadable(name string, err error) {
	if b.ctx.Err() != nil {
		return
	}
	b.addFinding(unreadableObject(name, err))
}

func unreadableObject(name string, err error) Finding {
	return Finding{Severity: Unreadable, Kind: KindUnreadable, File: name, Problem: err.Error(),
		Do: "check the store, its endpoint and the credentials, then run the check again"}
}

// updateCounts applies change to the report's counters under the lock.
func (b *bucketChecker) updateCounts(change func(*Checked)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	change(&b.report.Checked)
}

// objectOf returns the name of a segment's object.
func objectOf(s *manifest.Segment) string {
	if s.Object.Exists() {
		return s.Object.Name
	}
	return objstore.SegmentName(s.FirstSeq, s.LastSeq, s.Root)
}

// frontierRoot returns the root of a state's frontier. ok is false if the frontier is invalid.
func frontierRoot(s *manifest.State) (root merkle.Hash, ok bool) {
	f := new(tlog.Frontier)
	if s.TreeSize > 0 {
		var err error
		if f, err = tlog.UnmarshalFrontier(s.Frontier); err != nil {
			return root, false
		}
	}
	return f.Root(), f.Size() == s.TreeSize
}
