package signer

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

// Host is what a Daemon needs of its node. Any goroutine may call its functions. They do not block, except Published.
type Host struct {
	NodeID              uint64
	ClusterID, LedgerID string
	Failover            Failover // that this cluster came of; zero for none

	Now        func() time.Time // measures durations
	TimeOfDay  func() time.Time // the cluster's time, by which keys end
	Logger     *slog.Logger
	Registerer prometheus.Registerer // may be nil
	// Manual says that the owner calls the steps, and that its clock stands still during a step.
	Manual    bool
	Heartbeat time.Duration
	Random    io.Reader // of private keys

	Ledger func() *ledger.Ledger // not nil once a step is called
	Status func() *raft.Status
	// AppliedTerm is the term of the entry that was applied last.
	AppliedTerm func() uint64
	// Published reads size and root of what the ledger's archive has; the zero checkpoint for none.
	Published func(context.Context) (tlog.Checkpoint, error)

	// Reading reads this machine's own clocks. Incarnation is a random number that tells this process from earlier ones.
	Reading     func() clock.Reading
	Incarnation func() uint64
	// Confirm begins the barrier of a linearizable read, and wakes the daemon once outcome is done.
	Confirm func(deadline time.Time) (outcome func() (err error, done bool))

	// Propose has a command put into the log, by whoever leads. It may get lost; what became of it shows in the ledger.
	Propose func(data []byte) error
	// Send gives a message to the network, which may refuse it.
	Send func(to uint64, payload []byte) bool
	// SendSecret is Send for private keys. It refuses wherever the way is not encrypted, or the member not known for certain.
	SendSecret func(to uint64, payload []byte) bool

	// Go runs a function in a goroutine that the node joins when it is closed. Done is closed when the node ends.
	Go   func(func())
	Done <-chan struct{}
	// Fail ends the node.
	Fail func(error)
}
