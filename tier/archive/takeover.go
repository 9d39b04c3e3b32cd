package archive

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TakeOver transfers ownership of the archive. It is for a restored cluster that will publish to
// the archive from which it was restored. The previous owner can then no longer publish, so the
// restored state stays the newest until the new cluster publishes. The function claimant receives
// the current Latest and returns the new owner, or "" to change nothing. Only the owner and the
// version are updated, using If-Match. Nothing changes if the cluster is already the owner, so an
// interrupted restore can be rerun, by the same cluster or by another.
//
// TakeOver returns the resulting Latest. It does not retry failed requests. It returns the errors
// of ReadLatest and the store.
func TakeOver(ctx context.Context, s objstore.Store, claimant func(now Latest) string) (Latest, error) {
	for range maxPointerAttempts {
		now, etag, err := readLatest(ctx, s)
		if err != nil {
			return Latest{}, err
		}
		cluster := claimant(now)
		if cluster == "" || cluster == now.Owner.Cluster {
			return now, nil
		}
		now.Version++
		now.Owner = Owner{Cluster: cluster, Since: now.Version, Restored: now.ManifestSHA256}
		b, err := now.encode()
		if err != nil {
			return Latest{}, err
		}
		_, err = s.Replace(ctx, objstore.LatestName, objstore.BytesBody(b), etag, objstore.PutOptions{})
		if err == nil {
			return now, nil
		}
		if !errors.Is(err, objstore.ErrChanged) {
			return Latest{}, storeError(s, "take over", err)
		}
	}
	return Latest{}, storeError(s, "take over", fmt.Errorf("%w repeatedly: publishers are active", errPointerChanged))
}
