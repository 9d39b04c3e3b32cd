package ledger

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// Erasure returns the erasure state as of the last applied command. It is never nil. The status
// entries of all changes in that state are visible to readers, and it includes every change whose
// entry was visible before the call.
func (l *Ledger) Erasure() *erasure.State {
	if published := l.erasing.Load(); published != nil {
		<-*published
	}
	return l.erasure.Load()
}

// SubjectStatus returns the newest status of a subject, which is zero if the subject has none. It
// returns the errors of Get for an unreadable segment.
func (l *Ledger) SubjectStatus(id erasure.SubjectID) (erasure.Status, error) {
	return l.selectStatus(id, Selector{})
}

func (l *Ledger) selectStatus(id erasure.SubjectID, sel Selector) (erasure.Status, error) {
	if !l.Erasure().HasStatuses() { // the key may still be a client's
		return erasure.Status{}, nil
	}
	e, err := l.findVersion(erasure.StatusKey(id), sel, false)
	if e == nil || err != nil {
		l.corruption.report(err)
		return erasure.Status{}, err
	}
	status, err := erasure.ParseStatus(e.Value)
	if err != nil {
		return status, fmt.Errorf("ledger: entry %d: %w", e.Seq, err)
	}
	return status, nil
}

// ErasedAt returns the time of the status that first erased a key, or the zero time if none has.
func (l *Ledger) ErasedAt(key erasure.KeyID) (at time.Time, _ error) {
	for sel := (Selector{}); ; {
		e, err := l.findVersion(erasure.StatusKey(key.Subject), sel, false)
		if e == nil || err != nil {
			l.corruption.report(err)
			return at, err
		}
		if status, err := erasure.ParseStatus(e.Value); err != nil || !status.IsErased(key) {
			return at, err
		}
		at, sel = time.UnixMicro(e.Time), Selector{Kind: AsOfSeq, Seq: e.Seq - 1}
	}
}

// HasLossMarker reports whether the ledger has the entry of a marker. See erasure.Loss.
func (l *Ledger) HasLossMarker(marker erasure.SubjectID) (bool, error) {
	if l.Erasure().Losses == 0 {
		return false, nil
	}
	e, err := l.findVersion(erasure.StatusKey(marker), Selector{}, false)
	l.corruption.report(err)
	return e != nil, err
}

// ErrRootInUse indicates that a ledger cannot have subjects, because a client has written a key with
// the prefix system.Root.
var ErrRootInUse = errors.New("cannot use subjects: erasure reserves the keys that start with twelve 0xFF bytes")

// CheckErasureChange returns the state after c, or the reason why c cannot be applied now:
// ErrRootInUse or an error of erasure.State.Apply.
func (l *Ledger) CheckErasureChange(c *erasure.Change) (*erasure.State, error) {
	if inUse := l.checkRoot(); inUse != nil {
		return nil, fmt.Errorf("%w, and the ledger has the key %.80q", ErrRootInUse, inUse.Key)
	}
	return l.Erasure().Apply(c)
}

// checkRoot returns an error if a client's key prevents the ledger from claiming system.Root.
func (l *Ledger) checkRoot() *index.RootInUseError {
	if l.Indexes() != nil {
		return nil
	}
	// Load the index table again. The ledger may have appended its first system entry in the
	// meantime, and the key that was found may belong to that entry.
	if key := l.peekView().lastReservedKey(); key != nil && l.Indexes() == nil {
		return &index.RootInUseError{Key: key}
	}
	return nil
}

// applyErasure appends the status entries of an erasure change. If the change can no longer be
// applied, the result is ErrStaleLookups, and the proposer finds the reason in its own state.
func (a *applier) applyErasure(c *erasure.Change, now int64, res *Result) error {
	next, err := a.l.CheckErasureChange(c)
	if err != nil {
		res.Err = ErrStaleLookups
		return nil
	}
	if a.indexes.table == nil {
		a.indexes.edit() // an empty table claims system.Root
	}
	a.erasures.add(c)
	a.appendFences(now)
	first := a.next
	for key, value := range c.Entries {
		a.appendFences(now)
		a.append(&Entry{Value: value, Record: tlog.Record{Op: tlog.OpPut, Seq: a.next, Time: now, Key: key,
			ContentType: erasure.ContentType, Principal: system.ErasurePrincipal, ValueSize: uint64(len(value))}}, false)
	}
	res.Receipt = Receipt{FirstSeq: first, Count: a.next - first, Time: now}
	next.Retention = next.Retention.With(c, first, now)
	if err := a.publishErasure(next); err != nil {
		return err
	}
	if a.l.opts.OnSubjectChange != nil && c.Loss == nil {
		a.l.opts.OnSubjectChange(c.Subject)
	}
	return nil
}

// publishErasure makes the pending entries and the state after them visible together. No write then
// pairs the new revision with an old status, and no read that follows the entries uses an erased key.
func (a *applier) publishErasure(next *erasure.State) error {
	published := make(chan struct{})
	a.l.erasing.Store(&published)
	defer close(published)
	defer a.l.erasing.Store(nil)
	if err := a.publish(); err != nil {
		return err
	}
	a.l.erasure.Store(next)
	return nil
}

// recentErasures lets the applier reject exactly the writes whose encryption key was erased between
// their encryption and their application, without reading a segment. Each seal resets it, so it
// depends only on the log since the seal point.
type recentErasures struct {
	since    uint64                       // the revision at the seal point, or after the last loss or cut
	erased   map[erasure.SubjectID]uint32 // last erased generation, for subjects changed since the seal
	wasStale bool                         // admitGuarded rejected the last write
}

func (r *recentErasures) add(c *erasure.Change) {
	if c.Loss != nil || c.Subject == erasure.PeriodMarker {
		// Any write in flight may use a lost key, or a key of the period that has just been closed.
		// The closing of a tenant repeats that marker for the same effect.
		r.since = c.Revision + 1
		return
	}
	if r.erased == nil {
		r.erased = make(map[erasure.SubjectID]uint32)
	}
	r.erased[c.Subject] = c.Status.Erased
}

// isStale reports whether a write that depends on subjects is stale at the given revision.
func (r *recentErasures) isStale(w *Command, revision uint64) bool {
	return (w.Follows && r.wasStale) || w.ErasureRevision < r.since ||
		(w.ErasureRevision != revision && (w.Guard.HasErasures || w.Guard.AssumesNoSubjects || slices.ContainsFunc(w.Ops, r.hasErased)))
}

func (r *recentErasures) hasErased(op WriteOp) bool {
	e, ok := erasure.ParseEnvelope(op.ContentType)
	return ok && e.Key.Generation <= r.erased[e.Key.Subject]
}
