package tier

import (
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/vfs"
)

// mayBeCorruptLatest reports whether a corrupt `latest` can be the cause of err.
func mayBeCorruptLatest(err error) bool {
	return vfs.IsCorrupt(err) || errors.Is(err, archive.ErrFormat) || isForeign(err)
}

// findCorruptLatest returns nil unless `latest` is corrupt. now is that object as it was just read, or
// the zero value.
func (j *ownerChecker) findCorruptLatest(ctx context.Context, now archive.Latest) (*archive.CorruptLatest, error) {
	// A fenced cluster would otherwise read the other cluster's manifest at every check.
	if intact := j.intactLatest.Load(); intact != nil && *intact == now {
		return nil, nil
	}

	corrupt, err := archive.FindCorruptLatest(ctx, j.opts.Store, j.host.ClusterID)
	if corrupt == nil && err == nil && now.Version > 0 {
		j.intactLatest.Store(&now)
	}
	return corrupt, err
}

// repairLatest writes `latest` again if it is corrupt, and reports whether it was. The caller must lead
// the cluster that owns the store. now is as for findCorruptLatest.
func (j *ownerChecker) repairLatest(ctx context.Context, now archive.Latest) (wasCorrupt bool, _ error) {
	corrupt, err := j.findCorruptLatest(ctx, now)
	if corrupt == nil {
		return false, err
	}
	if err := corrupt.Replace(ctx, j.opts.Store, j.host.LedgerID, j.host.ClusterID, j.host.Ledger()); err != nil {
		return true, err
	}

	j.host.Logger.Warn("the archive's object latest was corrupt; published it again", "store", j.opts.Store.Name())
	return true, nil
}

// repairDigest repairs a `latest` that is well-formed, but misdescribes its manifest, and returns that
// object. The check of ownership does not read the manifest, and so cannot notice this.
func (j *publisher) repairDigest(ctx context.Context, latest archive.Latest, was published) (archive.Latest, error) {
	if latest.Version == 0 || digestIn(latest) == was.digest {
		return latest, nil
	}
	wasCorrupt, err := j.owner.repairLatest(ctx, latest)
	if !wasCorrupt || err != nil {
		return latest, err
	}
	return j.owner.checkRetrying(ctx)
}
