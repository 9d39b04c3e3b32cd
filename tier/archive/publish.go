package archive

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// HashReader is the ledger's local tree, which must cover the entries to be published.
// *ledger.Ledger implements it. It must be safe for concurrent use.
type HashReader interface {
	// RootAt returns the root of the first size entries, or merkle.ErrRange if there are fewer.
	RootAt(size uint64) (merkle.Hash, error)
	// TileHashes returns the hashes of a tile.
	TileHashes(t merkle.Tile) ([]merkle.Hash, error)
}

// Publication is the input to Publish.
type Publication struct {
	Identity   Identity        // as passed to Claim
	Cluster    string          // publishing cluster, which becomes the owner; may be empty
	State      *manifest.State // every segment must be cold; see ledger.Archive
	Checkpoint []byte          // checkpoint text at State.TreeSize, with any signatures
	Tree       HashReader
	Retry      objstore.Retry // per request; the zero value makes 3 attempts
	Parallel   int            // concurrent tile uploads; default 4; 1 starts no goroutines
	// IfVersion, if set, is the only version of "latest" to replace. It is 0 for an archive without one.
	IfVersion *uint64
}

// maxPointerAttempts limits how often Publish restarts after losing a race with another publisher.
const maxPointerAttempts = 4

// Publish publishes a state. It writes the tiles, checkpoint and manifest, then the "latest"
// pointer, then the checkpoint pointer. It is idempotent and may be retried after any error. If the
// state is already published, it completes any remaining steps and succeeds.
//
// It returns an *OwnerError if another cluster owns the archive, and a *ForeignError if the archive
// belongs to another ledger. It returns ErrBehind if the published state is newer or the local tree
// is shorter, and a *ConflictError if the published tree is not a prefix of the local tree. A
// corrupt object results in a *vfs.CorruptError. Other errors are ErrOvertaken, or come from the store or the tree.
func Publish(ctx context.Context, s objstore.Store, p Publication) error {
	w, err := newPublisher(s, p)
	if err != nil {
		return err
	}
	if err := w.withRetry(ctx, func(ctx context.Context) error { return checkIdentity(ctx, s, p.Identity) }); err != nil {
		return err
	}
	for range maxPointerAttempts {
		err := w.tryPublish(ctx)
		if !errors.Is(err, errPointerChanged) {
			return err
		}
	}
	return storeError(s, "publish", fmt.Errorf("%w repeatedly: other publishers are active", errPointerChanged))
}

// errPointerChanged means that a pointer changed after it was read.
var errPointerChanged = errors.New("the published state changed")

// publisher holds the state of one Publish call.
type publisher struct {
	store   objstore.Store
	p       Publication
	root    merkle.Hash // root of the state's entries
	encoded []byte      // encoded state
	latest  Latest      // Version is set when it is written
	note    []byte      // checkpoint as stored under its size; nil until known

	contestedMu sync.Mutex
	contested   []merkle.Tile // for Supplant: the tiles whose names another history has
}

func newPublisher(s objstore.Store, p Publication) (*publisher, error) {
	if p.Parallel <= 0 {
		p.Parallel = 4
	}
	w := &publisher{store: s, p: p}
	reject := func(err error) (*publisher, error) {
		return nil, fmt.Errorf("archive: inconsistent publication: %w", err)
	}
	c, _, err := tlog.ParseCheckpoint(string(p.Checkpoint))
	if err != nil {
		return reject(err)
	}
	if !p.Identity.HasOrigin(c.Origin) || c.Size != p.State.TreeSize {
		return reject(fmt.Errorf("the checkpoint is for %.200q at %d entries, but the state is for %.200q at %d", c.Origin, c.Size,
			p.Identity.Origin, p.State.TreeSize))
	}
	for _, err := range []error{p.State.Validate(), checkState(p.State, p.Identity.LedgerID), checkRoot(p.State, c.Root)} {
		if err != nil {
			return reject(err)
		}
	}
	if w.root, err = p.Tree.RootAt(c.Size); err != nil {
		return reject(err)
	}
	if w.root != c.Root {
		return reject(fmt.Errorf("the checkpoint has root %s, but the tree has root %s", c.Root, w.root))
	}
	w.encoded = p.State.Encode()
	sum := merkle.Hash(sha256.Sum256(w.encoded))
	w.latest = Latest{LedgerID: p.Identity.LedgerID, TreeSize: c.Size, Root: c.Root, Manifest: objstore.ManifestName(c.Size, sum),
		ManifestBytes: uint64(len(w.encoded)), ManifestSHA256: sum}
	return w, nil
}

func (w *publisher) treeSize() uint64 { return w.p.State.TreeSize }

func (w *publisher) withRetry(ctx context.Context, call func(context.Context) error) error {
	return w.p.Retry.Do(ctx, call)
}

// tryPublish makes one attempt, starting from the currently published state. It returns
// errPointerChanged if the published state changes concurrently.
func (w *publisher) tryPublish(ctx context.Context) error {
	var now Latest
	var etag string
	err := w.withRetry(ctx, func(ctx context.Context) (err error) {
		now, etag, err = readLatest(ctx, w.store)
		return err
	})
	if errors.Is(err, ErrNothingPublished) {
		now, err = Latest{}, nil
	}
	if err != nil {
		return err
	}
	if err := w.checkVersion(&now); err != nil {
		return err
	}
	if now.Version > 0 {
		if err := w.checkExtends(ctx, &now); err != nil {
			return err
		}
	}
	fresh := now.Manifest != w.latest.Manifest
	if fresh || w.isMissing(ctx, w.latest.Manifest) || w.isMissing(ctx, objstore.CheckpointNameAt(w.treeSize())) {
		if err := w.putObjects(ctx, now.TreeSize); err != nil {
			return err
		}
	}
	if fresh || now.Owner.Cluster != w.p.Cluster {
		if err := w.updateLatest(ctx, &now, etag); err != nil {
			return err
		}
	}
	return w.updateCheckpoint(ctx)
}

// checkVersion enforces Publication.IfVersion. An attempt whose response was lost may have published.
func (w *publisher) checkVersion(now *Latest) error {
	if w.p.IfVersion == nil || *w.p.IfVersion == now.Version || now.Manifest == w.latest.Manifest {
		return nil
	}
	return ErrOvertaken
}

// isMissing reports whether an object is known to be missing from the store.
func (w *publisher) isMissing(ctx context.Context, name string) bool {
	_, err := w.store.Head(ctx, name)
	return errors.Is(err, objstore.ErrNotFound)
}

// checkExtends returns an error unless the new state extends the published one.
func (w *publisher) checkExtends(ctx context.Context, now *Latest) error {
	if now.LedgerID != w.p.Identity.LedgerID {
		has := Identity{Format: format, LedgerID: now.LedgerID, Origin: w.p.Identity.Origin}
		return &ForeignError{Store: w.store.Name(), Has: has, Want: w.p.Identity}
	}
	if !now.Owner.Allows(w.p.Cluster) {
		return &OwnerError{Store: w.store.Name(), Owner: now.Owner, Own: w.p.Cluster}
	}
	own, err := w.p.Tree.RootAt(now.TreeSize)
	if errors.Is(err, merkle.ErrRange) {
		return fmt.Errorf("%w: the archive has %d entries, more than this ledger", ErrBehind, now.TreeSize)
	}
	if err != nil {
		return storeError(w.store, fmt.Sprintf("compute the root of %d entries", now.TreeSize), err)
	}
	if own != now.Root {
		return &ConflictError{Store: w.store.Name(), Object: objstore.LatestName, Size: now.TreeSize, Published: now.Root, Own: own}
	}
	if now.TreeSize > w.treeSize() {
		return fmt.Errorf("%w: the archive has %d entries, but the state to publish has %d", ErrBehind, now.TreeSize, w.treeSize())
	}
	if now.Manifest == w.latest.Manifest {
		return nil
	}
	return w.checkCompactions(ctx, now)
}

// checkCompactions returns an error if the new state has a segment that the published state has
// already compacted. The object of such a segment may have been deleted.
func (w *publisher) checkCompactions(ctx context.Context, now *Latest) error {
	var published *manifest.State
	err := w.withRetry(ctx, func(ctx context.Context) (err error) {
		published, err = readState(ctx, w.store, now)
		return err
	})
	if vfs.IsCorrupt(err) {
		return nil // the published manifest is unusable, so any state is an improvement
	}
	if err != nil {
		return err
	}
	segments := published.Segments
	for i := range w.p.State.Segments {
		g := &w.p.State.Segments[i]
		if g.FirstSeq >= now.TreeSize {
			break
		}
		for segments[0].LastSeq < g.FirstSeq {
			segments = segments[1:]
		}
		if segments[0].FirstSeq != g.FirstSeq {
			return fmt.Errorf("%w: segment %s has been compacted into %s", ErrBehind, tlog.SegmentID(g.FirstSeq, g.LastSeq),
				tlog.SegmentID(segments[0].FirstSeq, segments[0].LastSeq))
		}
	}
	return nil
}

// putObjects uploads everything that the "latest" object will reference, except the segments, which
// already exist. from is the published tree size.
func (w *publisher) putObjects(ctx context.Context, from uint64) (err error) {
	if err := w.putTiles(ctx, from); err != nil {
		return err
	}
	if w.note, err = w.putCheckpoint(ctx); err != nil {
		return err
	}
	err = w.putOnce(ctx, w.latest.Manifest, w.encoded)
	if errors.Is(err, objstore.ErrChanged) {
		return corruptError(w.store, w.latest.Manifest, "the existing object does not have the SHA-256 in its name; delete it")
	}
	return err
}

// putOnce uploads an object if it does not exist yet. It returns objstore.ErrChanged if the
// existing object has different contents.
func (w *publisher) putOnce(ctx context.Context, name string, data []byte) error {
	err := w.withRetry(ctx, func(ctx context.Context) error {
		_, _, err := objstore.PutSame(ctx, w.store, name, objstore.BytesBody(data), objstore.PutOptions{})
		return err
	})
	if err != nil {
		return storeError(w.store, "put "+name, err)
	}
	return nil
}
