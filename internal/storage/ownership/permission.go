package ownership

import (
	"cmp"
	"context"
	"fmt"
	"time"
)

// This file turns the verdicts of decide.go into the permissions that callers ask for: how long a
// verdict stays valid, and which objects even the owner must keep.
//
// If the record cannot be read or renewed, Check fails immediately, so no work that starts with
// Check begins. CheckRecent keeps permitting changes for up to 16 seconds (isConfirmed). The leader
// counts that time from its last renewal, so it stops before a rival has outwaited the lease. A
// follower counts from its last read. A failover and Take wait for no lease, so the former owner
// can continue for that long after them, unless it reads or renews the record sooner.
//
// In a key store, an erasure destroys a key after Check, and only once KeptUntil has passed for
// that key, or the erasure is older than FormerRetention. Other deletions require CheckDelete.
// tier/deletion.go has the rules for an archive.

// FormerRetention is how long a former owner's objects are kept after a takeover.
const FormerRetention = 7 * 24 * time.Hour

// State is the result of a check.
type State struct {
	Record Record // zero if the store has none; the last known one if it could not be read
	Err    error  // nil if this member may change the store

	hasFailed   bool      // a request has failed, even if Err is still nil
	at          time.Time // when the check ended
	confirmedAt time.Time // when the last successful check began
	wroteAt     time.Time // see Keeper
}

// State returns the result of the last check. It never blocks.
func (k *Keeper) State() *State { return k.state.Load() }

// Check reads the record, and acquires or renews it if that is due. It returns nil if this member
// may change the store. Otherwise it returns an *Error, an error of Options.Admit or of Read.
func (k *Keeper) Check(ctx context.Context) error { return k.update(ctx, k.checkRecord, false) }

// CheckRecent is like Check, but uses the result of an earlier check while that is current.
func (k *Keeper) CheckRecent(ctx context.Context) error {
	s := k.State()
	hasJustFailed := s.Err != nil && k.host.Now().Sub(s.at) < RetryPause
	if k.isConfirmed(s) || hasJustFailed {
		return s.Err
	}
	return k.Check(ctx)
}

// lease is how long another cluster must see the record unchanged. It allows two lost renewals,
// and is 19 seconds with the default period of 6 seconds.
func (k *Keeper) lease() time.Duration { return 3*k.opts.Period + time.Second }

// isConfirmed reports whether s lets this member change the store without another check. That
// outlasts a failed renewal, but ends before the lease does.
func (k *Keeper) isConfirmed(s *State) bool {
	since := s.confirmedAt
	isRenewer := k.host.Role() == Leading && s.Record.Node == k.host.NodeID && !s.wroteAt.IsZero()
	if isRenewer {
		// A rival counts the lease from the last write, so a later read does not extend it.
		since = s.wroteAt
	}
	return s.Err == nil && k.host.Now().Sub(since) < k.lease()-k.opts.Period/2
}

// stateAfter returns the state that follows was, after a check that began at the given time and
// returned r and err.
func (k *Keeper) stateAfter(was *State, began time.Time, r Record, err error) *State {
	s := &State{Record: r, Err: err, at: k.host.Now(), confirmedAt: began, wroteAt: k.wroteAt}
	if !IsStoreFailure(err) {
		return s
	}
	// A failed request says nothing about the owner, so the last verdict stands until it expires.
	s.hasFailed = true
	s.Record, s.confirmedAt = was.Record, was.confirmedAt
	if k.isConfirmed(was) {
		s.Err = nil
	}
	return s
}

// CheckDelete returns an error unless this member may delete objects that a former owner may need.
func (k *Keeper) CheckDelete(ctx context.Context) error {
	if err := k.Check(ctx); err != nil {
		return err
	}
	if until := k.KeptUntil(time.Time{}); !until.IsZero() {
		return &Error{Message: fmt.Sprintf("the %s %s keeps the contents that a former owner may "+
			"need until %s (docs/operations/ownership.md)",
			k.opts.Kind.Noun(), k.StoreName(), until.UTC().Format(time.RFC3339))}
	}
	return nil
}

// Keeps reports whether an object that was written at the given time, by the store's clock, may
// belong to a former owner. It also reports true while this member may not change the store.
func (k *Keeper) Keeps(written time.Time) bool {
	s := k.State()
	return s.Err != nil || s.Record.keeps(written)
}

// KeptUntil returns the time until which an object is kept for a former owner, or the zero time if
// it is not. written is the object's time by the store's clock; the zero time stands for the oldest
// object.
func (k *Keeper) KeptUntil(written time.Time) time.Time {
	s := k.State()
	if !s.Record.keeps(written) {
		return time.Time{}
	}
	return cmp.Or(s.Record.Since, s.at).Add(FormerRetention)
}

// keeps reports whether an object that was written at the given time, by the store's clock, may
// belong to a former owner.
func (r *Record) keeps(written time.Time) bool {
	if !r.KeepsFormer {
		return false
	}
	if r.Since.IsZero() {
		// The time of the takeover is not known until the first renewal.
		return true
	}
	// The former owner may have finished an upload just after the takeover.
	return !written.After(r.Since.Add(r.lease()))
}

// advanceRetention starts or ends the retention of a former owner's objects. It is called before
// each write of the record, and tells the time by the store's timestamp of the previous write.
func (r *Record) advanceRetention() {
	if r.KeepsFormer && r.Since.IsZero() {
		r.Since = r.modified.UTC()
	} else if r.modified.Sub(r.Since) >= FormerRetention {
		r.KeepsFormer, r.Since = false, time.Time{}
	}
}

// takenFrom returns the record with which this cluster succeeds the owner in r. If keepsFormer is
// not set, only the objects that r already keeps are kept.
func (k *Keeper) takenFrom(r *Record, keepsFormer bool) Record {
	next := Record{Session: k.host.Session, Previous: r.Cluster, KeepsFormer: true}
	if !keepsFormer {
		next.KeepsFormer, next.Since = r.KeepsFormer, r.Since
	}
	if k.opts.Declaration != nil {
		next.Predecessors = r.predecessorsOf(k.host.ClusterID)
	}
	return next
}

// Take makes this cluster the owner, on an operator's command (scribe store take). It bypasses
// decide and waits for no lease, but does not take a store that has another use. The existing
// objects of a store that changes owners are kept for FormerRetention. With discardFormer, nothing
// is kept for any former owner.
func (k *Keeper) Take(ctx context.Context, discardFormer bool) error {
	return k.update(ctx, func(ctx context.Context, r Record, readErr error) (Record, error) {
		if readErr == nil && k.isOtherUse(&r) {
			return r, k.otherUseError(&r)
		}
		next := r
		if !k.isOwn(&r) {
			next = k.takenFrom(&r, true)
		}
		if discardFormer {
			next.KeepsFormer, next.Since = false, time.Time{}
		}
		return k.write(ctx, r, next)
	}, false)
}
