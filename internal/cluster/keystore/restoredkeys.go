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
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	// keyRestoreTries is the number of failed attempts after which a node serves without its restored
	// keys. Further attempts follow, with pauses of up to maxKeyRestorePause.
	keyRestoreTries    = 4
	minKeyRestorePause = 100 * time.Millisecond
	maxKeyRestorePause = 10 * time.Second
)

// keyRestorer moves the subject keys that a restore has staged in the data directory into the key
// store. Its writes are subject to the store's ownership like any others. It is safe for concurrent use.
type keyRestorer struct {
	host *Host
	keys *subject.Keys // nil without a key store

	// settled is closed once the keys are restored, or the node has stopped waiting for them.
	settled chan struct{}
	failure atomic.Pointer[error] // why the keys are still staged, or nil

	// Owned by the caller of the Task methods.
	tries  int
	pause  time.Duration
	next   stepwise.Timer
	isDone bool
}

// newKeyRestorer returns a keyRestorer that is settled unless it has work.
func newKeyRestorer(host *Host, keys *subject.Keys) *keyRestorer {
	r := &keyRestorer{host: host, keys: keys, settled: make(chan struct{})}
	isStaged := keybackup.IsStaged(host.FS, host.Dir)
	if isStaged && keys == nil {
		r.failure.Store(&nodeapi.ErrNoErasure)
	}
	if !isStaged || keys == nil {
		close(r.settled)
	}
	return r
}

func (r *keyRestorer) isSettled() bool {
	select {
	case <-r.settled:
		return true
	default:
		return false
	}
}

// IsDue implements Task.
func (r *keyRestorer) IsDue() bool { return !r.isDone && r.next.IsDue(r.host.Now()) }

// Woken implements Task.
func (r *keyRestorer) Woken() <-chan struct{} { return nil }

// Wait implements Task.
func (r *keyRestorer) Wait() time.Duration {
	if r.isDone {
		return 0
	}
	return r.next.Remaining(r.host.Now())
}

// Run implements Task.
func (r *keyRestorer) Run(ctx context.Context) {
	r.tries++
	r.pause = min(max(2*r.pause, minKeyRestorePause), maxKeyRestorePause)
	result, err := r.restore(ctx)
	switch {
	case err == nil:
		r.isDone = true
		r.failure.Store(nil)
		r.host.Logger.Info("the key store has the subject keys of the backup", "objects_added", result.Restored)
		if result.Rejected > 0 {
			r.host.Logger.Warn("skipped subject keys of the backup that are corrupt or belong to another key store", "keys", result.Rejected)
		}
	case r.tries >= keyRestoreTries && !errors.Is(err, context.Canceled):
		r.failure.Store(&err)
		r.host.Logger.Warn("cannot restore the subject keys of the backup", "error", err, "retry_in", r.pause)
	}
	if (r.isDone || r.tries == keyRestoreTries) && !r.isSettled() {
		close(r.settled)
	}
	r.next.Set(r.host.Now(), r.pause)
}

func (r *keyRestorer) restore(ctx context.Context) (subject.RestoreResult, error) {
	if err := r.host.awaitOwnerRecord(ctx); err != nil {
		return subject.RestoreResult{}, err
	}
	result, err := r.keys.RestoreMissing(ctx, keybackup.ReadStaged(r.host.FS, r.host.Dir))
	if err != nil {
		return result, err
	}
	return result, keybackup.RemoveStaged(r.host.FS, r.host.Dir)
}

// warning reports keys that are still staged. No erasure reaches them there.
func (r *keyRestorer) warning() condition.Report {
	cause := r.failure.Load()
	if cause == nil {
		return condition.Report{}
	}
	return condition.Report{Code: condition.KeyStoreUnavailable, Message: fmt.Sprintf(
		"the subject keys of the backup are still in the file %s of the data directory: %v", keybackup.StagedName, *cause)}
}
