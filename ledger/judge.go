package ledger

import (
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// judge checks a command against the entries before it: its conditions, and that a deleted key is live. It looks at entries
// since the command's findings, and the findings tell the rest. outcome is the reason why the command appends nothing.
func (a *applier) judge(w *Command, found Findings) (outcome, err error) {
	older := found.Newest
	for i := range w.Ops {
		op := &w.Ops[i]
		if !op.DependsOnKey() {
			continue
		}
		a.l.mayWait.Store(true)
		newest, err := a.newest(op.Key, found.Size, ^uint64(0))
		if err != nil {
			return nil, err
		}
		if len(older) > 0 {
			if !newest.Exists {
				newest = older[0]
			}
			older = older[1:]
		}
		for _, c := range op.Conditions {
			if !c.Holds(newest) {
				return &PreconditionError{OpIndex: i, Exists: newest.Exists, Seq: newest.Seq}, nil
			}
		}
		if op.Op == tlog.OpDelete && !newest.Live {
			return &NotFoundError{OpIndex: i, Tombstone: newest.Exists, Seq: newest.Seq}, nil
		}
	}
	return nil, nil
}

// judgeOrWait is judge, and waits while the object store has to be asked and does not answer. That takes a segment that was
// sealed after the findings and is already evicted, which happens when a log is replayed and after a snapshot, or a command
// from before there were findings. No outcome may be guessed, so it asks until it knows; meanwhile this replica falls behind
// and holds nobody up. With Options.Manual it returns the error, and the owner calls ApplyBatch again for the rest.
func (a *applier) judgeOrWait(w *Command, found Findings) (outcome, err error) {
	if found.Size > a.next {
		found = Findings{} // no member can have found entries that were never committed
	}
	defer a.endWait()
	for pause := retryMin; ; pause = min(2*pause, retryMax) {
		outcome, err := a.judge(w, found)
		a.setStuck(err)
		if cold := (*ColdError)(nil); a.l.opts.Manual || !errors.As(err, &cold) {
			return outcome, err
		}
		if a.l.opts.Superseded != nil && a.l.opts.Superseded() {
			return nil, err
		}
		if err := a.publish(); err != nil { // so that clients get the results of earlier commands
			return nil, err
		}
		a.l.metrics.applyStalls.Inc()
		a.l.opts.Logger.Warn("apply waits for a segment in the object store", "error", err, "retry_in", pause)
		select {
		case <-a.l.closing.Done():
			return nil, ErrClosed
		case <-a.l.opts.After(pause):
		}
	}
}

// ApplyMayWait says that ApplyBatch looks up the keys that a write depends on, which lasts as long as the object store is away.
func (l *Ledger) ApplyMayWait() bool { return l.mayWait.Load() }

// endWait costs a write without conditions no atomic store.
func (a *applier) endWait() {
	if a.l.mayWait.Load() {
		a.l.mayWait.Store(false)
	}
}

// stuckApply is what ApplyStuck returns.
type stuckApply struct {
	since  time.Time
	damage error
}

// setStuck notes what judge met, if it may last for good.
func (a *applier) setStuck(err error) {
	was := a.l.stuck.Load()
	switch lasts := errors.As(err, new(*ColdError)) && isObjectFault(err); {
	case !lasts && was != nil:
		a.l.stuck.Store(nil)
	case lasts && was == nil:
		a.l.stuck.Store(&stuckApply{a.l.opts.Now(), err})
	}
}

// isObjectFault says whether the object itself is why it cannot be read: it is damaged, missing or refused. A store that is
// away comes back.
func isObjectFault(err error) bool {
	var refused interface{ Refused() bool }
	return errors.As(err, new(*vfs.CorruptError)) || errors.As(err, &refused) && refused.Refused()
}

// ApplyStuck says since when ApplyBatch has waited for an object that is damaged, missing or refused, and with which error; a
// nil error says that it does not wait. The wait may never end: when the other members have merged the segment later in the
// log, nobody repairs its object. Then the state of another member helps, which is beyond that entry.
func (l *Ledger) ApplyStuck() (since time.Time, damage error) {
	s := l.stuck.Load()
	if s == nil {
		return time.Time{}, nil
	}
	return s.since, s.damage
}

// newest returns the newest version of a key with from <= seq <= maxSeq.
func (a *applier) newest(key []byte, from, maxSeq uint64) (Finding, error) {
	v, err := a.l.acquire()
	if err != nil {
		return Finding{}, err
	}
	defer v.release()
	return v.newest(key, from, maxSeq)
}
