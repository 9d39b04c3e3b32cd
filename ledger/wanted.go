package ledger

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// Want is a command that the ledger would like to have in the log. Only the leader proposes it. It does nothing when it was
// proposed twice, or is out of date when it is applied.
type Want struct {
	// Key is the same for the same want, so that the proposer can tell which ones are under way.
	Key  WantKey
	Data []byte // the command, with time zero
}

// WantKey identifies a Want.
type WantKey struct {
	Kind  command.Kind
	First uint64 // first seq of the memtable to seal, or of the segment to record or to make; the size of a check
	Last  uint64 // last seq of the segment to record or to make
}

// IsMerge says whether it wants segments merged.
func (k WantKey) IsMerge() bool { return k.Kind == command.KindMerge }

// Wanted returns what a sole voter should propose now: what WantedSeals and WantedMerges return, the record of each segment
// that is built and not recorded, and the newest root to be compared. Where there are other voters, they have to agree on the
// roots first (BuiltRoots, MergedRoots, PendingChecks).
func (l *Ledger) Wanted(now time.Time) []Want {
	out := append(l.WantedSeals(now), l.WantedMerges()...)
	for _, d := range append(l.BuiltRoots(), l.MergedRoots()...) {
		out = append(out, RecordWant(d))
	}
	if pending := l.PendingChecks(); len(pending) > 0 {
		out = append(out, CheckWant(pending[len(pending)-1]))
	}
	return out
}

// WantedSeals returns the seal of an active memtable that is large or old enough. A memtable that holds nothing but the
// ledger's own records is never too old; otherwise an idle ledger would seal for ever.
func (l *Ledger) WantedSeals(now time.Time) []Want {
	active := l.peek().active
	seq, micros, clients := active.Oldest()
	old := l.opts.SealAge > 0 && clients && l.opts.Overdue(now, seq, micros, l.opts.SealAge) >= 0
	if active.Bytes() < l.opts.SealBytes && !old {
		return nil
	}
	return sealWant(active.First())
}

// WantedEarlySeals returns the seal of an active memtable that has both so many entries and such an age.
func (l *Ledger) WantedEarlySeals(now time.Time, entries uint64, age time.Duration) []Want {
	active := l.peek().active
	seq, micros, clients := active.Oldest()
	if !clients || l.NextSeq() < active.First()+entries || l.opts.Overdue(now, seq, micros, age) < 0 {
		return nil
	}
	return sealWant(active.First())
}

func sealWant(first uint64) []Want {
	return []Want{{Key: WantKey{Kind: command.KindSeal, First: first}, Data: command.EncodeSeal(first)}}
}

// SealNow returns the command that seals the active memtable whatever its size. Its receipt's FirstSeq is the size of the
// ledger when it was applied. The seal is complete when Installed has reached that size.
func SealNow() []byte { return command.EncodeSeal(command.SealAny) }

// Installed returns how many entries are in segments that the manifest on disk lists, and the error of the last flush step.
func (l *Ledger) Installed() (through uint64, err error) {
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	return l.progress.installed, l.flusher.err
}

// WaitInstalled waits until Installed reaches through. It gives up with the context's error, with ErrClosed, or with the
// flusher's error when that is a full disk, damage or divergence, which waiting does not cure.
func (l *Ledger) WaitInstalled(ctx context.Context, through uint64) error {
	return l.waitFor(ctx, l.flusher.worker, func() bool {
		installed, _ := l.Installed()
		return installed >= through
	})
}

// WaitRecorded waits until this ledger has installed the segments that the log has recorded by now, as WaitInstalled does. From then
// on its proofs are as of these.
func (l *Ledger) WaitRecorded(ctx context.Context) error {
	return l.WaitInstalled(ctx, l.partition.Load().Size())
}

// notify tells the owner that Wanted or Installed may have changed.
func (l *Ledger) notify() {
	if l.opts.Notify != nil {
		l.opts.Notify()
	}
}

// BuiltRoots returns the descriptors of segments that are built here from memtables and not recorded, by ascending seq.
func (l *Ledger) BuiltRoots() []tlog.Descriptor {
	v := l.peek()
	var out []tlog.Descriptor
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	for i := len(v.sealed) - 1; i >= 0; i-- {
		if s := v.sealed[i]; s.built != nil && s.recorded == nil {
			out = append(out, descriptorOf(s.info))
		}
	}
	return out
}

// MergedRoots returns the descriptors of merges that are built here and not recorded, by ascending seq.
func (l *Ledger) MergedRoots() []tlog.Descriptor {
	p := l.partition.Load()
	var out []tlog.Descriptor
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	for _, m := range l.progress.merges {
		if p.MergePending(m.span) {
			out = append(out, descriptorOf(m.info))
		}
	}
	return out
}

// RecordWant is the want to record a segment that the members agree on. RecordWant and CheckWant are for a leader that has
// compared the members' roots.
func RecordWant(d tlog.Descriptor) Want {
	return Want{Key: WantKey{Kind: command.KindRecord, First: d.FirstSeq, Last: d.LastSeq}, Data: command.EncodeRecord(d)}
}

// CheckWant is the want to have every replica compare its root with the one that the members agree on.
func CheckWant(c RootCheck) Want {
	return Want{Key: WantKey{Kind: command.KindCheck, First: c.Size}, Data: command.EncodeCheck(c)}
}
