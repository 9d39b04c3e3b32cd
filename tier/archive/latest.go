package archive

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// maxManifestBytes limits the manifest size. It allows a full idempotency window and a million
// segments.
const maxManifestBytes = 512 << 20

// Latest is the content of the object named "latest", which references the newest published state.
type Latest struct {
	Version        uint64 // incremented on every update
	LedgerID       string
	TreeSize       uint64
	Root           merkle.Hash // root of the first TreeSize entries
	Manifest       string      // object name; see objstore.ManifestName
	ManifestBytes  uint64
	ManifestSHA256 merkle.Hash
	Owner          Owner
}

// Owner identifies the only cluster that may publish, upload and sweep. The zero value means no
// owner, in which case the ledger's first cluster to publish becomes the owner.
type Owner struct {
	Cluster  string      // empty if there is no owner
	Since    uint64      // version at which it became the owner
	Restored merkle.Hash // SHA-256 of the manifest it took over, or zero if it took over none
}

// Allows reports whether cluster may publish. It may if it owns the archive or the archive has no
// owner.
func (o Owner) Allows(cluster string) bool { return o.Cluster == "" || o.Cluster == cluster }

// latestJSON is the stored form of Latest.
type latestJSON struct {
	Format         int    `json:"format"`
	LedgerID       string `json:"ledger_id"`
	Version        uint64 `json:"version"`
	TreeSize       uint64 `json:"tree_size"`
	Root           string `json:"root"`
	Manifest       string `json:"manifest"`
	ManifestBytes  uint64 `json:"manifest_bytes"`
	ManifestSHA256 string `json:"manifest_sha256"`
	Cluster        string `json:"cluster,omitempty"`
	ClusterSince   uint64 `json:"cluster_since,omitempty"`
	RestoredSHA256 string `json:"restored_sha256,omitempty"`
}

func (l *Latest) encode() ([]byte, error) {
	if err := l.validate(); err != nil {
		return nil, err
	}
	w := latestJSON{Format: format, LedgerID: l.LedgerID, Version: l.Version, TreeSize: l.TreeSize,
		Root: l.Root.String(), Manifest: l.Manifest, ManifestBytes: l.ManifestBytes,
		ManifestSHA256: l.ManifestSHA256.String(), Cluster: l.Owner.Cluster, ClusterSince: l.Owner.Since}
	if l.Owner.Restored != (merkle.Hash{}) {
		w.RestoredSHA256 = l.Owner.Restored.String()
	}
	return encodeNote(w)
}

func decodeLatest(b []byte) (Latest, error) {
	var w latestJSON
	if err := decodeNote(b, &w); err != nil {
		return Latest{}, err
	}
	l := Latest{Version: w.Version, LedgerID: w.LedgerID, TreeSize: w.TreeSize, Manifest: w.Manifest,
		ManifestBytes: w.ManifestBytes, Owner: Owner{Cluster: w.Cluster, Since: w.ClusterSince}}
	var err1, err2, err3 error
	l.Root, err1 = merkle.ParseHash(w.Root)
	l.ManifestSHA256, err2 = merkle.ParseHash(w.ManifestSHA256)
	if w.RestoredSHA256 != "" {
		l.Owner.Restored, err3 = merkle.ParseHash(w.RestoredSHA256)
	}
	if err := errors.Join(err1, err2, err3); err != nil {
		return Latest{}, err
	}
	return l, l.validate()
}

func (l *Latest) validate() error {
	switch {
	case l.LedgerID == "" || len(l.LedgerID) > manifest.MaxNameBytes:
		return fmt.Errorf("archive: invalid ledger id %.80q", l.LedgerID)
	case l.Version == 0 || l.TreeSize == 0 || l.ManifestBytes == 0 || l.ManifestBytes > maxManifestBytes:
		return fmt.Errorf("archive: invalid latest: version %d, %d entries, manifest of %d bytes", l.Version, l.TreeSize, l.ManifestBytes)
	case l.Manifest != objstore.ManifestName(l.TreeSize, l.ManifestSHA256):
		return fmt.Errorf("archive: manifest %.80q is not named after %d entries and SHA-256 %s", l.Manifest, l.TreeSize,
			hex.EncodeToString(l.ManifestSHA256[:8]))
	}
	return l.Owner.validate(l.Version)
}

func (o *Owner) validate(version uint64) error {
	switch {
	case len(o.Cluster) > manifest.MaxNameBytes:
		return fmt.Errorf("archive: cluster ID %.80q is too long", o.Cluster)
	case o.Cluster == "" && *o != Owner{}:
		return errors.New("archive: the owner has no name")
	case o.Cluster != "" && (o.Since == 0 || o.Since > version):
		return fmt.Errorf("archive: cluster %.80q has invalid ownership version %d at version %d", o.Cluster, o.Since, version)
	}
	return nil
}

// ReadLatest reads the "latest" object with one small request, which makes it suitable for polling.
// It returns ErrNothingPublished if the object does not exist, a *vfs.CorruptError if it is
// unreadable, or the store's error.
func ReadLatest(ctx context.Context, s objstore.Store) (Latest, error) {
	l, _, err := readLatest(ctx, s)
	return l, err
}

// readLatest is like ReadLatest but also returns the ETag.
func readLatest(ctx context.Context, s objstore.Store) (Latest, string, error) {
	const restore = "a running cluster that owns the archive publishes the object again; otherwise restore an earlier version of it"
	b, o, err := objstore.ReadAll(ctx, s, objstore.LatestName, maxNoteBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return Latest{}, "", fmt.Errorf("%w: %s has no object %s", ErrNothingPublished, s.Name(), objstore.LatestName)
	case isCorruption(err):
		return Latest{}, "", corruptError(s, objstore.LatestName, "%v; %s", err, restore)
	case err != nil:
		return Latest{}, "", storeError(s, "read the published state", err)
	}
	l, err := decodeLatest(b)
	if errors.Is(err, ErrFormat) {
		return Latest{}, "", storeError(s, objstore.LatestName, err)
	}
	if err != nil {
		return Latest{}, "", corruptError(s, objstore.LatestName, "%v; %s", err, restore)
	}
	return l, o.ETag, nil
}
