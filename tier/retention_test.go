package tier

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
)

func TestHoldFor(t *testing.T) {
	st := &raft.Status{
		Members: raft.Membership{Members: []raft.Member{{ID: 2, Instance: 2, Role: raft.Voter}, {ID: 3, Instance: 3, Role: raft.Learner},
			{ID: 4, Instance: 4, Role: raft.Learner}, {ID: 5, Instance: 5, Role: raft.Voter}, {ID: 6, Role: raft.Learner}}},
		// Node 4 has not responded to this leader, node 5 was rolled back, and node 6 never ran.
		Peers: []raft.PeerStatus{{ID: 2, Match: 10}, {ID: 3, Match: 9, Active: true}, {ID: 4}, {ID: 5, Match: 10, Lost: true}, {ID: 6}},
	}
	if h := holdFor(st, 10, nil, nil); !slices.Equal(h.lagging, []uint64{3, 4, 5}) {
		t.Errorf("a compaction input is kept for %v", h.lagging)
	}
	if h := holdFor(st, 0, []uint64{2}, nil); !h.isEmpty() {
		t.Errorf("an object that was never recorded is kept: %+v", h)
	}
	if h := holdFor(st, 0, nil, []uint64{7}); h.isEmpty() {
		t.Error("an object that a lost member may have recorded is not kept")
	}
}
