package signer

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// Host is the Daemon's interface to its node. Its functions must be safe for concurrent use and,
// except for Published, must not block.
type Host struct {
	NodeID              uint64
	ClusterID, LedgerID string
	Failover            Failover // the failover that created this cluster, or zero
	// RecoveredEnd returns the size and root at which a recovery has ended the cluster former. It
	// reports false if that cluster's key must not endorse this cluster's.
	RecoveredEnd func(former string) (size uint64, root merkle.Hash, ok bool)

	Now        func() time.Time // measures durations
	TimeOfDay  func() time.Time // cluster time, used for key expiry
	Logger     *slog.Logger
	Registerer prometheus.Registerer // may be nil
	// Manual indicates that the owner drives the steps and that the clock does not advance during
	// one.
	Manual    bool
	Heartbeat time.Duration
	Random    io.Reader // entropy for private keys

	Ledger func() *ledger.Ledger // must return non-nil from the first step on
	Status func() *raft.Status
	// IsReady reports whether the node has caught up with its leader.
	IsReady func() bool
	// AppliedTerm returns the term of the last applied entry.
	AppliedTerm func() uint64
	// Published returns the size and root of the archive, or the zero checkpoint if there is none.
	Published func(context.Context) (tlog.Checkpoint, error)

	// Reading reads the local clocks. Incarnation returns a random number that distinguishes this
	// process from earlier ones.
	Reading     func() clock.Reading
	Incarnation func() uint64
	// Confirm starts a linearizable read barrier and wakes the daemon when outcome is done.
	Confirm func(deadline time.Time) (outcome func() (err error, done bool))

	// Propose submits a command to the leader. Proposals may be lost; only the ledger shows the
	// outcome.
	Propose func(data []byte) error
	// Send queues a message for a member and reports whether the transport accepted it.
	Send func(to uint64, payload []byte) bool
	// SendSecret is like Send for private keys. It returns false unless the connection is encrypted
	// and the peer is authenticated.
	SendSecret func(to uint64, payload []byte) bool

	// Go runs a function in a goroutine that the node waits for on close. Done is closed when the
	// node stops.
	Go   func(func())
	Done <-chan struct{}
	// Fail stops the node with a fatal error.
	Fail func(error)
}
