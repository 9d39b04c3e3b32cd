package tier

import (
	"context"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/archive"
)

// Host is what a Daemon and a Scrubber need of their node. Any goroutine may call its functions. They do not block, except
// Repairing, which may write the manifest, and Checkpoint, which may wait for a signature.
type Host struct {
	NodeID              uint64
	ClusterID, LedgerID string

	// Now measures durations. TimeOfDay is the cluster's time.
	Now, TimeOfDay func() time.Time
	// Overdue is how long ago the entry with this seq and time reached an age; negative while it has not.
	Overdue func(now time.Time, seq uint64, micros int64, age time.Duration) time.Duration

	Logger     *slog.Logger
	Registerer prometheus.Registerer // may be nil
	// Manual says that the owner calls the steps, and that its clock stands still during a step: all work is done inline.
	Manual    bool
	Heartbeat time.Duration
	// AnswerTimeout is how long another member's answer is awaited, and LeaderPatience how long a leader.
	AnswerTimeout, LeaderPatience time.Duration

	Ledger func() *ledger.Ledger // not nil once a step is called
	// Rebuilding says that this node has no state yet, and gets it from the other members.
	Rebuilding                func() bool
	Status                    func() *raft.Status
	AppliedIndex, AppliedTerm func() uint64
	// FreeBytes is the free disk space beyond what is reserved for the log and for flushes.
	FreeBytes func() uint64
	// NumberedNames says whether every member can read objects that have a numbered name (objstore.SegmentNameN).
	NumberedNames func() bool

	// RestoredFrom says whether this ledger was restored from this publication. MayTakeOver says whether this cluster may
	// take over the archive whose newest publication this is.
	RestoredFrom, MayTakeOver func(*archive.Latest) bool
	// FailedOver says that the cluster came of a fail-over.
	FailedOver bool
	// TailsOutstanding says that a region which a fail-over has left behind may still need its objects: nothing is swept.
	TailsOutstanding func() bool

	// Checkpoint returns the checkpoint of the ledger's first size entries, signed unless nobody can sign.
	Checkpoint func(ctx context.Context, size uint64) (string, error)
	// SignedTime is signer.Daemon.TimeForArchive, and may read segments. nil: no time is published.
	SignedTime func(size uint64) (note string, err error)

	// WakeRaftLoop has the raft loop read Daemon.Wants.
	WakeRaftLoop func()
	// Send gives a message to the network, which may refuse it.
	Send func(to uint64, payload []byte) bool
	// Incarnation is a random number that tells this process from earlier ones of the same node. Messages call it the life.
	Incarnation func() uint64

	// OtherMembers returns the ids of the other members. Repair fetches a segment's file from one of them, and Repairing says
	// whether that may still succeed.
	OtherMembers func() []uint64
	Repair       func(segment, problem string)
	Repairing    func(segment string) bool
	// SegmentDamaged reports damage in a segment's file.
	SegmentDamaged func(error)

	// Go runs a function in a goroutine that the node joins when it is closed. Done is closed when the node ends.
	Go   func(func())
	Done <-chan struct{}
	// Failed returns the error that the node has ended with; nil while it works. Fail ends the node.
	Failed func() error
	Fail   func(error)
}

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
