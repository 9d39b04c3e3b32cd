package privacy

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/retention"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// Ledger is the applied state.
type Ledger interface {
	feed.Source
	Erasure() *erasure.State
	SubjectStatus(erasure.SubjectID) (erasure.Status, error)
	Indexes() *index.Table
	SeqAtTime(micros int64) (uint64, error)
}

// AccessKeys reads the ledger's access keys.
type AccessKeys interface {
	// Access returns the current access keys, or an error if this node cannot know them.
	Access() (*access.Table, error)
	// LastAccess returns the last access keys that this node knew.
	LastAccess() *access.Table
}

// A SubjectIndex finds the entries of a subject. *ledger.Ledger implements it.
type SubjectIndex interface {
	SubjectsIndexedFrom() (uint64, error)
	FindSubjectSeqs(context.Context, erasure.SubjectID, ledger.SubjectSeqsOptions) (seqs []uint64, hasSkipped bool, err error)
}

// A Caller is the authorized request.
type Caller interface {
	// Principal returns nil in an unprotected ledger.
	Principal() *access.Principal
	// Table returns the key table as of the request's admission.
	Table() *access.Table
	// IsAuthorized reports whether a key table admits this request at a time, or now if that time has passed.
	IsAuthorized(table *access.Table, at time.Time) bool
	// SelectKeys returns the keys that the caller may read, or nil for all.
	SelectKeys() *ledger.Selection
	// ManagedTenant returns a tenant if the caller may manage it, and otherwise nil.
	ManagedTenant(table *access.Table, name string) *access.Tenant
	// WaitContext returns a context whose deadline is one request timeout from now.
	WaitContext() (context.Context, context.CancelFunc)
	// Barrier waits until the Ledger has all acknowledged writes.
	Barrier() error
	// Record appends to the audit trail.
	Record(ctx context.Context, name string, asked Trail) error
	// ChangeKeys authorizes the caller again, and changes the key table. ErrAlreadyApplied is a success.
	ChangeKeys(func(*access.Table) (access.Change, error)) error
}

// A Turn shares the node with other scans.
type Turn interface {
	Admit() error
	Yield() error
	End()
}

// Host is what a Service needs from its server.
type Host struct {
	Ledger     Ledger
	AccessKeys AccessKeys
	// Keys is nil without a key store. The operations on one subject require it.
	Keys *subject.Keys
	// CheckWritable returns an error unless this server has Keys, and can change them now.
	CheckWritable func() error
	// SubjectIndex is nil on an archive reader.
	SubjectIndex SubjectIndex
	// WriterHistory is shared by all requests to the server.
	WriterHistory *WriterHistory
	// DescribeError returns a text for the caller, which omits the key store's location.
	DescribeError func(error) string

	Schedule                 func() retention.Schedule
	FindFirstSeqAfterRestore func() (uint64, error)
	Thresholds               *threshold.Set
}

// A Service performs the operations of one request.
type Service struct {
	Host
	Caller Caller
	Turn   Turn
}

// callerTenant returns the tenant of the caller's access key, or "".
func (s *Service) callerTenant() string {
	if principal := s.Caller.Principal(); principal != nil {
		return principal.Tenant
	}
	return ""
}

// canRead reports whether key is under the caller's prefixes.
func (s *Service) canRead(key []byte) bool {
	principal := s.Caller.Principal()
	return principal == nil || principal.Covers(key)
}
