package index

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// The reasons why an index cannot be added, rebuilt or dropped.
var (
	ErrExists   = errors.New("an index with this name and another definition exists: drop it first, or choose another name")
	ErrNotFound = errors.New("no index has this name")
	ErrBuilding = errors.New("the index is being built: wait until scribe index status shows that it is ready")
	ErrClear    = errors.New("the index exists with other fields in clear: scribe index rebuild --clear adds such fields, but none can be removed")
	ErrTooMany  = fmt.Errorf("a ledger can have at most %d indexes: drop one first", MaxIndexes)
)

// A RootInUseError indicates that a ledger cannot have indexes, because a client has written a key
// with the prefix system.Root.
type RootInUseError struct{ Key []byte }

func (e *RootInUseError) Error() string {
	return fmt.Sprintf("cannot add an index: indexes need the keys that start with %d bytes 0xFF, and the ledger has the key %.80q",
		len(system.Root), e.Key)
}
