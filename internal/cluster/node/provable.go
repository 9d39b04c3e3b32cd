package node

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
)

const (
	// installWait is how long a proof waits for segments that the log has recorded and that are not here yet. After that it is as of
	// those that are.
	installWait = 2 * time.Second
	// sealPause is the least time between two seals for the sake of proofs. Each makes a small segment, which merges have to take up.
	sealPause = 250 * time.Millisecond
)

// Provable prepares proofs of absence, which know of sealed entries only. It returns once those of this node are as of the ledger's first
// size entries at least, know the newest versions of the keys in [start, end), and are as of all that the log had recorded when it was
// called. A nil end is no bound. What is missing is sealed. Errors: *Unavailable.
func (n *Node) Provable(ctx context.Context, start, end []byte, size uint64) error {
	brief, cancel := context.WithTimeout(ctx, installWait)
	defer cancel()
	_ = n.ledger.WaitRecorded(brief) // the proof says itself how far it goes
	size = max(size, n.ledger.Unsealed(start, end))
	if through, _ := n.ledger.Installed(); through >= size {
		return nil
	}
	if err := n.enter(ctx, n.sealing, "seal"); err != nil {
		return err
	}
	defer func() { <-n.sealing }()
	if through, _ := n.ledger.Installed(); through >= size {
		return nil
	}
	pause := time.NewTimer(time.Until(n.sealedAt.Add(sealPause)))
	defer pause.Stop()
	select {
	case <-pause.C:
	case <-ctx.Done():
		return unfinished("the proof waits for what is not sealed yet", ctx.Err())
	case <-n.ended:
		return unfinished("the proof waits for what is not sealed yet", ledger.ErrClosed)
	}
	defer func() { n.sealedAt = time.Now() }()
	_, err := n.sealAll(ctx)
	return err
}
