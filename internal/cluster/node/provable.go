package node

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// Provable prepares for newest-version and range proofs, which cover only sorted entries. It
// returns once proofs on this node cover three things: the ledger's first size entries, the newest
// versions of the keys in [start, end), and the segments that the log had recorded at the time of
// the call. A nil end means no upper bound. It records in-memory trees as needed. Any
// error is a *nodeapi.Unavailable.
func (n *Node) Provable(ctx context.Context, start, end []byte, size uint64) error {
	awaitRecorded(ctx, n.ledger)
	return n.trees.cover(ctx, max(size, n.ledger.Unsealed(start, end)))
}

// CanRecordTree reports whether Provable can currently extend proofs without waiting for a segment.
func (n *Node) CanRecordTree() bool {
	c := n.ledger.ProofCoverage()
	return c.Sorted >= c.Sealed
}

// installWait is how long a proof waits for recorded segments to be installed locally. After that,
// the proof uses the segments that are installed.
const installWait = 2 * time.Second

// awaitRecorded waits up to installWait for the recorded segments to be installed.
func awaitRecorded(ctx context.Context, l *ledger.Ledger) {
	if c := l.ProofCoverage(); c.Sorted >= c.Sealed {
		return
	}
	limited, cancel := context.WithTimeout(ctx, installWait)
	defer cancel()
	_ = l.WaitRecorded(limited) // the proof states which entries it covers
}

// idleTreeInterval is the minimum time between two trees that add no put or delete. Each tree's
// record is itself an entry, so a caller that keeps requesting proofs of the whole ledger makes the
// ledger grow.
const idleTreeInterval = 250 * time.Millisecond

// treeRecorder proposes the in-memory trees that proofs need. It has one command in flight at a
// time, which serves all waiting callers. It is safe for concurrent use.
type treeRecorder struct {
	ledger    *ledger.Ledger
	lifecycle *lifecycle
	submitter *submitter
	barrier   func(context.Context) error // see Node.Barrier

	proposing chan struct{} // semaphore of capacity 1
	idleAt    time.Time     // the last tree without a put or delete; guarded by proposing
}

// cover returns once proofs cover the first size entries, which the ledger must have.
func (r *treeRecorder) cover(ctx context.Context, size uint64) error {
	if r.ledger.ProofCoverage().Sorted >= size {
		return nil
	}
	if err := r.lifecycle.acquire(ctx, r.proposing, "proof"); err != nil {
		return err
	}
	defer func() { <-r.proposing }()
	for {
		before := r.ledger.ProofCoverage()
		var err error
		switch {
		case before.Sorted >= size:
			return nil
		case before.Sorted < before.Sealed:
			if err = r.ledger.WaitInstalled(ctx, before.Sealed); err != nil {
				err = incompleteError("the proof requires entries that are still being flushed", err)
			}
		default:
			err = r.propose(ctx, before, size)
		}
		if err != nil {
			return err
		}
	}
}

// propose proposes one tree and waits until it is applied. It returns an error if the coverage is
// unchanged afterwards.
func (r *treeRecorder) propose(ctx context.Context, before ledger.ProofCoverage, size uint64) error {
	if before.Written <= before.Sorted {
		if err := r.lifecycle.sleepUntil(ctx, r.idleAt.Add(idleTreeInterval)); err != nil {
			return incompleteError("the proof requires entries that are not sorted yet", err)
		}
		r.idleAt = time.Now()
	}
	if _, err := r.submitter.submit(ctx, newProposal(command.EncodeTree(size))); err != nil {
		return err
	}
	hasAdvanced := func() bool {
		after := r.ledger.ProofCoverage()
		return after.Sorted != before.Sorted || after.Sealed != before.Sealed
	}
	if hasAdvanced() {
		return nil
	}
	// On a follower, the leader's response can arrive before the command is applied locally.
	if err := r.barrier(ctx); err != nil {
		return err
	}
	if !hasAdvanced() {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "cannot build the proof: the ledger has not recorded its last segment yet; retry"}
	}
	return nil
}
