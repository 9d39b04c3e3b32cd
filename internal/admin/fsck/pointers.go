package fsck

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkIdentity reads the archive's identity.
func (b *bucketChecker) checkIdentity() error {
	const lost = "the archive's identity"
	err := b.retry.Do(b.ctx, func(ctx context.Context) (err error) {
		b.identity, err = archive.ReadIdentity(ctx, b.store)
		return err
	})
	if errors.Is(err, objstore.ErrNotFound) {
		b.addCorruption(KindIdentity, objstore.LedgerName, 0, lost, remedyIdentity, "the object is missing")
		return nil
	}
	if !b.reportReadError(KindIdentity, objstore.LedgerName, lost, remedyIdentity, err) {
		b.hasID = true
		b.report.ClusterID, b.report.Archive.Origin = b.identity.LedgerID, b.identity.Origin
	}
	return nil
}

// reportReadError reports an error from reading a small object as corruption or as unreadable. It
// returns false if err is nil.
func (b *bucketChecker) reportReadError(kind, name, lost, do string, err error) bool {
	var corrupt *vfs.CorruptError
	switch {
	case err == nil:
		return false
	case errors.As(err, &corrupt):
		reason, _, _ := strings.Cut(corrupt.Reason, ";") // the rest is a remedy
		b.addCorruption(kind, name, corrupt.Offset, lost, do, "%s", reason)
	case errors.Is(err, archive.ErrFormat):
		b.addCorruption(kind, name, 0, lost, "use a version that supports the format, or see the documentation of an older one", "%v", err)
	default:
		b.addUnreadable(name, err)
	}
	return true
}

// checkPointers reads the pointer to the newest publication.
func (b *bucketChecker) checkPointers() error {
	const lost = "which manifest is the newest"
	read := func(ctx context.Context) (err error) {
		b.latest, err = archive.ReadLatest(ctx, b.store)
		return err
	}
	err := b.retry.Do(b.ctx, read)
	if errors.Is(err, archive.ErrNothingPublished) && len(b.seen.manifests) > 0 {
		if b.excuseAbsence(objstore.LatestName) {
			return nil
		}
		err = b.retry.Do(b.ctx, read) // The first publication may have completed since the first read.
	}

	switch {
	case errors.Is(err, archive.ErrNothingPublished) && len(b.seen.manifests) == 0:
		b.addNotice(KindNote, objstore.LatestName, "", "nothing has been published yet")
	case errors.Is(err, archive.ErrNothingPublished):
		b.addCorruption(KindPointer, objstore.LatestName, 0, lost, remedyMissing, "the object is missing")
	case !b.reportReadError(KindPointer, objstore.LatestName, lost, remedyPointer, err) && b.hasID &&
		b.latest.LedgerID != b.identity.LedgerID:
		b.addCorruption(KindPointer, objstore.LatestName, 0, lost, remedyArchive, "the pointer belongs to ledger %s, but %s says %s", b.latest.LedgerID,
			objstore.LedgerName, b.identity.LedgerID)
	}
	return nil
}

// checkManifests reads all manifests and selects the reference one. The reference is the manifest
// that latest points to. If that manifest is unusable, it is the newest intact one.
func (b *bucketChecker) checkManifests() error {
	if err := b.readNamedManifest(); err != nil {
		return err
	}
	named := b.latest.Manifest
	if b.state != nil {
		b.places.manifest = named
		if root, ok := frontierRoot(b.state); !ok || b.state.TreeSize != b.latest.TreeSize || root != b.latest.Root {
			b.addCorruption(KindPointer, objstore.LatestName, 0, "", remedyPointer,
				"the pointer records that %s has %d entries with root %s, but it has %d with %s",
				named, b.latest.TreeSize, b.latest.Root, b.state.TreeSize, root)
		}
	}

	// The names are ordered by tree size. For equal sizes, the one with fewer segments is newer.
	for _, name := range slices.Backward(b.seen.manifests) {
		if err := b.ctx.Err(); err != nil {
			return err
		}
		parsed, _ := objstore.ParseManifestName(name) // the name has been validated already
		isNeeded := b.state == nil || b.rotation.includesPublished(name, parsed.TreeSize)
		if name == named || !isNeeded {
			continue
		}
		s := b.readManifest(name)
		switch {
		case s == nil:
		case named == "" && (b.state == nil || (b.state.TreeSize == s.TreeSize && len(s.Segments) < len(b.state.Segments))):
			b.state, b.places.manifest = s, name
		case named != "" && s.TreeSize > b.latest.TreeSize:
			if !b.excuseLag(objstore.LatestName, name) {
				b.reportStale(b.latest.TreeSize, "it names a manifest of %d entries, but %s has %d: "+interrupted,
					b.latest.TreeSize, name, s.TreeSize)
			}
			if b.state == nil {
				b.state, b.places.manifest = s, name
			}
		case b.state == nil:
			b.state, b.places.manifest = s, name
		}
	}
	if b.state == nil {
		b.addNotice(KindNotChecked, objstore.SegmentPrefix, "",
			"without a manifest it is not known which segments there should be")
		return nil
	}
	if b.places.manifest != named {
		b.addNotice(KindNotChecked, b.places.manifest, "",
			"the remaining checks use this manifest, the newest intact one")
	}
	r := b.report
	r.Entries, r.Archive.Manifest = b.state.TreeSize, b.places.manifest
	if b.places.manifest == named {
		r.Archive.Version = b.latest.Version
	}
	b.checkState()
	b.measureTotal()
	return nil
}

// interrupted lists the possible causes of a stale pointer.
const interrupted = "a publication was interrupted, or an older object was restored"

// reportStale reports that latest is out of date: it points to a manifest of the given size, but
// the archive has more entries.
func (b *bucketChecker) reportStale(size uint64, problem string, args ...any) {
	lost := fmt.Sprintf("for readers of the archive, the entries from %d on", size)
	b.addCorruption(KindStale, objstore.LatestName, 0, lost, remedyPointer, problem, args...)
}

// readManifest reads and checks one manifest. It returns nil if the manifest is missing or corrupt.
func (b *bucketChecker) readManifest(name string) *manifest.State {
	lost := "nothing: a newer manifest is in use"
	if name == b.latest.Manifest || b.latest.Manifest == "" {
		lost = "which segments the ledger has"
	}
	data, err := b.readObject(name, ledger.MaxSnapshotBytes)
	if errors.Is(err, objstore.ErrNotFound) {
		b.addCorruption(KindManifest, name, 0, lost, remedyArchiveManifest, "the object is listed as the newest manifest but is missing")
		return nil
	}
	if b.reportReadError(KindManifest, name, lost, remedyArchiveManifest, err) {
		return nil
	}
	b.report.Archive.Manifests++
	if name == b.latest.Manifest && uint64(len(data)) != b.latest.ManifestBytes {
		b.addCorruption(KindPointer, objstore.LatestName, 0, "which segments the ledger has", remedyPointer,
			"the pointer records that %s has %d bytes, but it has %d", name, b.latest.ManifestBytes, len(data))
	}
	parsed, _ := objstore.ParseManifestName(name) // the name has been validated already
	sum := merkle.Hash(sha256.Sum256(data))
	s, err := manifest.Decode(data)
	if at := (*manifest.DecodeError)(nil); errors.As(err, &at) {
		b.addCorruption(KindManifest, name, at.Offset, lost, remedyArchiveManifest, "%s", at.Reason)
		return nil
	} else if err != nil {
		b.addCorruption(KindManifest, name, 0, lost, remedyArchiveManifest, "%v", err)
		return nil
	}
	switch {
	case [8]byte(sum[:8]) != parsed.SHA256 || (name == b.latest.Manifest && sum != b.latest.ManifestSHA256):
		b.addCorruption(KindManifest, name, 0, lost, remedyArchiveManifest,
			"the manifest's SHA-256 is %s, which does not match its name: it was replaced by another manifest", sum)
		return nil
	case parsed.TreeSize != s.TreeSize:
		b.addCorruption(KindManifest, name, 0, lost, remedyArchiveManifest, "the manifest has %d entries, but its name says %d", s.TreeSize,
			parsed.TreeSize)
		return nil
	case b.hasID && s.ClusterID != b.identity.LedgerID:
		b.addCorruption(KindManifest, name, 0, lost, remedyArchive, "the manifest belongs to ledger %s, but %s says %s", s.ClusterID, objstore.LedgerName,
			b.identity.LedgerID)
	}
	return s
}

// checkState decodes the parts of the manifest that manifest.Decode leaves opaque.
func (b *bucketChecker) checkState() {
	const lost = "the state needed to restore a cluster"
	name := b.places.manifest
	if err := b.checkWindow(lost); err != nil {
		b.addCorruption(KindManifest, name, 0, lost, remedyArchiveManifest, "invalid idempotency window: %v", err)
	}
	if _, ok := frontierRoot(b.state); !ok {
		b.addCorruption(KindManifest, name, 0, lost, remedyArchiveManifest, "the manifest's ledger tree frontier is not valid "+
			"for %d entries",
			b.state.TreeSize)
	}
	for i := range b.state.Segments {
		if s := &b.state.Segments[i]; !s.Object.Exists() {
			b.addCorruption(KindManifest, name, 0, lostOf(s), remedyArchiveManifest, "the manifest lists no object for segment %s", idOf(s))
		}
	}
}

// checkWindow reports a part of the idempotency window that cannot be read. It returns an error if the
// window is malformed.
func (b *bucketChecker) checkWindow(lost string) error {
	w, err := archive.ParseWindow(b.state.Idempotency)
	if err != nil {
		return err
	}
	if b.rotation != nil && len(w.Parts) > 0 {
		b.checkWindowShare(w, lost)
		return nil
	}
	whole, err := w.Read(b.ctx, b.store)
	name := archive.WindowPrefix
	if corrupt, ok := errors.AsType[*vfs.CorruptError](err); ok {
		name = strings.TrimPrefix(corrupt.File, b.store.Name()+"/")
	}
	if b.reportReadError(KindManifest, name, lost, remedyWindow, err) {
		return nil
	}
	_, err = manifest.CountKeyedWrites(whole)
	return err
}

// checkCheckpoints reads all checkpoints. Those up to the manifest's size are compared with the
// tree later.
func (b *bucketChecker) checkCheckpoints() error {
	b.findUnlistedCheckpoint()

	var own []byte // the checkpoint at the manifest's size
	for _, size := range b.checkpointSizes() {
		if err := b.ctx.Err(); err != nil {
			return err
		}
		note, c, ok := b.readCheckpoint(objstore.CheckpointNameAt(size))
		if !ok {
			continue
		}
		name := objstore.CheckpointNameAt(size)
		switch {
		case c.Size != size:
			b.addCorruption(KindCheckpoint, name, 0, "", remedyArchive, "the checkpoint covers %d entries", c.Size)
		case b.state == nil:
		case size > b.state.TreeSize:
			b.addNotice(KindLeftOver, name, "nothing: the next publication reuses it if it matches",
				"it covers more entries than the newest manifest, which has %d: a publication was interrupted",
				b.state.TreeSize)
		default:
			if size == b.state.TreeSize {
				own = note
			}
			b.commands.checks = append(b.commands.checks, ledgerRoot{size: size, root: c.Root, by: name})
		}
	}
	if b.state == nil {
		return nil
	}
	name := objstore.CheckpointNameAt(b.state.TreeSize)
	if !slices.Contains(b.seen.checkpoints, b.state.TreeSize) {
		b.addCorruption(KindCheckpoint, name, 0, "the root against which the newest manifest is verified", remedyPointer,
			"the object is missing")
	}
	b.checkNewest(own)
	return nil
}

// findUnlistedCheckpoint adds the manifest's checkpoint to the listing, if it was published after that.
func (b *bucketChecker) findUnlistedCheckpoint() {
	if b.state == nil || slices.Contains(b.seen.checkpoints, b.state.TreeSize) {
		return
	}
	if _, err := b.sizeOf(objstore.CheckpointNameAt(b.state.TreeSize)); !errors.Is(err, objstore.ErrNotFound) {
		b.seen.checkpoints = append(b.seen.checkpoints, b.state.TreeSize) // Reading it reports any other error.
	}
}

// checkpointSizes returns the sizes of all checkpoints to check, in ascending order. These are the
// listed checkpoints plus one for each manifest. Every manifest must have a checkpoint, because the
// checkpoint is written first and never deleted. A missing checkpoint for the reference manifest is
// reported separately.
func (b *bucketChecker) checkpointSizes() []uint64 {
	sizes := slices.Clone(b.seen.checkpoints)
	for _, name := range b.seen.manifests {
		if p, err := objstore.ParseManifestName(name); err == nil && (b.state == nil || p.TreeSize != b.state.TreeSize) {
			sizes = append(sizes, p.TreeSize)
		}
	}
	slices.Sort(sizes)
	return slices.DeleteFunc(slices.Compact(sizes), func(size uint64) bool {
		isNewest := b.state != nil && size == b.state.TreeSize
		return !isNewest && !b.rotation.includesPublished(objstore.CheckpointNameAt(size), size)
	})
}

// checkNewest checks the checkpoint object that each publication overwrites as its last step.
func (b *bucketChecker) checkNewest(own []byte) {
	const name = objstore.CheckpointName
	size := b.state.TreeSize
	if _, err := b.sizeOf(name); errors.Is(err, objstore.ErrNotFound) && b.excuseAbsence(name) {
		return
	}

	note, c, ok := b.readCheckpoint(name)
	isLagging := ok && c.Size < size
	isLagExcused := isLagging && b.excuseLag(name, objstore.LatestName)
	if isLagging && !isLagExcused {
		note, c, ok = b.readCheckpoint(name) // The publication may have completed since the first read.
	}
	if !ok {
		return
	}

	b.report.Archive.CheckpointSize, b.report.Archive.CheckpointRoot = c.Size, c.Root.String()
	switch {
	case isLagExcused:
		// The same checkpoint has been checked under its size.
	case c.Size > size:
		b.reportStale(size, "the newest checkpoint covers %d entries, but the manifest has %d: it is an older manifest", c.Size,
			size)
	case c.Size < size:
		b.addCorruption(KindStale, name, 0, "nothing: the newest manifest has its own checkpoint", remedyPointer,
			"the checkpoint covers %d entries, but the newest manifest has %d: "+interrupted, c.Size, size)
	case own != nil && !bytes.Equal(own, note):
		b.addCorruption(KindCheckpoint, name, int64(differAt(own, note)), "", remedyPointer, "the checkpoint differs from %s",
			objstore.CheckpointNameAt(size))
	default:
		b.commands.checks = append(b.commands.checks, ledgerRoot{size: c.Size, root: c.Root, by: name})
	}
}

func (b *bucketChecker) readCheckpoint(name string) (note []byte, c tlog.Checkpoint, ok bool) {
	const lost = "the checkpoint against which readers verify the ledger's root"
	note, err := b.readObject(name, tlog.MaxCheckpointBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		b.addCorruption(KindCheckpoint, name, 0, lost, remedyMissing, "the object is missing")
		return nil, c, false
	case err != nil:
		b.addUnreadable(name, err)
		return nil, c, false
	}
	if c, _, err = tlog.ParseCheckpoint(string(note)); err != nil {
		b.addCorruption(KindCheckpoint, name, 0, lost, remedyPointer, "%v", err)
		return nil, c, false
	}
	b.report.Archive.Checkpoints++
	if b.hasID && !b.identity.HasOrigin(c.Origin) {
		b.addCorruption(KindCheckpoint, name, 0, lost, remedyArchive, "the checkpoint's origin is %q, but %s says %q", c.Origin, objstore.LedgerName,
			b.identity.Origin)
	}
	return note, c, true
}
