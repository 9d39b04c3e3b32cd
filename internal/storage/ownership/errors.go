package ownership

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/stepwise"
)

// An Error explains why this cluster may not change a store.
type Error struct {
	Message string
	// IsWaiting indicates that the owner is not decided yet, and will be without an operator.
	IsWaiting bool
	isOverdue bool // the wait has lasted longer than it should
}

// IsProblem reports whether an operator should learn of the error. A short wait is a normal part of
// a start or a restore.
func (e *Error) IsProblem() bool { return !e.IsWaiting || e.isOverdue }

func (e *Error) Error() string { return e.Message }

// IsWaiting reports whether err is an *Error that will end without an operator.
func IsWaiting(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.IsWaiting
}

// ErrUnprepared is returned by Options.Admit for a store that must not get a record yet. Such a
// store has no owner, so the Keeper permits the writes that prepare it.
var ErrUnprepared = errors.New("the store is not prepared")

// A LockedError is returned by Options.Admit for a key store that cannot be examined until the master
// key has arrived. Only the cluster that the record already names is admitted meanwhile.
type LockedError struct{ Err error }

func (e LockedError) Error() string { return e.Err.Error() }
func (e LockedError) Unwrap() error { return e.Err }

// TakeAdvice is the remedy for a store that another cluster owns.
const TakeAdvice = "give this cluster a store of its own, or, if it should own this one, run scribe store take " +
	"(docs/operations/ownership.md)"

// A storeError is a failed request for the record. It decides nothing about the owner.
type storeError struct{ error }

func (e storeError) Unwrap() error { return e.error }

// IsStoreFailure reports whether err indicates that the record could not be read or written.
func IsStoreFailure(err error) bool { return errors.As(err, new(storeError)) }

// Await repeats a check while it reports a normal wait. It waits through package stepwise.
func Await(ctx context.Context, check func(context.Context) error) error {
	for {
		err := check(ctx)
		if e, ok := errors.AsType[*Error](err); !ok || e.IsProblem() {
			return err
		}
		if stepwise.Sleep(ctx, RetryPause) != nil {
			return err
		}
	}
}

// rejectedError explains why the record r does not give the store to this member.
func (k *Keeper) rejectedError(r *Record, why string) error {
	owner := fmt.Sprintf("cluster %.64s", r.Cluster)
	if r.Cluster == k.host.ClusterID {
		owner = fmt.Sprintf("another copy of this cluster (node %d at %.200q)", r.Node, r.Place)
	}
	return &Error{Message: fmt.Sprintf("the %s %s belongs to %s, %s, so this cluster only reads it; %s",
		k.opts.Kind.Noun(), k.StoreName(), owner, why, TakeAdvice)}
}

// otherUseError explains that the record r belongs to another kind of store.
func (k *Keeper) otherUseError(r *Record) error {
	return &Error{Message: fmt.Sprintf("%s is the %s of cluster %.64s; configure another location for the %s",
		k.StoreName(), r.Kind.Noun(), r.Cluster, k.opts.Kind.Noun())}
}

func (k *Keeper) waitingError() error {
	return &Error{IsWaiting: true, Message: fmt.Sprintf("this node is waiting to learn whether another cluster uses the %s %s",
		k.opts.Kind.Noun(), k.opts.Store.Name())}
}
