package fsck

import (
	"errors"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// This file keeps the publications and the sweep of a running ledger from looking like damage.

// maxRereads limits how often the check moves to a newer manifest, because the one before was swept.
const maxRereads = 8

// excuseSwept reports whether a finding is about an object that was swept during the check. It is safe for
// concurrent use.
func (b *bucketChecker) excuseSwept(f Finding) bool {
	if f.Severity == Notice || !archive.IsSwept(b.ctx, b.store, f.File) {
		return false
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.swept == nil {
		b.swept = make(map[string]bool)
	}
	b.swept[f.File] = true
	return true
}

// readNamedManifest reads the manifest that latest names. If that has been swept, it reads latest again.
func (b *bucketChecker) readNamedManifest() error {
	for range maxRereads {
		if b.latest.Manifest == "" {
			return nil
		}
		b.state = b.readManifest(b.latest.Manifest)
		if !b.swept[b.latest.Manifest] {
			return nil
		}
		if err := b.checkPointers(); err != nil {
			return err
		}
	}
	return archive.ErrSwept
}

// readTile returns a tile's bytes, and the name of the object that they or the error come from. For a partial
// tile that has been swept, it reads the beginning of the full tile, so that the check stays complete.
func (b *bucketChecker) readTile(t merkle.Tile) (data []byte, name string, err error) {
	name = objstore.TileName(t)
	data, err = b.readObject(name, tileBytes)
	if !errors.Is(err, objstore.ErrNotFound) || !archive.IsSwept(b.ctx, b.store, name) {
		return data, name, err
	}

	name = objstore.TileName(merkle.Tile{Level: t.Level, Index: t.Index, Width: merkle.TileWidth})
	data, err = b.readObject(name, tileBytes)
	return data[:min(len(data), t.Width*merkle.HashSize)], name, err
}

// checkConcurrentPublication withdraws the findings about stale pointers if a publication during the check
// explains them. It also reports the swept objects whose replacements the check has not read.
func (b *bucketChecker) checkConcurrentPublication() error {
	b.reportSwept(objstore.SegmentPrefix, "%d segments were compacted and deleted during the check")
	b.reportSwept(archive.WindowPrefix, "%d parts of the idempotency window were replaced and deleted during the check")

	if b.latest.Version == 0 {
		return nil
	}
	now, err := archive.ReadLatest(b.ctx, b.store)
	if err != nil || now.Version <= b.latest.Version {
		return nil
	}

	r := b.report
	before := len(r.Findings)
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool { return f.Kind == KindStale })
	r.Damaged -= before - len(r.Findings)

	b.addNotice(KindNote, objstore.LatestName, "", "version %d was published during the check of version %d",
		now.Version, b.latest.Version)
	return nil
}

// reportSwept adds a notice if objects with a prefix were swept. problem formats their number.
func (b *bucketChecker) reportSwept(prefix, problem string) {
	n := 0
	for name := range b.swept {
		if strings.HasPrefix(name, prefix) {
			n++
		}
	}
	if n > 0 {
		b.addNotice(KindNotChecked, prefix, "check again", problem, n)
	}
}
