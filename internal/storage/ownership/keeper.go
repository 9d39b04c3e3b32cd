package ownership

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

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
	// OnRead, if set, is called after each attempt to read the record, with an empty record if the
	// attempt has failed. It must not start a check.
	OnRead func(*Record)
	// Declaration, if set, returns this cluster's own declaration. Only the records of such a
	// store list their predecessors.
	Declaration func() Declaration
}

// The limits of Options.Period.
const (
	MinPeriod = time.Second
	MaxPeriod = 6 * time.Second
)

// RetryPause is how long a check that has failed stays current.
const RetryPause = 250 * time.Millisecond

const (
	// requestTimeout limits one attempt to read and write the record.
	requestTimeout = 5 * time.Second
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
	jobs        condition.Jobs

	turn         chan struct{} // holds a token during a check, which guards the fields below
	held         Record        // the newest record that gave the store to this cluster
	wroteAt      time.Time     // when this member began its last write of the record
	watch        ownerWatch
	waitingSince time.Time // zero unless the last check ended in a wait
	isTested     bool      // see renewUnread
	ignoresTags  bool      // the store has failed that test
	isRetained   bool      // the record's old versions cannot be deleted
	// awaitingSessionSince is when this member first followed a leader without knowing the session.
	awaitingSessionSince time.Time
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

// Period returns the time between renewals.
func (k *Keeper) Period() time.Duration { return k.opts.Period }

// StoreName returns the name of the store.
func (k *Keeper) StoreName() string { return k.opts.Store.Name() }

// isOwn reports whether a running member of this cluster holds the record.
func (k *Keeper) isOwn(r *Record) bool {
	return r.Kind == k.opts.Kind && r.Cluster == k.host.ClusterID && k.host.Sessions.Has(r.Session)
}

func (k *Keeper) isRenewalDue(s *State) bool {
	if k.host.Role() != Leading {
		return false
	}
	hasOldKeyState := s.Record.WithholdsValues != k.host.WithholdsValues() || s.Record.MissesErasures != k.host.MissesErasures()
	isOutdated := k.lacksDeclaration(&s.Record) || hasOldKeyState
	return isOutdated || k.host.Now().Sub(s.wroteAt) >= k.opts.Period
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
	case k.isRenewalDue(s):
		return wait(s.at, RetryPause)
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
	_ = k.update(ctx, k.checkRecord, true) // State has the result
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

// HeldSession returns the session with which this cluster last held the store, or 0.
func (k *Keeper) HeldSession() Session { return Session(k.heldSession.Load()) }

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
	if IsStoreFailure(err) {
		k.watch.hasFailed = true
	}
	wasCanceled := err != nil && ctx.Err() != nil
	if !wasCanceled {
		k.publish(k.stateAfter(was, began, r, err))
	}
	return err
}

// readAndAct reads the record and passes it to act. It starts again if another writer came first, and
// once after a failed request.
func (k *Keeper) readAndAct(ctx context.Context, act action) (r Record, err error) {
	for attempt := range maxAttempts {
		k.watch.readAt = k.host.Now()
		r, err = Read(ctx, k.opts.Store)
		if k.opts.OnRead != nil {
			k.opts.OnRead(&r)
		}
		if err == nil || errors.Is(err, ErrNoRecord) || vfs.IsCorrupt(err) {
			r, err = act(ctx, r, err)
		}
		hasLostRace := errors.Is(err, objstore.ErrChanged)
		isFirstFailure := attempt == 0 && IsStoreFailure(err) && ctx.Err() == nil
		if !hasLostRace && !isFirstFailure {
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
		k.held, k.awaitingSessionSince = s.Record, time.Time{}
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
	was := k.state.Swap(s)
	isNewRejection := isRejected && !rejected.IsWaiting &&
		(was.Err == nil || was.Err.Error() != rejected.Message)
	switch {
	case s.Err == nil && was.Err != nil && k.opts.OnAcquired != nil:
		k.opts.OnAcquired()
	case isNewRejection && k.opts.Kind == Keys:
		k.host.Logger.Error("key store is not owned by this cluster; writes with a subject and erasures are rejected", "problem", rejected.Message)
	}
}

// stamped returns r as this member would write it now.
func (k *Keeper) stamped(r Record) Record {
	size, root := k.host.Root()
	r.Kind, r.Ledger, r.Cluster = k.opts.Kind, k.host.LedgerID, k.host.ClusterID
	r.Node, r.Place, r.Stopped = k.host.NodeID, k.host.Place, false
	r.Members = k.host.Members()
	r.WithholdsValues, r.MissesErasures = k.host.WithholdsValues(), k.host.MissesErasures()
	r.LeaseMillis, r.Size, r.Root = k.lease().Milliseconds(), size, root.String()
	if k.lacksDeclaration(&r) {
		r.Declaration = k.declaration()
	}
	r.advanceRetention()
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
				"replace it with tier.s3.object_lock, or expire the noncurrent versions of only that record with a lifecycle rule",
				"store", k.StoreName())
			err = nil // Nothing is retried, and a lifecycle rule may do the work.
		} else if err != nil {
			k.host.Logger.Debug("cannot delete old versions of the owner record", "error", err)
		}
		k.jobs.Record(k.trimJob(), k.host.Now(), err)
	}
	return now, nil
}

func (k *Keeper) trimJob() condition.Job {
	return condition.Job{Goal: "delete old versions of the owner record in " + k.StoreName()}
}

// FailingJobs reports the optional work that keeps failing. State has the failures of the checks.
func (k *Keeper) FailingJobs() []condition.Report {
	if len(k.jobs.Reports()) > 0 && k.host.Role() != Leading {
		k.jobs.Forget(k.trimJob()) // Only the leader would try again.
	}
	return slices.Concat(k.jobs.Reports(), k.watch.jobs.Reports())
}
