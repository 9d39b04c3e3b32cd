package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/vfs"
)

// Seal flushes everything committed before the call into durable, recorded segments, and returns
// the segments that it created. Concurrent calls run one at a time. Any error is a
// *nodeapi.Unavailable.
func (n *Node) Seal(ctx context.Context) (nodeapi.SealResult, error) {
	return n.manualMaintenance.seal(ctx)
}

// Compact compacts segments until the compaction plan is satisfied. If all is set, it continues
// until as few segments remain as the limits allow. It returns once the compactions are complete on
// this node. Concurrent calls run one at a time. Any error is a *nodeapi.Unavailable.
func (n *Node) Compact(ctx context.Context, all bool) (nodeapi.CompactResult, error) {
	return n.manualMaintenance.compact(ctx, all)
}

// SealWrites returns once this node's segments contain every put and delete that it has applied.
// Unlike Seal, it creates no segment that holds only records. Any error is a *nodeapi.Unavailable.
func (n *Node) SealWrites(ctx context.Context) error {
	return n.manualMaintenance.sealWrites(ctx)
}

// Scrub verifies all of this member's copies at full speed and repairs any corruption; see
// tier.Scrubber.Pass. In addition to the errors of Pass, it returns a *nodeapi.Unavailable while
// the node is rebuilding.
func (n *Node) Scrub(ctx context.Context) (nodeapi.ScrubResult, error) {
	if n.rebuilding.Load() {
		return nodeapi.ScrubResult{}, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "this node is being rebuilt, and verifies all data as it fetches it"}
	}
	result, err := n.scrubber.Pass(ctx)
	if err != nil {
		return result, err
	}
	result.Findings = append(result.Findings, n.keyStore.Scrub(ctx)...)
	return result, nil
}

// minSealInterval is the minimum time between two seals by sealWrites. Each seal creates a
// small segment that must be compacted later.
const minSealInterval = 250 * time.Millisecond

// manualMaintenance runs the seals and compactions that callers request. It is safe for concurrent
// use.
type manualMaintenance struct {
	ledger    *ledger.Ledger
	lifecycle *lifecycle
	submitter *submitter

	sealing    chan struct{} // semaphore of capacity 1
	sealedAt   time.Time     // the last seal by sealWrites; guarded by sealing
	compacting chan struct{} // semaphore of capacity 1
}

// seal implements [Node.Seal].
func (m *manualMaintenance) seal(ctx context.Context) (nodeapi.SealResult, error) {
	if err := m.lifecycle.acquire(ctx, m.sealing, "seal"); err != nil {
		return nodeapi.SealResult{}, err
	}
	defer func() { <-m.sealing }()
	before, _ := m.ledger.Installed()
	through, err := m.sealCommitted(ctx)
	if err != nil {
		return nodeapi.SealResult{}, err
	}
	out := nodeapi.SealResult{Segments: []string{}, Any: through > 0}
	if through > 0 {
		out.SealedThrough = through - 1
	}
	for _, s := range m.ledger.Manifest().Segments {
		if s.FirstSeq >= before && s.LastSeq < through {
			out.Segments = append(out.Segments, s.ID)
		}
	}
	return out, nil
}

// sealWrites implements [Node.SealWrites].
func (m *manualMaintenance) sealWrites(ctx context.Context) error {
	awaitRecorded(ctx, m.ledger)
	size := m.ledger.Unsealed(nil, nil)
	if through, _ := m.ledger.Installed(); through >= size {
		return nil
	}
	if err := m.lifecycle.acquire(ctx, m.sealing, "seal"); err != nil {
		return err
	}
	defer func() { <-m.sealing }()
	if through, _ := m.ledger.Installed(); through >= size {
		return nil
	}
	if err := m.lifecycle.sleepUntil(ctx, m.sealedAt.Add(minSealInterval)); err != nil {
		return incompleteError("the request requires entries that are not sealed yet", err)
	}
	defer func() { m.sealedAt = time.Now() }()
	_, err := m.sealCommitted(ctx)
	return err
}

// sealCommitted seals the committed entries and returns the number of entries that are then in
// segments. The caller must hold m.sealing.
func (m *manualMaintenance) sealCommitted(ctx context.Context) (through uint64, err error) {
	result, err := m.submitter.submit(ctx, newProposal(ledger.SealNow()))
	if err != nil {
		return 0, err
	}
	through = result.Receipt.FirstSeq
	if err := m.ledger.WaitInstalled(ctx, through); err != nil {
		return 0, incompleteError("the entries are sealed, but not all are in segments yet", err)
	}
	return through, nil
}

// compact implements [Node.Compact].
func (m *manualMaintenance) compact(ctx context.Context, all bool) (nodeapi.CompactResult, error) {
	if err := m.lifecycle.acquire(ctx, m.compacting, "compaction"); err != nil {
		return nodeapi.CompactResult{}, err
	}
	defer func() { <-m.compacting }()
	before := m.ledger.Manifest().Segments
	for {
		if err := m.ledger.WaitMerges(ctx); err != nil {
			return nodeapi.CompactResult{}, incompleteError("not all compactions have finished", err)
		}
		cmds := m.ledger.MergesLeft(all)
		if len(cmds) == 0 {
			break
		}
		// The leader commits these commands. Any that were already committed have no effect.
		for _, cmd := range cmds {
			if _, err := m.submitter.submit(ctx, newProposal(cmd.Data)); err != nil {
				return nodeapi.CompactResult{}, err
			}
		}
	}
	out := nodeapi.CompactResult{Left: len(m.ledger.Manifest().Segments)}
	out.Segments, out.Merged = m.ledger.SegmentsOf(before)
	return out, nil
}

// acquire acquires the semaphore for the named operation. The caller releases it by receiving from
// it. If acquire returns an error, the operation has not started.
func (l *lifecycle) acquire(ctx context.Context, semaphore chan struct{}, operation string) error {
	select {
	case semaphore <- struct{}{}:
		return nil
	case <-ctx.Done():
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded,
			Detail: "another " + operation + " is still in progress"}
	case <-l.ended:
		if l.err() != nil {
			return &nodeapi.Unavailable{Reason: nodeapi.NotReady,
				Detail: "this node has failed and cannot start a " + operation}
		}
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the node is stopping"}
	}
}

// sleepUntil waits until the given time. It returns early with the context's error, or with
// ledger.ErrClosed if the node stops.
func (l *lifecycle) sleepUntil(ctx context.Context, at time.Time) error {
	pause := time.NewTimer(time.Until(at))
	defer pause.Stop()
	select {
	case <-pause.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-l.ended:
		return ledger.ErrClosed
	}
}

// incompleteError returns the error for a wait on the ledger that ended early. The operation itself
// continues.
func incompleteError(detail string, err error) error {
	reason := nodeapi.NotReady
	switch {
	case vfs.IsNoSpace(err):
		reason = nodeapi.DiskFull
	case vfs.IsNoDescriptor(err):
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded, Detail: detail + ": " + tooManyOpenFiles}
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		reason = nodeapi.OutcomeUnknown
	}
	return &nodeapi.Unavailable{Reason: reason, Detail: fmt.Sprintf("%s: %v", detail, err)}
}
