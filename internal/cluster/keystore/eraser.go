package keystore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	sweepInterval = 24 * time.Hour
	// The pause between searches for missing keys is searchPauseFactor times as long as the last
	// search, at least minSearchPause and at most sweepInterval.
	searchPauseFactor = 1000
	minSearchPause    = 5 * time.Minute
)

// eraser completes interrupted erasures, sweeps the key store and searches for missing keys, while
// this node is the leader. On every member, it checks that the master keys open the store. Each is a
// separate Task, so that a long sweep delays no erasure.
type eraser struct {
	host    *Host
	keys    *subject.Keys // nil without a key store
	holders *keyStoreHolders

	resumeFailure, sweepFailure, masterFailure, searchFailure, strayFailure atomic.Pointer[error] // of the last attempt, or nil

	// Owned by Tasks.Sweep.
	sweptTerm    uint64
	sweptAt      time.Time
	sweptAsOwner bool
	// sweepTerm is the term of the last attempt to sweep.
	sweepTerm atomic.Uint64

	// Owned by Tasks.RemoveStrays.
	hasNoStrayKeys bool

	// Owned by Tasks.Search.
	searchedTerm uint64
	searchAt     time.Time
	mustSearch   bool
}

func (e *eraser) isLeader() bool { return e.host.Status().Role == raft.Leader }

func (e *eraser) checkMaster(ctx context.Context) error {
	if err := e.keys.Refresh(ctx); err != nil {
		return err
	}
	ctx, cancel := stepwise.WithTimeout(ctx, checkTimeout)
	defer cancel()
	return e.keys.CheckMaster(ctx)
}

func (e *eraser) removeStrayKeys(ctx context.Context) (err error) {
	if e.isLeader() && !e.hasNoStrayKeys {
		e.hasNoStrayKeys, err = e.host.removeBackupKeys(ctx)
	}
	return err
}

func (e *eraser) resume(ctx context.Context) error {
	if !e.isLeader() || len(e.host.Ledger().Erasure().Pending) == 0 {
		return nil
	}
	return e.keys.Resume(ctx)
}

// sweep sweeps the key store once in each term, and then daily. A restore or a failover starts a
// new term, so each is followed by a sweep. So is becoming the store's owner.
func (e *eraser) sweep(ctx context.Context) error {
	term, isOwner := e.host.Status().Term, e.host.ownsKeyStore()
	if !e.isLeader() || (term == e.sweptTerm && (e.sweptAsOwner || !isOwner) && e.host.Now().Sub(e.sweptAt) < sweepInterval) {
		return nil
	}
	r, err := e.keys.Sweep(ctx)
	e.sweepTerm.Store(term)
	if r.Destroyed+r.Recorded+r.Held > 0 {
		e.host.Logger.Warn("the ledger and the key store disagreed about erasures, as they do after a restore or a failover",
			"subjects_destroyed_again", r.Destroyed, "erasures_recorded", r.Recorded, "not_recorded_because_of_holds", r.Held)
	}
	if r.Withdrawn > 0 {
		e.host.Logger.Warn("another copy of this ledger ordered erasures while it owned the key store; their keys are intact, "+
			"and this ledger does not erase them unless you repeat the erasures", "subjects", r.Withdrawn)
	}
	if err != nil {
		return err
	}
	e.sweptTerm, e.sweptAt, e.sweptAsOwner = term, e.host.Now(), isOwner
	return nil
}

// search looks for missing keys once in each term, and then periodically. It follows the sweep, which
// records the erasures that a restored ledger lacks. On every member, it rechecks known missing keys
// and keeps the key index current.
func (e *eraser) search(ctx context.Context) error {
	isIncomplete, err := e.keys.RecheckMissing(ctx)
	e.mustSearch = e.mustSearch || isIncomplete
	term, began := e.host.Status().Term, e.host.Now()
	isDue := e.isLeader() && term == e.sweepTerm.Load() && (term != e.searchedTerm || began.After(e.searchAt))
	if !e.isLeader() && began.After(e.searchAt) && e.host.Ledger().Erasure().Revision > 0 {
		_ = e.keys.UpdateIndex(ctx) // other conditions report an unreadable ledger
		e.searchAt = nextSearch(began, e.host.Now())
	}
	if err != nil || (!isDue && !e.mustSearch) {
		return err
	}
	missing, err := e.keys.FindMissing(ctx, subject.Listing)
	if err != nil {
		return err
	}
	if missing.Keys > 0 {
		e.host.Logger.Error(missing.Problem())
	}
	e.searchedTerm, e.searchAt, e.mustSearch = term, nextSearch(began, e.host.Now()), false
	return nil
}

// nextSearch returns the time of the search after one that ran from began until now.
func nextSearch(began, now time.Time) time.Time {
	return now.Add(min(max(searchPauseFactor*min(now.Sub(began), time.Hour), minSearchPause), sweepInterval))
}

// warnings returns the reasons why values with a subject cannot be read, written or erased. A node that
// is not ready has a more urgent reason to report, and gets only those of taskFailures.
func (e *eraser) warnings(isReady bool) []condition.Report {
	out := e.taskFailures()
	if !isReady {
		return out
	}
	if e.keys == nil {
		return append(out, e.holders.warning())
	}
	if err := e.keys.Failing(); err != nil {
		out = append(out, condition.Report{Code: condition.KeyStoreUnavailable, Message: "cannot use " + err.Error()})
	}
	if problem := e.keys.KnownMissing().Problem(); problem != "" {
		out = append(out, condition.Report{Code: condition.SubjectKeysMissing, Message: problem})
	}
	if cause := e.strayFailure.Load(); cause != nil && e.isLeader() {
		out = append(out, condition.Report{Code: condition.ErasurePending, Message: (*cause).Error()})
	}
	// Other conditions already report an unreadable ledger.
	if cause := e.searchFailure.Load(); cause != nil && errors.As(*cause, new(*subject.StoreError)) {
		out = append(out, condition.Report{Code: condition.KeyStoreUnavailable, Message: fmt.Sprintf("cannot search for missing keys in %v", *cause)})
	}
	out = append(out, e.holders.warning())
	if err := e.keys.RecentFailure(); err != nil {
		out = append(out, condition.Report{Code: condition.KeyStoreUnavailable, Message: "a request has failed in " + err.Error()})
	}
	return out
}

// taskFailures returns the reasons why this node cannot open, sweep or erase from the store.
func (e *eraser) taskFailures() (out []condition.Report) {
	pending, cause := len(e.host.Ledger().Erasure().Pending), e.resumeFailure.Load()
	if e.keys == nil {
		cause = &nodeapi.ErrNoErasure
	}
	if pending > 0 && cause != nil && e.isLeader() {
		out = append(out, condition.Report{Code: condition.ErasurePending,
			Message: fmt.Sprintf("the keys of %d erased subjects are not destroyed yet: %v", pending, *cause)})
	}
	if cause := e.masterFailure.Load(); cause != nil {
		out = append(out, condition.Report{Code: condition.KeyStoreUnavailable, Message: fmt.Sprintf("cannot open %v", *cause)})
	}
	if cause := e.sweepFailure.Load(); cause != nil && e.isLeader() {
		out = append(out, condition.Report{Code: condition.KeyStoreUnavailable,
			Message: fmt.Sprintf("the ledger's erasures cannot be compared with the key store: %v", *cause)})
	}
	return out
}
