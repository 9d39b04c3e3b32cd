package backup

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// maxIdleSnapshots limits consecutive failed snapshots that copy no segment. maxSnapshots
	// limits the total number of attempts.
	maxIdleSnapshots = 3
	maxSnapshots     = 100
)

// ErrEmpty indicates that the ledger has no entries. An archive cannot be empty.
var ErrEmpty = errors.New("the ledger has no entries yet, so there is nothing to back up")

// Options configures Take.
type Options struct {
	Client *client.Client // of the ledger; required
	Keys   KeyOptions
	// TakeOver makes the ledger's cluster the owner, even if the backup has another owner.
	TakeOver bool
	// DiscardFormer lets a take-over delete the backup's entries that the ledger lacks.
	DiscardFormer bool
	// PruneAfter, if positive, deletes the objects that have been superseded for that long.
	PruneAfter time.Duration
	// Scratch creates a temporary file, for the tree's hashes and for each segment in turn. The
	// default is NewScratch.
	Scratch func() (archive.Scratch, error)
	// Recheck re-reads the objects of earlier backups and replaces corrupt ones. By default, only
	// their metadata is compared with the manifest.
	Recheck bool
	// Progress, if set, receives the number of the ledger's bytes that are in the backup.
	Progress func(done, total int64)
	// Retrying, if set, receives the error that caused another snapshot to be requested.
	Retrying func(error)
	// Warn, if set, receives problems that do not fail the backup.
	Warn func(string)
}

// Result describes a completed backup.
type Result struct {
	*archive.Published       // as read back from the store
	Copied             int   // segments copied from the ledger
	Bytes              int64 // their total size
	PrunedBytes        int64
	Discarded          uint64     // entries of another history, by Options.DiscardFormer
	Keys               *KeyResult // nil if the ledger has no subjects
	// KeptUntil is the end of the wait in which the backup keeps a former owner's data, or zero.
	KeptUntil time.Time
}

// backupRun is the state of one attempt of Take, which begins with reading the store.
type backupRun struct {
	Options
	store objstore.Store
	retry objstore.Retry
	// before is the store's previous publication, or nil.
	before *archive.Published
	// broken points to the previous publication if that is corrupt, and is otherwise zero.
	broken archive.Latest
	// rewinding is store, once this run has begun to discard a history.
	rewinding *rewindingStore
	// objects holds the segments in the store, by name. A zero Object has not been verified yet.
	objects   map[string]manifest.Object
	parts     map[string]bool // true for the window parts in the store, by name
	lostTiles []merkle.Tile   // of before
	// mustRewind indicates that a take-over has to discard a publication, or what another history has left.
	mustRewind bool
	// hasUnfinishedRewind indicates that an earlier take-over has left objects of two histories.
	hasUnfinishedRewind bool
	keys                keyBackup
	result              Result
}

// Take updates the backup in store to include every write acknowledged before the call. After an
// error, another call reuses the segments already copied. It returns ErrEmpty, a *DiscardError, or
// an error from archive.Read, archive.Publish or the node. If it has published the entries, but the
// subject keys are not up to date or the checkpoint is unsigned, it returns both a Result and an error.
func Take(ctx context.Context, store objstore.Store, opts Options) (*Result, error) {
	if opts.Scratch == nil {
		opts.Scratch = NewScratch
	}
	if opts.Warn == nil {
		opts.Warn = func(string) {}
	}

	for range maxRuns {
		t := &backupRun{Options: opts, store: store, keys: keyBackup{KeyOptions: opts.Keys, backup: store}}
		result, err := t.run(ctx)
		if !errors.Is(err, archive.ErrOvertaken) {
			return result, err
		}
	}
	return nil, fmt.Errorf("other backups of %s have finished first %d times; run fewer at the same time", store.Name(), maxRuns)
}

func (t *backupRun) run(ctx context.Context) (*Result, error) {
	if err := t.retry.Do(ctx, t.scanStore); err != nil {
		return nil, err
	}
	if err := t.keys.open(ctx, t.Recheck); err != nil {
		return nil, err
	}
	if err := t.publish(ctx); err != nil {
		return nil, err
	}
	var incomplete error
	if keybackup.HasSubjects(t.result.State) {
		t.result.Keys, incomplete = &t.keys.result, t.keys.incompleteError(t.result.State.TreeSize)
	}
	if err := CheckSigned(t.result.Published); err != nil {
		incomplete = errors.Join(incomplete, fmt.Errorf("the backup has all %d entries, but %w; "+
			"see signing.problem in /health, and back up again once a member signs", t.result.State.TreeSize, err))
	}
	if err := t.removeObsolete(ctx); err != nil {
		return nil, errors.Join(incomplete, err)
	}
	if incomplete == nil {
		t.confirm(ctx)
	}
	return &t.result, incomplete
}

// confirm reports the completed backup to the ledger.
func (t *backupRun) confirm(ctx context.Context) {
	if err := t.Client.ConfirmBackup(ctx); err != nil {
		t.Warn("the backup is complete, but the ledger could not record its time: " + err.Error())
	}
}

// publish requests snapshots until it has published one.
func (t *backupRun) publish(ctx context.Context) error {
	for n, idle := 1, 0; ; n++ {
		copied := t.result.Copied + t.keys.result.Copied
		err := t.takeSnapshot(ctx)
		if err == nil {
			return nil
		}
		idle++
		if t.result.Copied+t.keys.result.Copied > copied {
			idle = 0
		}
		if ctx.Err() != nil || !errors.As(err, new(retryError)) || idle == maxIdleSnapshots || n == maxSnapshots {
			return cmp.Or(ctx.Err(), err)
		}
		if t.Retrying != nil {
			t.Retrying(err)
		}
	}
}

// removeObsolete removes erased keys and prunes the backup.
func (t *backupRun) removeObsolete(ctx context.Context) error {
	if t.result.Keys != nil {
		if err := t.keys.finish(ctx, t.Warn); err != nil {
			return err
		}
	}
	if until := t.result.KeptUntil; !until.IsZero() {
		t.Warn(fmt.Sprintf("until %s, older segments and subject keys are kept for the former owner of this cluster's stores; "+
			"the first backup after that removes the erased keys and prunes", until.UTC().Format(time.RFC3339)))
		return nil
	}
	if s, err := erasure.DecodeState(t.result.State.Setting(erasure.Setting)); err == nil && len(s.Pending) > 0 {
		t.Warn(fmt.Sprintf("%s pending, so those keys are kept; the first backup after their destruction removes them",
			humanize.Count(len(s.Pending), "erasure is", "erasures are")))
	}
	if t.PruneAfter <= 0 {
		return nil
	}
	pruned, err := prune(ctx, t.store, t.result.Published, t.PruneAfter)
	t.result.PrunedBytes = pruned.bytes
	if err != nil {
		return fmt.Errorf("the backup is complete, but pruning failed: %w", err)
	}
	if pruned.locked > 0 {
		t.Warn("some superseded objects are under retention; a later backup prunes them")
	}
	return nil
}

// publishedSize returns the number of entries in the publication that a snapshot must extend.
func (t *backupRun) publishedSize() uint64 {
	if t.before == nil || t.TakeOver {
		return 0
	}
	return t.before.State.TreeSize
}

// publishedVersion returns the version of the publication that this run replaces, or 0.
func (t *backupRun) publishedVersion() uint64 {
	if t.before == nil {
		return t.broken.Version
	}
	return t.before.Version
}

// knownLeaves returns the number of entries up to which the backup has all leaf hashes. A snapshot has the
// later ones, and all higher hashes.
func (t *backupRun) knownLeaves() uint64 {
	if t.hasUnfinishedRewind {
		return 0 // Any tile may be the other history's.
	}

	known := t.publishedSize()
	for _, tile := range t.lostTiles {
		if tile.Level == 0 {
			known = min(known, tile.Index*merkle.TileWidth)
		}
	}
	return known
}

// takeSnapshot copies and publishes one snapshot.
func (t *backupRun) takeSnapshot(ctx context.Context) error {
	leaves, err := t.Scratch()
	if err != nil {
		return err
	}
	defer leaves.Close()
	body, err := t.Client.SnapshotFor(ctx, t.request())
	if err != nil {
		return err
	}
	defer body.Close()
	in := receiver{tar.NewReader(body)}
	var from sourceInfo
	p, err := t.acceptSnapshot(in, leaves, &from)
	if err != nil {
		return err
	}
	t.result.KeptUntil = from.KeptUntil
	hasSubjects := keybackup.HasSubjects(p.State)
	hasKeys := hasSubjects && t.keys.copy != nil
	if hasSubjects && !hasKeys && t.keys.isMoving() {
		return t.keys.failure
	}
	if err := t.planRewind(ctx, p); err != nil {
		return err
	}
	if t.TakeOver {
		if err := t.retry.Do(ctx, func(ctx context.Context) error { return t.checkDiscard(ctx, p) }); err != nil {
			return err
		}
	}
	if err := t.claimStores(ctx, &from, hasKeys); err != nil {
		return err
	}
	if err := t.retry.Do(ctx, func(ctx context.Context) error { return archive.Claim(ctx, t.store, p.Identity) }); err != nil {
		return err
	}
	t.warnIfUnconditional(ctx)
	// Copying the keys already discards the erasures of the other history.
	if err := t.markRewind(ctx); err != nil {
		return err
	}
	if hasKeys {
		if err := t.copyKeys(ctx, in, &from); err != nil {
			return t.keys.leaveOut(err)
		}
	}
	if err := t.copyWindow(ctx, in, p.State); err != nil {
		return err
	}
	if err := t.copySegments(ctx, in, p.State.Segments); err != nil {
		return err
	}
	if err := t.verifyFound(ctx, p.State.Segments); err != nil {
		return err
	}
	if hasSubjects {
		if err := t.keys.writeRecord(ctx, p.State.TreeSize); err != nil {
			return err
		}
	}
	// The first mark may have lapsed while the segments were copied.
	if err := t.markRewind(ctx); err != nil {
		return err
	}
	assignObjects(p.State, t.objects)
	p.IfVersion = new(t.publishedVersion())
	if err := t.deleteBroken(ctx, &p); err != nil {
		return err
	}
	publish := t.extendHistory
	if t.hasTwoHistories() {
		publish = t.replaceHistory
	}
	if err := publish(ctx, p); err != nil {
		return err
	}
	return t.retry.Do(ctx, func(ctx context.Context) (err error) {
		t.result.Published, err = readPublished(ctx, t.store)
		return err
	})
}

// extendHistory publishes p after the backup's publication.
func (t *backupRun) extendHistory(ctx context.Context, p archive.Publication) error {
	if err := archive.ReplaceTiles(ctx, t.store, p, t.lostTiles); err != nil {
		return err
	}

	err := archive.Publish(ctx, t.store, p)
	switch {
	case errors.Is(err, archive.ErrBehind): // for example, a member that has not compacted yet
		return retryError{&HistoryError{err}}
	case !errors.As(err, new(*archive.ConflictError)): // success, or a failure that says nothing about the history
		return err
	case t.TakeOver: // with what an interrupted backup has left
		t.mustRewind = true
		return retryError{err}
	}
	return &HistoryError{err}
}

// request describes the existing backup.
func (t *backupRun) request() client.BackupRequest {
	r := client.BackupRequest{Entries: t.knownLeaves(), Objects: slices.Collect(maps.Keys(t.objects)), SplitWindow: true, Confirms: true}
	for name, has := range t.parts {
		if has {
			r.Objects = append(r.Objects, name)
		}
	}
	t.keys.request(&r, t.TakeOver)
	return r
}

// acceptSnapshot reads the files that precede the segments, and rejects a snapshot that does not
// extend the backup.
func (t *backupRun) acceptSnapshot(in receiver, leaves spoolFile, from *sourceInfo) (p archive.Publication, err error) {
	p, err = in.readPublication(from)
	switch {
	case err != nil:
		return p, err
	case p.State.TreeSize == 0:
		return p, ErrEmpty
	case t.before != nil && t.before.Identity.LedgerID != p.Identity.LedgerID:
		return p, &archive.ForeignError{Store: t.store.Name(), Has: t.before.Identity, Want: p.Identity}
	case p.State.TreeSize < t.publishedSize():
		return p, retryError{&HistoryError{fmt.Errorf("%w: %s has %d entries, but the node has %d", archive.ErrBehind, t.store.Name(),
			t.publishedSize(), p.State.TreeSize)}}
	}
	hashes, err := in.readTree(leaves, t.knownLeaves(), p.State.TreeSize)
	if err != nil {
		return p, err
	}
	p.Tree, err = hashes, hashes.verifyCheckpoint(p.Checkpoint)
	if err != nil {
		return p, err
	}
	if t.publishedSize() == 0 {
		return p, nil
	}
	root, err := hashes.RootAt(t.publishedSize())
	if was := t.before.Checkpoint; err == nil && root != was.Root {
		err = &HistoryError{fmt.Errorf("the first %d entries in %s differ from this ledger's: the two have diverged", was.Size, t.store.Name())}
	}
	return p, err
}

// assignObjects makes s refer to exactly the given objects. Segments with an object become cold,
// and all other segments become local. As in every archive, pending compactions are dropped and
// will be planned again.
func assignObjects(s *manifest.State, objects map[string]manifest.Object) {
	named := make(map[string]manifest.Object, len(s.Segments))
	for i := range s.Segments {
		g := &s.Segments[i]
		g.Tier, g.Object = manifest.Local, objects[objectName(g)]
		if g.Object.Exists() {
			g.Tier, g.Bytes, named[g.Object.Name] = manifest.Cold, g.Object.Bytes, g.Object
		}
	}
	for i := range s.Recorded {
		r := &s.Recorded[i]
		r.Object = named[objstore.SegmentName(r.FirstSeq, r.LastSeq, r.Root)]
	}
	s.Merges = nil
}
