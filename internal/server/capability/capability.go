package capability

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/retention"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
)

// Member is what an open node provides. The methods are documented on node.Node.
type Member interface {
	AdminChecker
	AuditRecorder
	ExpiryScheduler
	FilterRecorder
	Gateable
	GenerationReporter
	KeyTableHolder
	LedgerOwner
	SplitLeaver
	StaleReadChecker
	SubjectKeyHolder
	TimeCloser
	WriteCounter
}

// The capabilities are separate, because archives and nodes that are not open have only some.
type (
	AdminChecker       interface{ CheckAdmins() error }
	ExpiryScheduler    interface{ ExpirySchedule() retention.Schedule }
	FilterRecorder     interface{ RecordFilters(context.Context) }
	GenerationReporter interface{ Generation() uint64 }
	KeyTableHolder     interface{ LastAccess() *access.Table }
	LedgerOwner        interface{ Ledger() *ledger.Ledger }
	StaleReadChecker   interface{ CheckStaleReads() error }
	SubjectKeyHolder   interface{ Subjects() *subject.Keys }
	WriteCounter       interface{ CountWaitingWrites(entries uint64) }

	AuditRecorder interface {
		RecordAudit(context.Context, sign.Audit) error
	}
	SplitLeaver interface {
		SplitLeave(ctx context.Context, id uint64) error
	}
	TimeCloser interface {
		BarrierAt(ctx context.Context, micros int64) error
	}
)

// A Gateable is a backend that reads from an object store, and can do so for one client.
type Gateable interface {
	// WithGate returns a backend of the same type whose reads pass gate; see ledger.Ledger.WithGate. A
	// type that embeds a Gateable must override the method, or its reads pass no gate.
	WithGate(gate quota.Gate) any
}

// A RejoinerHolder provides an httpapi.Rejoiner, which this package cannot name.
type RejoinerHolder[Rejoiner any] interface{ Rejoiner() Rejoiner }
