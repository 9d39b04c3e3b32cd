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

// TailSource opens a member's tail from a seq on, or from its end if that comes first. A tail that was saved begins where it begins.
type TailSource func(ctx context.Context, from uint64) (io.ReadCloser, error)

// TailLedger is the history that has gone on.
type TailLedger struct {
	ID, ClusterID string
	Size          uint64
	RootAt        func(ctx context.Context, size uint64) (merkle.Hash, error) // for 0 < size <= Size
}

// FoundTail is a tail whose beginning the ledger has too.
type FoundTail struct {
	*TailHeader
	Source TailSource
}

// SeekTails finds a beginning of a tail at which both histories have the same root. It tries from first, and then goes back in steps that
// double: an entry that a survivor had may have been replaced in the lost region.
func SeekTails(ctx context.Context, source TailSource, l TailLedger, from uint64) (FoundTail, error) {
	from = min(from, l.Size)
	for step := uint64(16); ; step *= 2 {
		h, err := peek(ctx, source, from)
		switch {
		case err != nil:
			return FoundTail{}, err
		case h.LedgerID != l.ID:
			return FoundTail{}, fmt.Errorf("it is of ledger %q, and this is ledger %s", h.LedgerID, l.ID)
		case h.ClusterID == l.ClusterID:
			return FoundTail{}, fmt.Errorf("it is of cluster %s, like the endpoint; name a member of the cluster that has gone on by --endpoint, "+
				"and one of the former by --from", h.ClusterID)
		case h.From == 0:
			return FoundTail{h, source}, nil
		case h.From <= l.Size:
			if root, err := l.RootAt(ctx, h.From); err != nil || root.String() == h.FromRoot {
				return FoundTail{h, source}, err
			}
		}
		if h.From > from {
			return FoundTail{}, fmt.Errorf("it begins at seq %d, and the histories part before that; export it again from an earlier seq", h.From)
		}
		from = h.From - min(step, h.From)
	}
}

func peek(ctx context.Context, source TailSource, from uint64) (*TailHeader, error) {
	r, err := source(ctx, from)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return ReadTailHeader(r)
}

// NewestTail is the tail that has every committed entry that any of them has: that of the longest log among those that end in the highest
// term (Raft §5.4.1). The log of a deposed leader may be longer, and lack acknowledged writes. There must be at least one tail.
func NewestTail(tails []FoundTail) FoundTail {
	return slices.MaxFunc(tails, func(a, b FoundTail) int {
		return cmp.Or(cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex), cmp.Compare(a.Committed, b.Committed))
	})
}

// UnreachedMembers are the voters whose logs were not seen, if they are enough to have acknowledged a write among themselves; else none. The
// logs of the survivors were seen at the fail-over.
func UnreachedMembers(tails []FoundTail, survivors []uint64) (voters []uint64) {
	members, votes := NewestTail(tails).Membership(), map[uint64]bool{}
	for _, m := range members.Members {
		seen := slices.Contains(survivors, m.ID) || slices.ContainsFunc(tails, func(t FoundTail) bool { return t.NodeID == m.ID })
		if votes[m.ID] = !seen; !seen && !m.Role.Learns() {
			voters = append(voters, m.ID)
		}
	}
	if members.Tally(votes) != raft.VoteWon {
		return nil
	}
	return voters
}
