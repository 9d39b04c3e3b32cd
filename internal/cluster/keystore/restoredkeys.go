package keystore

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

const (
	// keyRestoreTries is the number of failed attempts after which a node serves without its restored
	// keys. Further attempts follow, with pauses of up to maxKeyRestorePause.
	keyRestoreTries    = 4
	minKeyRestorePause = 100 * time.Millisecond
	maxKeyRestorePause = 10 * time.Second
	ownerPollInterval  = 50 * time.Millisecond
)

// keyRestorer moves the subject keys that a restore has staged in the data directory into the key
// store. Its writes are subject to the store's ownership like any others. It is safe for concurrent use.
type keyRestorer struct {
	// settled is closed once the keys are restored, or the node has stopped waiting for them.
	settled chan struct{}
	failure atomic.Pointer[error] // why the keys are still staged, or nil
	owner   *ownership.Keeper     // of the key store; nil if it is private
}

// newKeyRestorer returns a keyRestorer that is settled unless it has work.
func newKeyRestorer(host *Host) *keyRestorer {
	r := &keyRestorer{settled: make(chan struct{}), owner: host.Owner}
	if host.Manual || host.KeyStore == nil || !keybackup.IsStaged(host.FS, host.Dir) {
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

// start restores the keys once the node has caught up. keys is nil without a key store.
func (r *keyRestorer) start(host *Host, keys *subject.Keys) {
	if keys == nil && keybackup.IsStaged(host.FS, host.Dir) {
		r.failure.Store(&nodeapi.ErrNoErasure)
	}
	if r.isSettled() {
		return
	}
	host.StartAfter(host.Ready, func(ctx context.Context) { r.run(ctx, host, keys) })
}

func (r *keyRestorer) run(ctx context.Context, host *Host, keys *subject.Keys) {
	for try, pause := 1, minKeyRestorePause; ; try, pause = try+1, min(2*pause, maxKeyRestorePause) {
		result, err := subject.RestoreResult{}, r.awaitOwnerRecord(ctx, host)
		if err == nil {
			result, err = keys.RestoreMissing(ctx, keybackup.ReadStaged(host.FS, host.Dir))
		}
		if err == nil {
			err = keybackup.RemoveStaged(host.FS, host.Dir)
		}
		switch {
		case err == nil:
			r.failure.Store(nil)
			host.Logger.Info("the key store has the subject keys of the backup", "objects_added", result.Restored)
			if result.Rejected > 0 {
				host.Logger.Warn("skipped subject keys of the backup that are corrupt or belong to another key store", "keys", result.Rejected)
			}
		case try >= keyRestoreTries && !errors.Is(err, context.Canceled):
			r.failure.Store(&err)
			host.Logger.Warn("cannot restore the subject keys of the backup", "error", err, "retry_in", pause)
		}
		if (err == nil || try == keyRestoreTries) && !r.isSettled() {
			close(r.settled)
		}
		if err == nil || !host.Sleep(pause) {
			return
		}
	}
}

// awaitOwnerRecord waits until the key store has an owner, whichever it is. If keys came first, the
// leader would take them for those of another cluster, and could erase none.
func (r *keyRestorer) awaitOwnerRecord(ctx context.Context, host *Host) error {
	for waited := time.Duration(0); r.owner != nil; waited += ownerPollInterval {
		err := r.owner.Check(ctx)
		switch {
		case r.owner.State().Record.Cluster != "":
			return nil
		case err != nil && !ownership.IsWaiting(err):
			return err
		case waited > maxKeyRestorePause || !host.Sleep(ownerPollInterval):
			return errors.New("the leader has not become the owner of the key store")
		}
	}
	return nil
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
