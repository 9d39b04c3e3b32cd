package ledger

import (
	"context"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// A MaintenanceCommand is a background operation, such as a seal or a compaction, for the leader to
// propose. Applying a duplicate or stale command has no effect.
type MaintenanceCommand struct {
	// Key identifies the operation, so that the proposer can track which commands are in flight.
	Key  MaintenanceKey
	Data []byte // the encoded command, with a zero timestamp
}

// A MaintenanceKey identifies a MaintenanceCommand.
type MaintenanceKey struct {
	Kind  command.Kind
	First uint64 // first seq of the memtable or segment, or the size of a root check
	Last  uint64 // last seq of the segment to record or build
}

// IsMerge reports whether k identifies a compaction command.
func (k MaintenanceKey) IsMerge() bool { return k.Kind == command.KindMerge }

// DueCommands returns the commands that a sole voter should propose now: those from DueSeals and
// DueMerges, a record for each built but unrecorded segment, and a check of the newest pending
// root. With other voters, the members must first agree on the roots (see BuiltRoots, MergedRoots
// and PendingChecks).
func (l *Ledger) DueCommands(now time.Time) []MaintenanceCommand {
	out := append(l.DueSeals(now), l.DueMerges()...)
	for _, d := range append(l.BuiltRoots(), l.MergedRoots()...) {
		out = append(out, RecordCommand(d))
	}
	if pending := l.PendingChecks(); len(pending) > 0 {
		out = append(out, CheckCommand(pending[len(pending)-1]))
	}
	return out
}

// DueSeals returns a seal command if the active memtable is large or old enough. A memtable that
// contains only the ledger's own records never ages out. Otherwise an idle ledger would keep
// sealing forever.
func (l *Ledger) DueSeals(now time.Time) []MaintenanceCommand {
	active := l.peekView().active
	seq, micros, clients := active.Oldest()
	old := l.opts.SealAge > 0 && clients && l.opts.Overdue(now, seq, micros, l.opts.SealAge) >= 0
	if (active.Bytes() < l.opts.SealBytes && !old) || l.NextSeq() == active.First() { // it may hold only rejections
		return nil
	}
	return sealCommands(active.First())
}

// DueEarlySeals returns a seal command if the active memtable has reached both the given entry
// count and the given age.
func (l *Ledger) DueEarlySeals(now time.Time, entries uint64, age time.Duration) []MaintenanceCommand {
	active := l.peekView().active
	seq, micros, clients := active.Oldest()
	if !clients || l.NextSeq() < active.First()+entries || l.opts.Overdue(now, seq, micros, age) < 0 {
		return nil
	}
	return sealCommands(active.First())
}

// DueSealsAbove returns a seal command if the active memtable exceeds the given size, and a sixteenth of
// Options.SealBytes. The second limit keeps a nearly full disk from causing tiny segments.
func (l *Ledger) DueSealsAbove(bytes int64) []MaintenanceCommand {
	active := l.peekView().active
	if active.Bytes() <= max(bytes, l.opts.SealBytes/16) || l.NextSeq() == active.First() {
		return nil
	}
	return sealCommands(active.First())
}

// DueSealsThrough returns a seal command if any of the first size entries is in the active
// memtable.
func (l *Ledger) DueSealsThrough(size uint64) []MaintenanceCommand {
	if first := l.peekView().active.First(); first < size {
		return sealCommands(first)
	}
	return nil
}

func sealCommands(first uint64) []MaintenanceCommand {
	return []MaintenanceCommand{{Key: MaintenanceKey{Kind: command.KindSeal, First: first}, Data: command.EncodeSeal(first)}}
}

// SealNow returns a command that seals the active memtable regardless of size. Its receipt's
// FirstSeq is the ledger's size when it was applied, and the seal is complete once Installed
// reaches that size.
func SealNow() []byte { return command.EncodeSeal(command.SealAny) }

// Installed returns the number of entries in the segments of the manifest on disk, and the error
// from the last flush step.
func (l *Ledger) Installed() (through uint64, err error) {
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	return l.progress.installed, l.flusher.err
}

// WaitInstalled waits until Installed reaches through. It returns early with the context's error,
// ErrClosed, or a flusher error that is permanent (a full disk, corruption or divergence) or has lasted 20 s.
func (l *Ledger) WaitInstalled(ctx context.Context, through uint64) error {
	return l.waitFor(ctx, l.flusher.worker, func() bool {
		installed, _ := l.Installed()
		return installed >= through
	})
}

// WaitRecorded is like WaitInstalled, for all segments that the log has recorded so far. Later
// proofs cover those segments.
func (l *Ledger) WaitRecorded(ctx context.Context) error {
	return l.WaitInstalled(ctx, l.partition.Load().size())
}

// notify tells the owner that the result of DueCommands or Installed may have changed.
func (l *Ledger) notify() {
	if l.opts.Notify != nil {
		l.opts.Notify()
	}
}

// BuiltRoots returns the descriptors of flushed segments that are built locally but not recorded,
// in seq order.
func (l *Ledger) BuiltRoots() []tlog.Descriptor {
	v := l.peekView()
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

// MergedRoots returns the descriptors of compactions that are built locally but not recorded, in
// the order in which they were built.
func (l *Ledger) MergedRoots() []tlog.Descriptor {
	p := l.partition.Load()
	var out []tlog.Descriptor
	l.progress.mu.Lock()
	defer l.progress.mu.Unlock()
	for _, m := range l.progress.compactions {
		if p.isCompactionPending(m.span) {
			out = append(out, descriptorOf(m.info))
		}
	}
	return out
}

// RecordCommand returns the command that records a segment. The leader proposes it, like
// CheckCommand, after the members have agreed on the root.
func RecordCommand(d tlog.Descriptor) MaintenanceCommand {
	return MaintenanceCommand{Key: MaintenanceKey{Kind: command.KindRecord, First: d.FirstSeq, Last: d.LastSeq}, Data: command.EncodeRecord(d)}
}

// CheckCommand returns the command that makes every replica compare its root with the agreed one.
func CheckCommand(c RootCheck) MaintenanceCommand {
	return MaintenanceCommand{Key: MaintenanceKey{Kind: command.KindCheck, First: c.Size}, Data: command.EncodeCheck(c)}
}
