package node

import (
	"fmt"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
)

// RefusedError says that a data directory must not be used as asked.
type RefusedError = identity.RefusedError

// checkDirectory refuses a directory of another node, and one whose parts do not belong together. id is its identity, nil when
// it has none, and names are what it holds.
func checkDirectory(id *identity.Record, opts Options, names []string) error {
	if id != nil {
		return id.Check(opts.Dir, opts.NodeID, opts.Initial)
	}
	if opts.Restore == nil && slices.ContainsFunc(names, ledger.IsOfInstallation) {
		return &RefusedError{Dir: opts.Dir, Reason: "a restore into it was cut short; start the restore again, or use an empty directory"}
	}
	return identity.CheckNew(opts.FS, opts.Dir)
}

// standing is what the file IDENTITY says now. Its lock is held while the file is written.
type standing struct {
	mu sync.Mutex
	id identity.Record
}

// amend changes the file IDENTITY. n.identity stays as it was when the node was opened. For any goroutine.
func (n *Node) amend(edit func(*identity.Record)) error {
	n.standing.mu.Lock()
	defer n.standing.mu.Unlock()
	next := n.standing.id
	edit(&next)
	if err := next.Write(n.opts.FS, n.opts.Dir); err != nil {
		return fmt.Errorf("write identity: %w", err)
	}
	n.standing.id = next
	return nil
}

// settleMoves has IDENTITY forget the addresses from before a recovery that the committed configuration has replaced. For the
// keeper.
func (n *Node) settleMoves() {
	was, st := n.recovered.Load(), n.status.Load()
	if was == nil || st == nil || st.MembersPending {
		return
	}
	next := was.Settled(st.Members)
	if next == was {
		return
	}
	if err := n.amend(func(id *identity.Record) { id.Recovered = next }); err != nil {
		n.opts.Logger.Warn("that members have moved could not be noted; it is tried again", "error", err)
		return
	}
	n.recovered.Store(next)
}
