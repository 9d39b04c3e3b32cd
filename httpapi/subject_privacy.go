package httpapi

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/privacy"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
)

// newPrivacyService connects package privacy to a request. The result must not outlive c.
func newPrivacyService(c *call) *privacy.Service {
	tenants := tenantHandler{}.withBackend(c.backend)
	keys, _ := c.gatedSubjectKeys() // CheckWritable reports the error.
	host := privacy.Host{
		Ledger:       c.backend.Reads,
		AccessKeys:   c.backend.Keys,
		SubjectIndex: c.backend.Lookups,
		Keys:         keys,
		CheckWritable: func() error {
			_, err := tenants.subjects.writableKeys(c)
			return err
		},
		WriterHistory:            c.writerHistory,
		DescribeError:            func(err error) string { return classifyError(err, false).detail },
		Schedule:                 tenants.schedule,
		FindFirstSeqAfterRestore: func() (uint64, error) { return findFirstSeqAfterRestore(c.backend) },
		Thresholds:               c.thresholds(),
	}
	return &privacy.Service{Host: host, Caller: privacyCaller{c, tenants}, Turn: privacyTurn{c}}
}

// privacyCaller implements privacy.Caller.
type privacyCaller struct {
	c       *call
	tenants tenantHandler
}

func (p privacyCaller) Principal() *access.Principal  { return p.c.auth.principal }
func (p privacyCaller) Table() *access.Table          { return p.c.auth.keys }
func (p privacyCaller) SelectKeys() *ledger.Selection { return new(listFilter).selectKeys(p.c) }
func (p privacyCaller) Barrier() error                { return p.c.read.awaitConsistency(&query{}) }

func (p privacyCaller) IsAuthorized(table *access.Table, at time.Time) bool {
	if now := p.c.auth.clusterTime(); at.Before(now) {
		at = now
	}
	_, err := p.c.auth.authorizeAt(table, at)
	return err == nil
}

func (p privacyCaller) ManagedTenant(table *access.Table, name string) *access.Tenant {
	return p.c.auth.managedTenant(table, name)
}

func (p privacyCaller) WaitContext() (context.Context, context.CancelFunc) {
	return p.c.req.waitContext()
}

func (p privacyCaller) Record(ctx context.Context, name string, asked privacy.Trail) error {
	return p.tenants.subjects.appendToTrail(ctx, p.c, name, asked)
}

func (p privacyCaller) ChangeKeys(change func(*access.Table) (access.Change, error)) error {
	return p.tenants.keys.changeKeys(p.c, change)
}

// privacyTurn implements privacy.Turn.
type privacyTurn struct{ c *call }

func (t privacyTurn) Admit() error { return t.c.admitScan() }
func (t privacyTurn) Yield() error { return t.c.turn.yield() }
func (t privacyTurn) End()         { t.c.turn.end() }

// privacyProblem converts an error of package privacy to a problem, or returns nil.
func privacyProblem(err error) *problem {
	if step, ok := errors.AsType[*privacy.StepError](err); ok {
		p := *classifyError(step.Err, step.MayHaveWritten)
		p.detail = step.Prefix + p.detail + step.Suffix
		return &p
	}
	rejection, ok := errors.AsType[*privacy.RejectedError](err)
	if !ok {
		return nil
	}
	switch rejection.Reason {
	case privacy.Denied:
		return forbidden(rejection.Detail)
	case privacy.Ambiguous:
		return &problem{status: http.StatusConflict, code: codeSubjectAmbiguous, detail: rejection.Detail}
	case privacy.NoValues:
		return &problem{status: http.StatusNotFound, code: codeSubjectNotFound, detail: rejection.Detail, cause: rejection.Unwrap()}
	}
	return badRequest(rejection.Detail)
}

// findFirstSeqAfterRestore returns the seq from which entries can have been written after the latest
// restore or recovery. Without such an event, that is the ledger's end.
func findFirstSeqAfterRestore(b *Backend) (uint64, error) {
	if restore := b.Status.Status().Checklist; restore != nil {
		return b.Reads.SeqAtTime(restore.Time.UnixMicro() - 1)
	}
	// An embedded ledger that an earlier version has restored has no checklist, but
	// its new signing key names the backup's last checkpoint.
	if signing := b.Tree.Signing(); signing != nil && signing.Restored != "" {
		change, _, err := sign.ParseChange(signing.Restored)
		if err != nil {
			return 0, err
		}
		if change.Former.Origin != "" {
			return change.Former.Size, nil
		}
	}
	return b.Reads.NextSeq(), nil
}
