package ownership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// Role is what a member may do with the record.
type Role uint8

const (
	// Isolated is a member without a leader. It cannot tell its cluster's session from a copy's.
	Isolated Role = iota
	// Following is a member that has a leader.
	Following
	// Leading is the member that acquires and renews the record.
	Leading
)

// Host is the interface from a Keeper to its member. Its functions must not block for long.
type Host struct {
	LedgerID, ClusterID string
	NodeID, Instance    uint64
	Place               string  // the host name, and the path and inode number of Dir, joined by colons
	Session             Session // this member's own; it must be in Sessions
	Sessions            *Sessions
	FS                  vfs.FS
	Dir                 string // the data directory
	Now                 func() time.Time
	Logger              *slog.Logger
	// IsManual indicates that Now is simulated, so no result may depend on the system clock.
	IsManual bool

	Role func() Role
	// Members returns the instances of the cluster's members.
	Members func() []uint64
	// Root returns the ledger's size and root. RootAt returns merkle.ErrRange beyond that size.
	Root   func() (uint64, merkle.Hash)
	RootAt func(size uint64) (merkle.Hash, error)
	// HasReplaced reports whether a failover made this cluster the successor of another. IsVoid
	// reports whether members that this cluster had removed created another cluster.
	HasReplaced, IsVoid func(cluster string) bool
}

// isAt reports whether a place has this member's host name and path.
func (h *Host) isAt(place string) bool {
	withoutInode := func(p string) string { return p[:max(strings.LastIndex(p, ":"), 0)] }
	return place == h.Place || (withoutInode(place) != "" && withoutInode(place) == withoutInode(h.Place))
}

// Options configures a Keeper.
type Options struct {
	Store objstore.Store
	Kind  Kind
	// Period is the time between renewals. It is limited to the range from MinPeriod to MaxPeriod.
	Period time.Duration
	// Admit returns an error unless the store's contents let this cluster become its owner without
	// an operator. hasFormer reports whether those contents may be another cluster's, which matters
	// only for a store without a record.
	Admit func(ctx context.Context) (hasFormer bool, err error)
	// OnAcquired, if set, is called when this member may change the store again. It must not block.
	OnAcquired func()
}

// The limits of Options.Period.
const (
	MinPeriod = time.Second
	MaxPeriod = 6 * time.Second
)

// FormerRetention is how long a former owner's objects are kept after a takeover.
const FormerRetention = 7 * 24 * time.Hour

// RetryPause is how long a check that has failed stays current.
const RetryPause = 250 * time.Millisecond

const (
	// requestTimeout limits one attempt to read and write the record.
	requestTimeout = 5 * time.Second
	// releaseTimeout limits how long a stop waits for the store.
	releaseTimeout = time.Second
	// maxAttempts limits how often a check starts again after another writer came first.
	maxAttempts = 4
	// followerPeriods is the number of periods between the routine checks of the owner's followers.
	followerPeriods = 10
	// trimEvery is the number of writes after which the record's old versions are deleted.
	trimEvery = 16
)

// A Keeper acquires, renews and checks one member's ownership of one store.
type Keeper struct {
	host        *Host
	opts        Options
	state       atomic.Pointer[State] // never nil
	heldSession atomic.Uint64         // of held

	turn         chan struct{} // holds a token during a check, which guards the fields below
	held         Record        // the newest record that gave the store to this cluster
	wroteAt      time.Time     // when this member began its last write of the record
	watch        ownerWatch
	waitingSince time.Time // zero unless the last check ended in a wait
	contestedAt  time.Time // when this member first followed a leader without knowing the session
	isTested     bool      // see renewUnread
	ignoresTags  bool      // the store has failed that test
	isRetained   bool      // the record's old versions cannot be deleted
}

// State is the result of a check.
type State struct {
	Record Record // zero if the store has none; the last known one if it could not be read
	Err    error  // nil if this member may change the store

	hasFailed   bool      // a request has failed, even if Err is still nil
	at          time.Time // when the check ended
	confirmedAt time.Time // when the last successful check began
	wroteAt     time.Time // see Keeper
}

// NewKeeper returns a Keeper without accessing the store.
func NewKeeper(host *Host, opts Options) *Keeper {
	opts.Period = min(max(opts.Period, MinPeriod), MaxPeriod)
	k := &Keeper{host: host, opts: opts, turn: make(chan struct{}, 1), watch: newOwnerWatch(host, opts)}
	k.state.Store(&State{Err: k.waitingError()})
	return k
}

// Kind returns the use of the store.
func (k *Keeper) Kind() Kind { return k.opts.Kind }

// StoreName returns the name of the store.
func (k *Keeper) StoreName() string { return k.opts.Store.Name() }

// State returns the result of the last check. It never blocks.
func (k *Keeper) State() *State { return k.state.Load() }

// lease is how long another cluster must see the record unchanged. It allows two lost renewals.
func (k *Keeper) lease() time.Duration { return 3*k.opts.Period + time.Second }

// isConfirmed reports whether s lets this member change the store without another check. That
// outlasts a failed renewal, but ends before the lease does.
func (k *Keeper) isConfirmed(s *State) bool {
	since := s.confirmedAt
	if k.host.Role() == Leading && s.Record.Node == k.host.NodeID && !s.wroteAt.IsZero() {
		since = s.wroteAt
	}
	return s.Err == nil && k.host.Now().Sub(since) < k.lease()-k.opts.Period/2
}

func (k *Keeper) isRenewalDue(s *State) bool {
	return k.host.Role() == Leading && k.host.Now().Sub(s.wroteAt) >= k.opts.Period
}

// Wait returns the time until Step has work, unless this member's role changes.
func (k *Keeper) Wait() time.Duration {
	s, now := k.State(), k.host.Now()
	wait := func(since time.Time, pause time.Duration) time.Duration { return max(0, pause-now.Sub(since)) }
	switch {
	case IsWaiting(s.Err), s.Err == nil && s.Record.Cluster == "":
		return wait(s.at, RetryPause)
	case s.Err != nil && s.hasFailed && k.host.Role() == Leading:
		return wait(s.at, MinPeriod)
	case s.Err != nil:
		return wait(s.at, k.opts.Period)
	case k.host.Role() == Leading:
		return max(wait(s.wroteAt, k.opts.Period), wait(s.at, RetryPause))
	}
	return wait(s.at, followerPeriods*k.opts.Period)
}

// Step checks the store if a check is due, and reports whether it was.
func (k *Keeper) Step(ctx context.Context) (worked bool) {
	if k.Wait() > 0 {
		return false
	}
	_ = k.update(ctx, k.decide, true) // State has the result
	return true
}

// renewUnread renews the record without reading it first, which halves an idle leader's requests,
// and reports whether that succeeded. It is safe only if the store enforces the write's condition,
// so the first call tests that with a wrong one.
func (k *Keeper) renewUnread(ctx context.Context) (Record, bool) {
	s := k.State()
	was := s.Record
	// The start and the end of a former owner's retention are the times of records that were read.
	mustRead := was.KeepsFormer && (was.Since.IsZero() || !k.host.Now().Before(was.Since.Add(FormerRetention-time.Hour)))
	if !k.isRenewalDue(s) || !k.isConfirmed(s) || was.etag == "" || mustRead || k.ignoresTags {
		return was, false
	}
	if !k.isTested {
		was = was.withWrongTag()
	}
	now, err := k.write(ctx, was, was)
	if !k.isTested && (err == nil || errors.Is(err, objstore.ErrChanged)) {
		k.isTested, k.ignoresTags = true, err == nil
	}
	return now, err == nil
}

// Check reads the record, and acquires or renews it if that is due. It returns nil if this member
// may change the store. Otherwise it returns an *Error, an error of Options.Admit or of Read.
func (k *Keeper) Check(ctx context.Context) error { return k.update(ctx, k.decide, false) }

// CheckRecent is like Check, but uses the result of an earlier check while that is current.
func (k *Keeper) CheckRecent(ctx context.Context) error {
	if s := k.State(); k.isConfirmed(s) || (s.Err != nil && k.host.Now().Sub(s.at) < RetryPause) {
		return s.Err
	}
	return k.Check(ctx)
}

// CheckDelete returns an error unless this member may delete objects that a former owner may need.
func (k *Keeper) CheckDelete(ctx context.Context) error {
	if err := k.Check(ctx); err != nil {
		return err
	}
	if until := k.KeptUntil(time.Time{}); !until.IsZero() {
		return &Error{Message: fmt.Sprintf("the %s %s keeps the contents that a former owner may need until %s (docs/operations/ownership.md)",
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

// KeptUntil returns the time until which an object is kept for a former owner, or the zero time if it
// is not. written is the object's time by the store's clock; the zero time stands for the oldest object.
func (k *Keeper) KeptUntil(written time.Time) time.Time {
	s := k.State()
	if !s.Record.keeps(written) {
		return time.Time{}
	}
	return cmp.Or(s.Record.Since, s.at).Add(FormerRetention)
}

// HeldSession returns the session with which this cluster last held the store, or 0.
func (k *Keeper) HeldSession() Session { return Session(k.heldSession.Load()) }

// Take makes this cluster the owner, on an operator's command. With discardFormer, the objects of
// former owners are no longer kept. It does not take a store that has another use.
func (k *Keeper) Take(ctx context.Context, discardFormer bool) error {
	return k.update(ctx, func(ctx context.Context, r Record, readErr error) (Record, error) {
		if err := k.checkUse(&r); readErr == nil && err != nil {
			return r, err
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

// Release records this member's root when it stops, so that no copy with fewer entries continues the
// history. If isLast is set, no quorum remains, and the lease ends. No other method may be called
// afterwards.
func (k *Keeper) Release(ctx context.Context, isLast bool) error {
	if s := k.State(); !k.isOwn(&s.Record) || s.hasFailed { // a store that hangs must not delay the stop
		return nil
	}
	ctx, cancel := k.limit(ctx, releaseTimeout)
	defer cancel()
	_, err := k.readAndAct(ctx, func(ctx context.Context, r Record, readErr error) (Record, error) {
		next := k.stamped(r)
		// A member that is cut off cannot tell whether the others continue, so it believes the record.
		endsLease := (len(r.Members) == 1 && r.Members[0] == k.host.Instance) ||
			(isLast && k.host.Role() != Following && (r.Node == k.host.NodeID || r.Stopped))
		if readErr != nil || !k.isOwn(&r) || (!endsLease && next.Size <= r.Size && r.Node != k.host.NodeID) {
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
	})
	return err
}

// An action receives the result of Read, whose error is nil, ErrNoRecord or a *vfs.CorruptError. It
// returns the record that the store then holds.
type action = func(ctx context.Context, r Record, readErr error) (Record, error)

// update runs act while no other check runs, and publishes the result. If mayRenewUnread is set, a
// successful renewUnread replaces act.
func (k *Keeper) update(ctx context.Context, act action, mayRenewUnread bool) (err error) {
	select {
	case k.turn <- struct{}{}:
		defer func() { <-k.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	limited, cancel := k.limit(ctx, requestTimeout)
	defer cancel()
	if k.watch.loadErr != nil {
		k.watch.load()
	}
	was, began := k.State(), k.host.Now()
	r, isRenewed := Record{}, false
	if mayRenewUnread {
		r, isRenewed = k.renewUnread(limited)
	}
	if !isRenewed {
		r, err = k.readAndAct(limited, act)
	}
	s := State{Record: r, Err: err, at: k.host.Now(), confirmedAt: began, wroteAt: k.wroteAt}
	s.hasFailed = IsStoreFailure(err)
	if s.hasFailed {
		k.watch.hasFailed = true
		s.Record, s.confirmedAt = was.Record, was.confirmedAt
		if k.isConfirmed(was) {
			s.Err = nil
		}
	}
	if ctx.Err() == nil || err == nil {
		k.publish(&s)
	}
	return err
}

// readAndAct reads the record and passes it to act. It starts again if another writer came first, and
// once after a failed request.
func (k *Keeper) readAndAct(ctx context.Context, act action) (r Record, err error) {
	for attempt := range maxAttempts {
		k.watch.readAt = k.host.Now()
		if r, err = Read(ctx, k.opts.Store); err == nil || errors.Is(err, ErrNoRecord) || vfs.IsCorrupt(err) {
			r, err = act(ctx, r, err)
		}
		if !errors.Is(err, objstore.ErrChanged) && (attempt > 0 || !IsStoreFailure(err) || ctx.Err() != nil) {
			break
		}
	}
	return r, err
}

// limit returns ctx with a timeout, unless the host is manual.
func (k *Keeper) limit(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if k.host.IsManual {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}

// publish makes s the current state, and reports a change of ownership.
func (k *Keeper) publish(s *State) {
	rejected, isRejected := errors.AsType[*Error](s.Err)
	if s.Err == nil && s.Record.Cluster != "" {
		k.held, k.contestedAt = s.Record, time.Time{}
		k.watch.hold(s.Record.Session)
	} else if isRejected {
		k.held = Record{}
	}
	k.heldSession.Store(uint64(k.held.Session))
	if !IsWaiting(s.Err) {
		k.waitingSince = time.Time{}
	} else if k.waitingSince.IsZero() {
		k.waitingSince = s.at
	} else {
		rejected.isOverdue = s.at.Sub(k.waitingSince) > 2*k.lease()
	}
	switch was := k.state.Swap(s); {
	case s.Err == nil && was.Err != nil && k.opts.OnAcquired != nil:
		k.opts.OnAcquired()
	case isRejected && !rejected.IsWaiting && k.opts.Kind == Keys && (was.Err == nil || was.Err.Error() != rejected.Message):
		k.host.Logger.Error("key store is not owned by this cluster; writes with a subject and erasures are rejected", "problem", rejected.Message)
	}
}

// stamped returns r as this member would write it now.
func (k *Keeper) stamped(r Record) Record {
	size, root := k.host.Root()
	r.Kind, r.Ledger, r.Cluster = k.opts.Kind, k.host.LedgerID, k.host.ClusterID
	r.Node, r.Place, r.Stopped = k.host.NodeID, k.host.Place, false
	r.Members = k.host.Members()
	r.LeaseMillis, r.Size, r.Root = k.lease().Milliseconds(), size, root.String()
	if r.KeepsFormer && r.Since.IsZero() {
		r.Since = r.modified.UTC()
	} else if r.modified.Sub(r.Since) >= FormerRetention {
		r.KeepsFormer, r.Since = false, time.Time{}
	}
	return r
}

// write replaces was with next, in this member's name.
func (k *Keeper) write(ctx context.Context, was, next Record) (Record, error) {
	began := k.host.Now()
	now, err := Write(ctx, k.opts.Store, was, k.stamped(next))
	if err != nil {
		return was, err
	}
	k.wroteAt = began
	if versions, ok := k.opts.Store.(objstore.VersionTrimmer); ok && now.Version%trimEvery == 0 && !k.isRetained {
		err := versions.DeleteOldVersions(ctx, objstore.OwnerName)
		k.isRetained = errors.Is(err, objstore.ErrLocked)
		if k.isRetained {
			k.host.Logger.Warn("the bucket's default retention keeps every version of the owner record; "+
				"replace it with tier.s3.object_lock, or expire noncurrent versions with a lifecycle rule", "store", k.StoreName())
		} else if err != nil {
			k.host.Logger.Debug("cannot delete old versions of the owner record", "error", err)
		}
	}
	return now, nil
}
