package ownership

import (
	"errors"
	"fmt"
)

// An Error explains why this cluster may not change a store.
type Error struct {
	Message string
	// IsWaiting indicates that the owner is not decided yet, and will be without an operator.
	IsWaiting bool
}

func (e *Error) Error() string { return e.Message }

// IsWaiting reports whether err is an *Error that will end without an operator.
func IsWaiting(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.IsWaiting
}

// ErrUnprepared is returned by Options.Admit for a store that must not get a record yet. Such a
// store has no owner, so the Keeper permits the writes that prepare it.
var ErrUnprepared = errors.New("the store is not prepared")

const takeAdvice = "give this cluster a store of its own, or, if it should own this one, run scribe store take " +
	"(docs/operations/ownership.md)"

// describeOwner starts a message about a store that r does not give to this member.
func (k *Keeper) describeOwner(r *Record) string {
	store := fmt.Sprintf("the %s %s", k.opts.Kind.Noun(), k.opts.Store.Name())
	if r.Cluster == k.host.ClusterID {
		return fmt.Sprintf("%s belongs to another copy of this cluster (node %d at %.200q)", store, r.Node, r.Place)
	}
	return fmt.Sprintf("%s belongs to cluster %.64s", store, r.Cluster)
}

func (k *Keeper) rejectedError(r *Record, why string) error {
	return &Error{Message: fmt.Sprintf("%s, %s, so this cluster only reads it; %s", k.describeOwner(r), why, takeAdvice)}
}

func (k *Keeper) waitingError() error {
	return &Error{IsWaiting: true, Message: fmt.Sprintf("this node is waiting to learn whether another cluster uses the %s %s",
		k.opts.Kind.Noun(), k.opts.Store.Name())}
}
