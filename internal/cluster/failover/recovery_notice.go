package failover

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// Members that cannot reach the recovered cluster may still reach the archive, so the survivor
// posts its recovery there as a notice. The owner record cannot carry it: former members that keep
// running also keep the archive, which a recovery never takes from a running owner.

const (
	// maxNoticeBytes is the limit of a call, which carries the same record.
	maxNoticeBytes = 128 << 10
	// noticeTimeout limits one round of requests to the archive.
	noticeTimeout = 5 * time.Second
)

var postJob = condition.Job{Goal: "post the recovery in the archive, which fences the former members"}

// NoticeOptions configures a NoticeBoard.
type NoticeOptions struct {
	Archive objstore.Store
	// Period is the time between two rounds of reads, and before a failed post is repeated.
	Period time.Duration
	// IsLedgersArchive reports whether Archive is known to hold this ledger.
	IsLedgersArchive func() bool
	// IsManual indicates that the time is simulated, so no result may depend on the system clock.
	IsManual bool
}

// A NoticeBoard posts this member's recovery in the archive, and reads the recoveries of silent
// members from there. A cluster whose members all run makes no requests. Calls of Step must not
// overlap.
type NoticeBoard struct {
	Jobs condition.Jobs

	agent *Agent
	opts  NoticeOptions

	hasRead          atomic.Bool
	readAt, postedAt time.Time // of the last attempts
	hasPosted        bool
}

// NewNoticeBoard returns a NoticeBoard without accessing the archive.
func NewNoticeBoard(agent *Agent, opts NoticeOptions) *NoticeBoard {
	return &NoticeBoard{agent: agent, opts: opts}
}

// HasRead reports whether the first round of reads has ended, with or without success. It is true
// for a nil board, which stands for a ledger without a shared archive.
func (b *NoticeBoard) HasRead() bool { return b == nil || b.hasRead.Load() }

// Step makes the requests that are due, and reports whether there were any.
func (b *NoticeBoard) Step(ctx context.Context) (worked bool) {
	if !b.opts.IsManual {
		var cancel context.CancelFunc
		ctx, cancel = dial.WithTimeout(ctx, noticeTimeout)
		defer cancel()
	}
	didPost := b.postIfDue(ctx)
	didRead := b.readIfDue(ctx)
	return didPost || didRead
}

func (b *NoticeBoard) postIfDue(ctx context.Context) (worked bool) {
	host := &b.agent.host
	if b.hasPosted || host.Now().Sub(b.postedAt) < b.opts.Period || !b.opts.IsLedgersArchive() {
		return false
	}
	r := b.agent.recoveryToPost()
	if r == nil {
		b.Jobs.Forget(postJob)
		return false
	}
	b.postedAt = host.Now()
	err := b.post(ctx, r)
	b.Jobs.Record(postJob, host.Now(), err)
	if err != nil {
		host.Logger.Debug("cannot post the recovery in the archive; will retry", "error", err)
		return true
	}
	b.hasPosted = true
	return true
}

// post stores r as the notice of its survivor, unless the notice has a later state of the
// survivor's directory. A rehearsal on an old copy thus cannot hide a real recovery.
func (b *NoticeBoard) post(ctx context.Context, r *identity.Failover) error {
	name := objstore.RecoveryName(r.Former, r.Head)
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	body := objstore.BytesBody(append(content, '\n'))
	was, etag, err := b.read(ctx, name)
	if errors.Is(err, objstore.ErrNotFound) {
		_, err = b.opts.Archive.Put(ctx, name, body, objstore.PutOptions{})
		return err
	}
	if err != nil {
		return err
	}
	if was != nil && (was.Cluster == r.Cluster || isLaterState(was, r)) {
		return nil
	}
	_, err = b.opts.Archive.Replace(ctx, name, body, etag, objstore.PutOptions{})
	return err
}

// isLaterState reports whether recovery a continues a later state of a node than recovery b.
func isLaterState(a, b *identity.Failover) bool {
	if a.Pulse.Series != 0 && a.Pulse.Series == b.Pulse.Series {
		return a.Pulse.IsAfter(b.Pulse)
	}
	return a.Index > b.Index
}

// read returns a notice and its entity tag. The notice is nil if the object is invalid.
func (b *NoticeBoard) read(ctx context.Context, name string) (*identity.Failover, string, error) {
	content, object, err := objstore.ReadAll(ctx, b.opts.Archive, name, maxNoticeBytes)
	if errors.Is(err, objstore.ErrMismatch) || errors.Is(err, objstore.ErrTooLarge) {
		return nil, object.ETag, nil
	}
	if err != nil {
		return nil, "", err
	}
	r := new(identity.Failover)
	if json.Unmarshal(content, r) != nil || isMalformedRecovery(r) || r.IsRestore() {
		return nil, object.ETag, nil
	}
	return r, object.ETag, nil
}

func (b *NoticeBoard) readIfDue(ctx context.Context) (worked bool) {
	host := &b.agent.host
	st := host.Status()
	if !canBeFenced(st.Members) || host.Now().Sub(b.readAt) < b.opts.Period {
		return false
	}
	for _, m := range b.agent.otherMembers(st) {
		if !host.Pulses.isSilent(m.NodeID) {
			continue
		}
		worked = true
		b.readAt = host.Now()
		// An archive that is down is reported elsewhere, and the next round reads it again.
		r, _, _ := b.read(ctx, objstore.RecoveryName(host.Identity.ClusterID, m.NodeID))
		b.agent.HandleRecovery(r)
	}
	b.hasRead.Store(true)
	return worked
}
