package archive

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"math/bits"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// The object "latest" has no checksum, so a corrupt one can look like the pointer of another ledger,
// history, cluster or format. This file tells the two apart, and writes a corrupt pointer again.

// minRandomIDLength is the length of a cluster ID that has 128 random bits.
const minRandomIDLength = 32

// A CorruptLatest is a "latest" object that no cluster has written in this form.
type CorruptLatest struct {
	etag    string
	version uint64 // 0 if it cannot be read
}

// FindCorruptLatest examines "latest" on behalf of cluster, and returns nil unless that object is
// corrupt. It reads the manifest to which a well-formed pointer refers.
func FindCorruptLatest(ctx context.Context, s objstore.Store, cluster string) (*CorruptLatest, error) {
	b, object, err := objstore.ReadAll(ctx, s, objstore.LatestName, maxNoteBytes)
	switch {
	case errors.Is(err, objstore.ErrNotFound):
		return nil, nil
	case isCorruption(err):
		object, err = s.Head(ctx, objstore.LatestName)
	}
	if err != nil {
		return nil, storeError(s, "read the published state", err)
	}

	var fields latestJSON
	_ = json.Unmarshal(b, &fields) // The fields that cannot be read stay zero.
	corrupt := &CorruptLatest{etag: object.ETag, version: fields.Version}

	latest, err := decodeLatest(b)
	isOneBitFromFormat := bits.OnesCount(uint(fields.Format^format)) == 1
	switch {
	case errors.Is(err, ErrFormat) && !isOneBitFromFormat:
		// A later release has written the pointer.
		return nil, nil
	case err != nil, isCorruptID(latest.Owner.Cluster, cluster):
		return corrupt, nil
	}

	isContradicted, err := isContradictedByManifest(ctx, s, &latest)
	if err != nil || !isContradicted {
		return nil, err
	}
	return corrupt, nil
}

// isCorruptID reports whether stored differs from the random ID own in exactly one character, which the
// ID of another cluster never does.
func isCorruptID(stored, own string) bool {
	characters := []rune(stored) // A byte that is not UTF-8 has become U+FFFD.
	if len(own) < minRandomIDLength || len(characters) != len(own) {
		return false
	}
	differences := 0
	for i, c := range characters {
		if c != rune(own[i]) {
			differences++
		}
	}
	return differences == 1
}

// isContradictedByManifest reports whether latest refers to an intact manifest, but misdescribes it.
func isContradictedByManifest(ctx context.Context, s objstore.Store, latest *Latest) (bool, error) {
	b, state, err := readNamedManifest(ctx, s, latest.Manifest)
	if vfs.IsCorrupt(err) {
		// The manifest is at fault, and the next publication replaces it.
		return false, nil
	}
	if err != nil {
		return false, err
	}

	isSameObject := latest.ManifestBytes == uint64(len(b)) && latest.ManifestSHA256 == sha256.Sum256(b)
	isSameLedger := latest.LedgerID == state.ClusterID && checkRoot(state, latest.Root) == nil
	return !isSameObject || !isSameLedger, nil
}

// readNamedManifest reads a manifest without a pointer, and checks it against the hash in its name.
func readNamedManifest(ctx context.Context, s objstore.Store, name string) ([]byte, *manifest.State, error) {
	b, err := readObject(ctx, s, name, maxManifestBytes)
	if err != nil {
		return nil, nil, err
	}
	state, err := manifest.Decode(b)
	if err != nil {
		return nil, nil, corruptError(s, name, "%v; %s", err, restoreObjectAdvice)
	}
	if name != objstore.ManifestName(state.TreeSize, sha256.Sum256(b)) {
		return nil, nil, corruptError(s, name, "the object does not have the SHA-256 in its name; %s", restoreObjectAdvice)
	}
	return b, state, nil
}

// CheckNewestManifest returns a *ConflictError unless tree has all the entries of the store's newest
// manifest. It does not use "latest".
func CheckNewestManifest(ctx context.Context, s objstore.Store, tree HashReader) error {
	names, err := listManifests(ctx, s)
	if err != nil || len(names) == 0 {
		return err
	}
	newest := names[len(names)-1]
	_, state, err := readNamedManifest(ctx, s, newest)
	if err != nil {
		return err
	}

	own, err := tree.RootAt(state.TreeSize)
	if err != nil && !errors.Is(err, merkle.ErrRange) {
		return err
	}
	if checkRoot(state, own) != nil {
		return &ConflictError{Store: s.Name(), Object: newest, Size: state.TreeSize, Own: own}
	}
	return nil
}

// Replace points "latest" at the newest complete publication, with cluster as its owner. That cluster
// must own the store. Replace returns the errors of CheckNewestManifest, because another history's
// entries would otherwise be hidden and then swept. It does nothing if the object has changed since.
func (c *CorruptLatest) Replace(ctx context.Context, s objstore.Store, ledgerID, cluster string, tree HashReader) error {
	if err := CheckNewestManifest(ctx, s, tree); err != nil {
		return err
	}

	h := History{Cluster: cluster, Tree: tree}
	_, err := h.rewindLatest(ctx, s, Latest{LedgerID: ledgerID, Version: c.version}, c.etag)
	if errors.Is(err, objstore.ErrChanged) {
		return nil
	}
	return err
}
