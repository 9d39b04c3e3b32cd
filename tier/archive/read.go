package archive

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// Published is the newest published state of a ledger. Its parts have been checked against each
// other. Its segments have not been read.
type Published struct {
	Identity   Identity
	State      *manifest.State // every segment is cold and references its object
	Checkpoint tlog.Checkpoint // at State.TreeSize
	Note       []byte          // stored checkpoint, with its signatures
	Name       string          // manifest object name
	SHA256     merkle.Hash     // manifest hash
	Version    uint64          // see Latest.Version
	Owner      Owner           // the publishing cluster; readers can ignore it
	Window     Window          // the idempotency window as stored

	keyChanges []string
}

// Read returns the newest published state. It returns ErrNothingPublished, ErrFormat, a
// *vfs.CorruptError that names the missing or corrupt object and a remedy, or a store error, which
// implies nothing about the archive. If ledger.json is missing, the identity is derived from the state.
// If the state is swept while Read reads it, Read continues with the newer one, as Follow does.
func Read(ctx context.Context, s objstore.Store) (p *Published, err error) {
	err = Follow(ctx, s, func() error {
		latest, _, err := readLatest(ctx, s)
		if err != nil {
			return err
		}
		p, err = ReadVersion(ctx, s, latest)
		return ExplainReplaced(ctx, s, latest, err)
	})
	return p, err
}

// ReadVersion is like Read but reads the state that latest references.
func ReadVersion(ctx context.Context, s objstore.Store, latest Latest) (*Published, error) {
	p, err := ReadWithoutWindow(ctx, s, latest)
	if err != nil {
		return nil, err
	}
	p.State.Idempotency, err = p.Window.Read(ctx, s)
	if err != nil {
		return nil, err
	}
	return p, nil
}

// ReadWithoutWindow is like ReadVersion, but leaves the state's idempotency window empty, which can
// save hundreds of requests. The result must not be restored.
func ReadWithoutWindow(ctx context.Context, s objstore.Store, latest Latest) (*Published, error) {
	id, err := ReadIdentity(ctx, s)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		id = Identity{Format: format, LedgerID: latest.LedgerID} // readCheckpoint completes it
	case err != nil:
		return nil, err
	case latest.LedgerID != id.LedgerID:
		return nil, corruptError(s, objstore.LatestName, "the object belongs to ledger %.64s, but %s has %.64s; "+
			"restore the correct object",
			latest.LedgerID, objstore.LedgerName, id.LedgerID)
	}
	p := &Published{Identity: id, Name: latest.Manifest, SHA256: latest.ManifestSHA256, Version: latest.Version,
		Owner: latest.Owner}
	if p.State, err = readState(ctx, s, &latest); err != nil {
		return nil, err
	}
	if p.Window, err = ParseWindow(p.State.Idempotency); err != nil {
		return nil, corruptError(s, p.Name, "%v; %s", err, restoreObjectAdvice)
	}
	p.State.Idempotency = nil
	if err := p.readCheckpoint(ctx, s, &latest); err != nil {
		return nil, err
	}
	return p, p.cutKeyChanges()
}

// firstOrigin returns the origin that a lost ledger.json had. Only a ledger with a signing state can
// have changed its origin.
func firstOrigin(state *manifest.State, c tlog.Checkpoint) string {
	if signing, err := sign.Decode(state.Setting("signing")); err == nil && signing != nil {
		return signing.First
	}
	return c.Origin
}

// restoreObjectAdvice is the remedy for an immutable object, of which the store has no other copy.
const restoreObjectAdvice = "restore the object from a copy of the bucket, or have a running cluster publish again"

// readState reads the manifest that latest references, verifies its SHA-256 and checks it against
// latest.
func readState(ctx context.Context, s objstore.Store, latest *Latest) (*manifest.State, error) {
	name := latest.Manifest
	b, err := readObject(ctx, s, name, int64(latest.ManifestBytes))
	if err != nil {
		return nil, err
	}
	if sum := sha256.Sum256(b); sum != latest.ManifestSHA256 || uint64(len(b)) != latest.ManifestBytes {
		return nil, corruptError(s, name, "the object's %d bytes have SHA-256 %x, but %s records %d bytes with %s; %s", len(b), sum, objstore.LatestName,
			latest.ManifestBytes, latest.ManifestSHA256, restoreObjectAdvice)
	}
	state, err := manifest.Decode(b)
	if err == nil {
		err = checkState(state, latest.LedgerID)
	}
	if err == nil && state.TreeSize != latest.TreeSize {
		err = fmt.Errorf("the manifest has %d entries, but %s records %d", state.TreeSize, objstore.LatestName, latest.TreeSize)
	}
	if err == nil {
		err = checkRoot(state, latest.Root)
	}
	if err != nil { // the content is exactly what was published
		return nil, corruptError(s, name, "%v; the manifest was already invalid when it was published, so have a running cluster publish again", err)
	}
	return state, nil
}

// checkState checks that a state is valid for an archive. Every segment must be cold and have an
// object named after it.
func checkState(state *manifest.State, ledgerID string) error {
	if state.ClusterID != ledgerID {
		return fmt.Errorf("the manifest belongs to ledger %.64s, not %.64s", state.ClusterID, ledgerID)
	}
	if state.TreeSize == 0 {
		return errors.New("the manifest has no entries")
	}
	for i := range state.Segments {
		g := &state.Segments[i]
		if g.Tier != manifest.Cold || g.Bytes != g.Object.Bytes {
			return fmt.Errorf("segment %s is not a cold segment", tlog.SegmentID(g.FirstSeq, g.LastSeq))
		}
		if p, err := objstore.ParseSegmentName(g.Object.Name); err != nil || p.First() != objstore.SegmentName(g.FirstSeq, g.LastSeq, g.Root) {
			return fmt.Errorf("segment %s has the object %.80q, whose name does not match the segment", tlog.SegmentID(g.FirstSeq, g.LastSeq),
				g.Object.Name)
		}
	}
	return nil
}

// checkRoot checks a state's frontier against the root of its entries.
func checkRoot(state *manifest.State, root merkle.Hash) error {
	f, err := tlog.UnmarshalFrontier(state.Frontier)
	if err != nil {
		return err
	}
	if f.Size() != state.TreeSize || f.Root() != root {
		return fmt.Errorf("the manifest's frontier gives root %s of %d entries, not %s of %d", f.Root(), f.Size(), root, state.TreeSize)
	}
	return nil
}

// readCheckpoint reads the checkpoint for the state's size. Except during Supplant, it does not use
// the checkpoint pointer, which is updated last and may lag.
func (p *Published) readCheckpoint(ctx context.Context, s objstore.Store, latest *Latest) error {
	name := objstore.CheckpointNameAt(latest.TreeSize)
	b, err := readObject(ctx, s, name, tlog.MaxCheckpointBytes)
	if err != nil {
		return err
	}
	c, _, err := tlog.ParseCheckpoint(string(b))
	if err != nil {
		return corruptError(s, name, "%v; %s", err, restoreObjectAdvice)
	}
	if c.Size == latest.TreeSize && c.Root != latest.Root {
		note, err := readSupplantingCheckpoint(ctx, s)
		if err != nil {
			return err
		}
		if pointer, _, err := tlog.ParseCheckpoint(string(note)); err == nil && pointer.Root == latest.Root {
			c, b = pointer, note
		}
	}
	if p.Identity.Origin == "" {
		p.Identity.Origin = firstOrigin(p.State, c)
	}
	if !p.Identity.HasOrigin(c.Origin) || c.Size != latest.TreeSize || c.Root != latest.Root {
		return corruptError(s, name, "the checkpoint has origin %.200q and root %s at %d entries, but the manifest "+
			"has root %s and origin %.200q at %d; %s",
			c.Origin, c.Root, c.Size, latest.Root, p.Identity.Origin, latest.TreeSize, restoreObjectAdvice)
	}
	p.Checkpoint, p.Note = c, b
	return nil
}

// readSupplantingCheckpoint returns the checkpoint pointer if a take-over is unfinished, and otherwise nil.
// Supplant keeps the new checkpoint there while the old history has one of the same size.
func readSupplantingCheckpoint(ctx context.Context, s objstore.Store) ([]byte, error) {
	isUnfinished, err := HasUnfinishedRewind(ctx, s)
	if err != nil || !isUnfinished {
		return nil, err
	}
	return readObject(ctx, s, objstore.CheckpointName, tlog.MaxCheckpointBytes)
}

// readObject reads an object that must exist.
func readObject(ctx context.Context, s objstore.Store, name string, limit int64) ([]byte, error) {
	b, _, err := objstore.ReadAll(ctx, s, name, limit)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil, corruptError(s, name, "the object is missing; %s", restoreObjectAdvice)
	case isCorruption(err):
		return nil, corruptError(s, name, "%v; %s", err, restoreObjectAdvice)
	case err != nil:
		return nil, storeError(s, "read "+name, err)
	}
	return b, nil
}
