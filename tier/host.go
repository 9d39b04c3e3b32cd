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

// Host is the interface from a Daemon and a Scrubber to their node. Its functions may be called
// from any goroutine. They do not block, with three exceptions: Repairing may write the manifest,
// Checkpoint may wait for a signature, and SignedTime may read segments.
type Host struct {
	NodeID              uint64
	ClusterID, LedgerID string

	// Now is for measuring durations. TimeOfDay is the cluster time.
	Now, TimeOfDay func() time.Time
	// Overdue returns how long ago the entry with the given seq and time reached age. It is
	// negative if the entry is younger.
	Overdue func(now time.Time, seq uint64, micros int64, age time.Duration) time.Duration

	Logger     *slog.Logger
	Registerer prometheus.Registerer // may be nil
	// Manual means that the caller drives the steps and the clock does not advance during a step.
	// All work runs inline.
	Manual    bool
	Heartbeat time.Duration
	// AnswerTimeout is how long to wait for another member's response. LeaderPatience is how long
	// to wait for a leader.
	AnswerTimeout, LeaderPatience time.Duration

	Ledger func() *ledger.Ledger // non-nil by the first Step
	// Rebuilding reports whether this node has no state yet and is fetching it from other members.
	Rebuilding                func() bool
	Status                    func() *raft.Status
	AppliedIndex, AppliedTerm func() uint64
	// FreeBytes returns the free disk space in excess of the reserve for the log and flushes.
	FreeBytes func() uint64
	// MissingBytes returns the space that must be freed before the disk stops counting as full.
	// ReleaseSpace deletes the log's preallocated files, and reports whether there were any.
	MissingBytes func() uint64
	ReleaseSpace func() bool
	// HasQuota reports whether the node has less space than its file system reports. It may be nil.
	HasQuota func() bool
	// IsLogBlocked reports whether the member applies no further entries, because its log waits for
	// disk space or its memtables for a flush. It may be nil.
	IsLogBlocked func() bool
	// AreUploadsUrgent reports, on the leader, whether another member needs objects so that it can
	// evict files (Daemon.NeedsUploads). It may be nil.
	AreUploadsUrgent func() bool
	// StalledMembers returns, on the leader, the members that cannot write segments, including itself.
	StalledMembers func() []uint64

	// Ownership decides whether this cluster may change the store. It is nil for a store that no
	// other cluster can reach.
	Ownership Ownership
	// RestoredFrom reports whether this ledger was restored from the given publication. MayTakeOver
	// reports whether this cluster may take over an archive, given that archive's newest
	// publication.
	RestoredFrom, MayTakeOver func(*archive.Latest) bool
	// FailedOver means that the cluster was created by a failover.
	FailedOver bool
	// AwaitedMembers returns the members that a failover left behind and that may still need their
	// objects. While there are any, no segment is swept.
	AwaitedMembers func() []uint64

	// Checkpoint returns the checkpoint of the first size entries, signed if any member can sign.
	Checkpoint func(ctx context.Context, size uint64) (string, error)
	// SignedTime is signer.Daemon.TimeForArchive, and may read segments. If nil, no time is
	// published.
	SignedTime func(size uint64) (note string, err error)

	// WakeRaftLoop makes the raft loop call Daemon.Wants.
	WakeRaftLoop func()
	// Send queues a message and reports whether the network accepted it.
	Send func(to uint64, payload []byte) bool
	// Incarnation returns a random number that distinguishes this process from earlier runs of the
	// node.
	Incarnation func() uint64

	// OtherMembers returns the IDs of the other members. Repair fetches a segment's file from one
	// of them, and Repairing reports whether such a fetch may still succeed.
	OtherMembers func() []uint64
	Repair       func(segment, problem string)
	Repairing    func(segment string) bool
	// SegmentDamaged reports corruption in a segment's file.
	SegmentDamaged func(error)

	// Go runs a function in a goroutine that the node waits for when it closes. Done is closed when
	// the node stops.
	Go   func(func())
	Done <-chan struct{}
	// Failed returns the error that stopped the node, or nil. Fail stops the node.
	Failed func() error
	Fail   func(error)
}

// Ownership is a member's view of the owner record in its store.
type Ownership interface {
	// Check reads the record, and returns an error unless this cluster may change the store.
	Check(ctx context.Context) error
	// CheckRecent is like Check, but may use the result of a recent one.
	CheckRecent(ctx context.Context) error
	// Keeps reports whether an object that was written at the given time may be a former owner's.
	Keeps(written time.Time) bool
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
