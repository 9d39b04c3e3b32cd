package ledger

import (
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
)

// Result is what became of one applied command: a receipt, or why it appended nothing.
type Result struct {
	Receipt Receipt
	// Err is *NotFoundError, *PreconditionError or ErrIdempotencyMismatch: an outcome, the same on every replica.
	Err error
}

// Committed is a committed command: Data is that of the raft entry (Index, Term).
type Committed struct {
	Index, Term uint64
	Data        []byte
}

// Apply applies one committed command, the raft entry (index, term). Calls come from one goroutine, in log order, each
// index once. What it does depends on the commands before it and on nothing else: no clock, no map order, no locale.
//
// An error means that this replica cannot tell what the command does, because its bytes or a segment it must look into
// are damaged, or because it has diverged: the node must stop, and must not apply what follows.
func (l *Ledger) Apply(index, term uint64, data []byte) (Result, error) {
	var result [1]Result
	_, err := l.ApplyBatch([]Committed{{index, term, data}}, result[:0])
	return result[0], err
}

// ApplyBatch applies committed commands as Apply does one after another, and appends their results. Readers see all that the
// batch appends once it returns, and may see some of it before. An error comes with the results of the commands before the one
// that failed; these are applied.
func (l *Ledger) ApplyBatch(commands []Committed, results []Result) ([]Result, error) {
	return l.applier.applyBatch(commands, results)
}

// SetMembers gives the cluster membership as of the last applied configuration entry, to be stored at the next seal.
// For the apply loop.
func (l *Ledger) SetMembers(members []byte) { l.applier.members = members }

// applier turns committed commands into entries. All of it belongs to one goroutine, the node's apply loop, and has no lock.
//
// Within a batch, entries are pending: they have their seqs and times, and conditions are judged with them, but readers do not
// see them. Hashes, the ledger tree and the order of keys wait until publish. They are cheaper for many entries at once, and
// other cores do part of the work.
type applier struct {
	l             *Ledger
	active        *memtable.Table
	next          uint64 // seq of the next entry
	lastTime      int64  // of the last entry, microseconds
	sealedThrough uint64 // entries below are in sealed memtables or segments
	window        *manifest.IdempotencyWindow
	members       []byte

	command  command.Command // the one that is being applied
	leaves   []merkle.Hash   // room for a tile of them
	receipts []missingLeaf   // of pending entries
}

// missingLeaf is a place that waits for the leaf hash of a pending entry.
type missingLeaf struct {
	seq  uint64
	leaf *merkle.Hash
}

// restart begins behind the seal point of a state.
func (a *applier) restart(state *manifest.State, active *memtable.Table, window *manifest.IdempotencyWindow) {
	a.active, a.window = active, window
	a.next, a.sealedThrough = state.TreeSize, state.TreeSize
	a.lastTime, a.members = state.LastTime, state.Members
	a.l.lastTime.Store(a.lastTime)
}

func (a *applier) applyBatch(commands []Committed, results []Result) ([]Result, error) {
	results = slices.Grow(results, len(commands)) // results must not move while their leaf hashes are missing
	applied := a.l.applied.Load()
	for i := range commands {
		c := &commands[i]
		results = append(results, Result{})
		err := a.applyCommand(c, &results[len(results)-1])
		a.command.Reset()
		if err != nil {
			results = results[:len(results)-1]
			if perr := a.publish(); perr == nil {
				a.l.applied.Store(applied)
			} else {
				results, err = nil, perr
			}
			a.l.damage.report(err)
			return results, fmt.Errorf("apply entry %d of term %d: %w", c.Index, c.Term, err)
		}
		applied = c.Index
	}
	if err := a.publish(); err != nil {
		a.l.damage.report(err)
		return nil, fmt.Errorf("apply entries up to %d: %w", applied, err)
	}
	a.l.applied.Store(applied)
	return results, nil
}

// append adds an entry to the pending ones; its seq is next.
func (a *applier) append(e *Entry, retain bool) {
	a.active.Add(&e.Record, e.Value, retain)
	a.next++
	a.lastTime = e.Time
}

// publish makes the pending entries part of the ledger, all at once for readers.
func (a *applier) publish() error {
	from := a.l.published.Load()
	if from == a.next {
		return nil
	}
	a.active.FinishHashes()
	a.growTree(from)
	a.active.Publish()
	for _, r := range a.receipts {
		*r.leaf = a.active.Leaf(r.seq)
	}
	a.receipts = a.receipts[:0]
	a.l.lastTime.Store(a.lastTime)
	a.l.published.Store(a.next)
	return a.takeRoots()
}

// growTree appends the leaves of the entries from a seq on to the ledger tree.
func (a *applier) growTree(from uint64) {
	tree := a.l.tree.Load()
	if a.leaves == nil {
		a.leaves = make([]merkle.Hash, merkle.TileWidth)
	}
	for from < a.next {
		n := 0
		for ; n < len(a.leaves) && from < a.next; n++ {
			a.leaves[n] = a.active.Leaf(from)
			from++
		}
		tree.Append(a.leaves[:n]...)
	}
}
