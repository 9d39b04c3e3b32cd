package recovery

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
)

// A TailSource opens a member's tail at a sequence number. If the history ends before that number,
// the tail starts at the end of the history. A saved tail has a fixed start.
type TailSource func(ctx context.Context, from uint64) (io.ReadCloser, error)

// TailLedger describes the surviving ledger.
type TailLedger struct {
	ID, ClusterID string
	Size          uint64
	RootAt        func(ctx context.Context, size uint64) (merkle.Hash, error) // for 0 < size <= Size
}

// A FoundTail is a tail that starts within the surviving ledger's history.
type FoundTail struct {
	*TailHeader
	Source TailSource
}

// SeekTails finds the highest starting seq, no greater than from, at which both histories have the
// same root. The result may be less than from, because an entry that a survivor had may have been
// overwritten in the lost region. The start must be as high as possible, because a lower start
// would need objects that the surviving cluster may have deleted.
func SeekTails(ctx context.Context, source TailSource, l TailLedger, from uint64) (FoundTail, error) {
	var best *TailHeader
	from = min(from, l.Size)
	// Binary search: the histories have the same root at every start below low, and differ from
	// high on.
	for low, high := uint64(0), from+1; low < high; from = low + (high-low)/2 {
		h, err := peekHeader(ctx, source, from)
		if err != nil {
			return FoundTail{}, err
		}
		switch isShared, err := l.sharesStart(ctx, h); {
		case err != nil:
			return FoundTail{}, err
		case isShared && h.From != from: // a saved tail has only one start
			return FoundTail{h, source}, nil
		case isShared:
			best, low = h, from+1
		case h.From > from:
			return FoundTail{}, fmt.Errorf("the tail starts at seq %d, after the histories diverge; export it again from an earlier seq", h.From)
		default:
			high = h.From
		}
	}
	return FoundTail{best, source}, nil
}

// sharesStart reports whether the ledger has the entries that precede a tail. It returns an error
// if the tail is not from another cluster of this ledger.
func (l TailLedger) sharesStart(ctx context.Context, h *TailHeader) (bool, error) {
	switch {
	case h.LedgerID != l.ID:
		return false, fmt.Errorf("the tail belongs to ledger %q, but this is ledger %s", h.LedgerID, l.ID)
	case h.ClusterID == l.ClusterID:
		return false, fmt.Errorf("this source and the endpoint both belong to cluster %s; pass a member of the "+
			"surviving cluster with --endpoint, and a member of the former cluster with --from", h.ClusterID)
	case h.From == 0 || h.From > l.Size:
		return h.From == 0, nil
	}
	root, err := l.RootAt(ctx, h.From)
	return root.String() == h.FromRoot, err
}

func peekHeader(ctx context.Context, source TailSource, from uint64) (*TailHeader, error) {
	r, err := source(ctx, from)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return ReadTailHeader(r)
}

// NewestTail returns the tail that contains every committed entry of all tails: the longest log
// among those that end in the highest term (Raft §5.4.1). A deposed leader's log may be longer yet
// lack acknowledged writes. tails must not be empty.
func NewestTail(tails []FoundTail) FoundTail {
	return slices.MaxFunc(tails, func(a, b FoundTail) int {
		return cmp.Or(cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex), cmp.Compare(a.Committed, b.Committed))
	})
}

// UnreachedMembers returns the voters whose logs were not examined. It returns them only if they
// are numerous enough to have committed a write by themselves. The survivors' logs were examined at
// the failover.
func UnreachedMembers(tails []FoundTail, survivors []uint64) (voters []uint64) {
	members, votes := NewestTail(tails).Membership(), map[uint64]bool{}
	for _, m := range members.Members {
		seen := slices.Contains(survivors, m.ID) || slices.ContainsFunc(tails, func(t FoundTail) bool { return t.NodeID == m.ID })
		votes[m.ID] = !seen
		if !seen && !m.Role.IsNonVoting() {
			voters = append(voters, m.ID)
		}
	}
	if members.Tally(votes) != raft.VoteWon {
		return nil
	}
	return voters
}
