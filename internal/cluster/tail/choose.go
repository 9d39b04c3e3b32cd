package tail

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
)

// Source opens a member's tail from a seq on, or from its end if that comes first. A tail that was saved begins where it begins.
type Source func(ctx context.Context, from uint64) (io.ReadCloser, error)

// Ledger is the history that has gone on.
type Ledger struct {
	ID, ClusterID string
	Size          uint64
	RootAt        func(ctx context.Context, size uint64) (merkle.Hash, error) // for 0 < size <= Size
}

// Found is a tail whose beginning the ledger has too.
type Found struct {
	*Header
	Source Source
}

// Seek finds a beginning of a tail at which both histories have the same root. It tries from first, and then goes back in steps that
// double: an entry that a survivor had may have been replaced in the lost region.
func Seek(ctx context.Context, source Source, l Ledger, from uint64) (Found, error) {
	from = min(from, l.Size)
	for step := uint64(16); ; step *= 2 {
		h, err := peek(ctx, source, from)
		switch {
		case err != nil:
			return Found{}, err
		case h.LedgerID != l.ID:
			return Found{}, fmt.Errorf("it is of ledger %q, and this is ledger %s", h.LedgerID, l.ID)
		case h.ClusterID == l.ClusterID:
			return Found{}, fmt.Errorf("it is of cluster %s, like the endpoint; name a member of the cluster that has gone on by --endpoint, "+
				"and one of the former by --from", h.ClusterID)
		case h.From == 0:
			return Found{h, source}, nil
		case h.From <= l.Size:
			if root, err := l.RootAt(ctx, h.From); err != nil || root.String() == h.FromRoot {
				return Found{h, source}, err
			}
		}
		if h.From > from {
			return Found{}, fmt.Errorf("it begins at seq %d, and the histories part before that; export it again from an earlier seq", h.From)
		}
		from = h.From - min(step, h.From)
	}
}

func peek(ctx context.Context, source Source, from uint64) (*Header, error) {
	r, err := source(ctx, from)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return ReadHeader(r)
}

// Newest is the tail that has every committed entry that any of them has: that of the longest log among those that end in the highest
// term (Raft §5.4.1). The log of a deposed leader may be longer, and lack acknowledged writes. There must be at least one tail.
func Newest(tails []Found) Found {
	return slices.MaxFunc(tails, func(a, b Found) int {
		return cmp.Or(cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex), cmp.Compare(a.Committed, b.Committed))
	})
}

// Unheard are the voters whose logs were not seen, if they are enough to have acknowledged a write among themselves; else none. The
// logs of the survivors were seen at the fail-over.
func Unheard(tails []Found, survivors []uint64) (voters []uint64) {
	members, votes := Newest(tails).Membership(), map[uint64]bool{}
	for _, m := range members.Members {
		seen := slices.Contains(survivors, m.ID) || slices.ContainsFunc(tails, func(t Found) bool { return t.NodeID == m.ID })
		if votes[m.ID] = !seen; !seen && !m.Role.Learns() {
			voters = append(voters, m.ID)
		}
	}
	if members.Tally(votes) != raft.VoteWon {
		return nil
	}
	return voters
}
