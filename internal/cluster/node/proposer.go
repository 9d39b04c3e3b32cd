package node

import (
	"errors"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// proposer passes pending proposals to the core on the leader, and to the forwarder on a follower.
// It runs on the raft loop and has no state of its own.
type proposer struct {
	metrics       *metrics
	waiters       *waiters
	raft          *raftState
	clockSurveyor *clockSurveyor
	disk          *diskMonitor
	admission     *admission
	queue         *proposalQueue
	forwarder     *forwarder
	signatures    *signatureQueue
	grouper       *provenGrouper
}

// proposePending proposes the pending writes or forwards them to the leader. If no leader is known,
// they stay queued.
func (pr *proposer) proposePending() error {
	if len(pr.queue.pending) == 0 {
		pr.forwarder.buffer = nil
		return nil
	}
	known := pr.raft.core.SoftState()
	if known.Role == raft.Leader {
		return pr.proposeAsLeader()
	}
	pr.queue.returnForwarded()
	if known.Leader != 0 {
		pr.forwarder.forwardPending(known)
	}
	return nil
}

// proposeAsLeader proposes the pending writes in order. Writes stay queued while the core has no
// capacity for them. Once the queue is full, new writes are rejected.
func (pr *proposer) proposeAsLeader() error {
	if pr.grouper.hold(pr.queue.pending) {
		return nil
	}
	for len(pr.queue.pending) > 0 {
		ahead := pr.waiters.rowMemory.Load()
		count, size, rows := pr.queue.nextBatch(pr.admission.ledger.RowCapacity() - ahead)
		wait, rejection := pr.admission.checkRows(ahead, rows)
		if rejection != nil {
			pr.queue.rejectAll(rejection)
		}
		if wait || rejection != nil {
			return nil
		}
		if rejection := pr.admission.checkBatch(size, count); rejection != nil && pr.rejectWrites(rejection) {
			continue // only seals remain, and they free space
		}
		batch := claim(pr.queue.pending[:count])
		err := pr.propose(batch)
		switch {
		case errors.Is(err, raft.ErrOverloaded): // also returned during a leadership transfer
			unclaim(batch)
			return nil
		case err != nil:
			return err
		}
		pr.grouper.noteProposed(batch)
		pr.metrics.batchSize.Observe(float64(len(batch)))
		pr.queue.releaseFirst(count)
	}
	return nil
}

// rejectWrites rejects the pending writes for lack of space, and reports whether there were any.
// Seals stay queued.
func (pr *proposer) rejectWrites(rejection *nodeapi.Unavailable) (rejected bool) {
	pr.queue.filter(func(p *proposal) bool {
		if !command.IsWrite(p.data) {
			return true
		}
		rejected = true
		pr.metrics.diskRejections.Inc()
		p.resolve(outcome{err: rejection})
		return false
	})
	return rejected
}

// proposeSignatures proposes the signer's queued commands. It drops those that this node is not
// allowed to propose now.
func (pr *proposer) proposeSignatures() error {
	pr.signatures.mu.Lock()
	defer pr.signatures.mu.Unlock()
	for len(pr.signatures.commands) > 0 {
		data := pr.signatures.commands[0]
		err := pr.propose([]*proposal{{data: data, maintenanceKey: &ledger.MaintenanceKey{Kind: command.KindSigned}}})
		if errors.Is(err, raft.ErrOverloaded) {
			return nil // retried on the next turn
		}
		if err != nil && !errors.Is(err, raft.ErrNotLeader) {
			return err
		}
		pr.grouper.noteCheckpoint()
		pr.signatures.commands = pr.signatures.commands[1:]
	}
	return nil
}

// propose passes batch to the core and registers its waiters before any of it can be applied.
func (pr *proposer) propose(batch []*proposal) error {
	if len(batch) == 0 {
		return nil
	}
	now, ok := pr.clockSurveyor.entryTime()
	if !ok {
		return raft.ErrOverloaded // the batch stays queued, as if the core were full
	}
	commands := make([][]byte, len(batch))
	size := 0
	for i, p := range batch {
		command.StampTime(p.data, now)
		commands[i] = p.data
		size += len(p.data) + logOverheadBytes
	}
	first, err := pr.raft.core.Propose(commands)
	if err != nil {
		return err
	}
	pr.disk.proposedBytes.Add(int64(size))
	pr.waiters.add(first, batch)
	return nil
}
