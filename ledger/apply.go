package ledger

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
)

// A Result is the outcome of an applied command: a receipt, or the reason it appended nothing.
type Result struct {
	Receipt Receipt
	// Err is a *NotFoundError, a *PreconditionError, ErrIdempotencyMismatch, ErrStaleLookups,
	// ErrAnonymous, ErrReserved, ErrKeysChanged, a *FinalError, or the reason that a change of signing
	// keys was rejected, such as sign.ErrChanged. It is deterministic and the same on every replica.
	Err error
}

// Committed is a committed command. Data is the payload of the Raft entry (Index, Term).
type Committed struct {
	Index, Term uint64
	Data        []byte
}

// Apply applies the committed command in Raft entry (index, term). It must be called from one
// goroutine, in log order, once per index. Its effect depends only on earlier commands, not on a
// clock, map order or locale.
//
// An error means that this replica cannot determine the command's effect. The cause is a corrupt
// command, a corrupt segment, or a diverged replica. The node must then stop without applying later
// entries. Apply also fails with ErrClosed, or with a *ColdError if it does not wait for the object
// store (see Options.Manual and Options.Superseded).
func (l *Ledger) Apply(index, term uint64, data []byte) (Result, error) {
	var result [1]Result
	_, err := l.ApplyBatch([]Committed{{index, term, data}}, result[:0])
	return result[0], err
}

// ApplyBatch applies commands in order, as Apply does, and appends their results to results. All of
// the batch's entries are visible to readers when it returns, and some may be visible earlier. On
// error it returns the results of the commands that were applied before the failure, or nil if
// their entries could not be published.
func (l *Ledger) ApplyBatch(commands []Committed, results []Result) ([]Result, error) {
	return l.applier.applyBatch(commands, results)
}

// ApplyingIndex returns the Raft index of the last command that ApplyBatch has begun, or 0. Unlike
// AppliedIndex, it shows the progress within a batch.
func (l *Ledger) ApplyingIndex() uint64 { return l.applying.Load() }

// SetMembers sets the cluster membership as of the last applied configuration entry. It is stored
// at the next seal. Only the apply loop may call SetMembers.
func (l *Ledger) SetMembers(members []byte) { l.applier.members = members }

// Idempotency returns the idempotency window. The caller may only call its Since and FindShared
// methods.
func (l *Ledger) Idempotency() *manifest.IdempotencyWindow { return l.applier.sharedWindow.Load() }

// An applier turns committed commands into entries. It is owned by the node's apply loop and has no
// lock.
//
// Within a batch, entries are pending: they have seqs and timestamps and preconditions see them,
// but readers do not. Hashing, updating the ledger tree and ordering the keys are deferred until
// publish, because they are cheaper in bulk and partly run on other cores.
type applier struct {
	l             *Ledger
	active        *memtable.Table
	next          uint64 // seq of the next entry
	lastTime      int64  // timestamp of the last entry, in microseconds
	sealedThrough uint64 // entries below this seq are in sealed memtables or segments
	window        *manifest.IdempotencyWindow
	members       []byte
	indexes       indexState
	erasures      recentErasures
	lacksOutcome  bool // the previous command was a transfer that got no outcome; see applyTransfer

	sharedWindow atomic.Pointer[manifest.IdempotencyWindow] // window, for other goroutines

	command  command.Command // the command being applied
	leaves   []merkle.Hash   // buffer for one tile of leaf hashes
	receipts []missingLeaf   // receipts of pending entries
}

// A missingLeaf records where to store a pending entry's leaf hash once the hash is computed.
type missingLeaf struct {
	seq  uint64
	leaf *merkle.Hash
}

// resetTo positions the applier just after the seal point of state.
func (a *applier) resetTo(state *manifest.State, active *memtable.Table, window *manifest.IdempotencyWindow) {
	a.active, a.window = active, window
	a.sharedWindow.Store(window)
	a.lacksOutcome = false
	a.next, a.sealedThrough = state.TreeSize, state.TreeSize
	a.lastTime, a.members = state.LastTime, state.Members
	a.indexes = indexState{table: a.l.Indexes(), fences: fencePlan{start: a.next}}
	a.erasures = recentErasures{since: a.l.Erasure().Revision}
	a.l.lastTime.Store(a.lastTime)
	a.l.replay.startSeal()
}

func (a *applier) applyBatch(commands []Committed, results []Result) ([]Result, error) {
	defer a.l.replay.saveIfDue()
	// receipts point into results, so it must not be reallocated
	results = slices.Grow(results, len(commands))
	applied := a.l.applied.Load()
	for i := range commands {
		c := &commands[i]
		a.l.applying.Store(c.Index)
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
			a.l.corruption.report(err)
			return results, fmt.Errorf("apply entry %d of term %d: %w", c.Index, c.Term, err)
		}
		applied = c.Index
		if a.l.stuck.Load() != nil {
			a.l.stuck.Store(nil)
		}
	}
	if err := a.publish(); err != nil {
		a.l.corruption.report(err)
		return nil, fmt.Errorf("apply entries up to %d: %w", applied, err)
	}
	a.l.applied.Store(applied)
	return results, nil
}

// append adds a pending entry, whose seq must be a.next.
func (a *applier) append(e *Entry, retain bool) {
	a.active.Add(&e.Record, e.Value, retain)
	a.next++
	a.lastTime = e.Time
}

// publish atomically makes the pending entries visible to readers.
func (a *applier) publish() error {
	a.publishIndexes()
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
	a.l.publishSize(a.next)
	return a.captureRoots()
}

// growTree appends the leaves of the entries starting at seq from to the ledger tree.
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
