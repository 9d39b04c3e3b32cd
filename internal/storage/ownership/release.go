package ownership

import (
	"context"
	"time"
)

// releaseTimeout limits how long a stop waits for the store.
const releaseTimeout = time.Second

// Release records this member's root when it stops, so that no copy with fewer entries continues
// the history. If isLast is set, no quorum remains, and the lease ends. No other method may be
// called afterwards.
func (k *Keeper) Release(ctx context.Context, isLast bool) error {
	// After a failed request, the store may hang, which must not delay the stop.
	if s := k.State(); !k.isOwn(&s.Record) || s.hasFailed {
		return nil
	}
	ctx, cancel := k.limit(ctx, releaseTimeout)
	defer cancel()
	_, err := k.readAndAct(ctx, func(ctx context.Context, r Record, readErr error) (Record, error) {
		if readErr != nil || !k.isOwn(&r) {
			return r, nil
		}
		return k.recordStop(ctx, r, isLast)
	})
	return err
}

// recordStop notes this member's stop in r, which its cluster holds.
func (k *Keeper) recordStop(ctx context.Context, r Record, isLast bool) (Record, error) {
	isLastWriter := r.Node == k.host.NodeID
	isOnlyMember := len(r.Members) == 1 && r.Members[0] == k.host.Instance
	// A member that is cut off cannot tell whether the others continue, so it believes the record.
	hasClusterStopped := isLast && k.host.Role() != Following && (isLastWriter || r.Stopped)
	endsLease := isOnlyMember || hasClusterStopped

	next := k.stamped(r)
	hasNewerRoot := next.Size > r.Size
	if !endsLease && !hasNewerRoot && !isLastWriter {
		return r, nil
	}
	if next.Size < r.Size {
		next.Size, next.Root = r.Size, r.Root
	}
	next.Stopped, next.Members, next.LeaseMillis = true, r.Members, r.LeaseMillis
	if endsLease {
		next.LeaseMillis = 0
	}
	return Write(ctx, k.opts.Store, r, next)
}
