package ledger

import (
	"cmp"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// applyCommand applies a command on top of the pending entries. A write's entries remain pending.
// A rejection that all members reach alike goes into res.Err. A returned error means that this
// member cannot apply the command.
func (a *applier) applyCommand(committed *Committed, res *Result) error {
	c := &a.command
	if err := c.Decode(committed.Data); err != nil {
		return err
	}

	// The ledger's time never decreases, even if a new leader's clock is behind.
	now := max(c.Time, a.lastTime)
	if c.Write.Decision != nil {
		return a.applyTransfer(c, now, len(committed.Data), res)
	}

	// A replay starts after one of the other commands, and could not know of an earlier transfer.
	a.lacksOutcome = false
	switch c.Kind {
	case command.KindWrite, command.KindReconciled, command.KindExtended:
		return a.applyWrite(c, now, len(committed.Data), res)
	case command.KindReserved:
		a.applyReserved(c, now, len(committed.Data), res)
		return nil
	}

	// The other commands operate on published entries, so the pending entries of earlier writes are
	// published first. A command that can append entries of its own publishes again.
	if err := a.publish(); err != nil {
		return err
	}
	switch c.Kind {
	case command.KindSeal:
		a.applySeal(c.First, committed.Index, committed.Term)
		// A seal appends nothing. Its receipt tells the proposer how many entries are sealed.
		res.Receipt.FirstSeq = a.next
	case command.KindRecord:
		return a.applyRecord(c.Record, now)
	case command.KindTree:
		if err := a.applyTree(c.Size, now); err != nil {
			return err
		}
		// A Capture waits for trees to cover all writes of the memtable, which may now be the case.
		a.completeCaptures(committed.Index, committed.Term)
	case command.KindMerge:
		// Here and for KindTiered, a count of 1 reports that the command took effect, and was
		// neither a duplicate nor stale. No entry is appended.
		if a.applyCompaction(c.Merge) {
			res.Receipt.Count = 1
		}
	case command.KindAbandon:
		a.applyAbandonment(c.Merge)
	case command.KindTiered:
		if a.applyTiered(&c.Tiered) {
			res.Receipt.Count = 1
		}
	case command.KindCheck:
		return a.applyCheck(c.Check)
	case command.KindSigned:
		return a.applySigned(&c.Signed, res)
	case command.KindAudit:
		a.l.signing.Store(a.l.signing.Load().WithAudit(*c.Audit))
	case command.KindChecklist:
		a.l.checklist.Store(a.l.checklist.Load().With(*c.Checklist))
	case command.KindSigners:
		a.applySigners(&c.Signers, now, res)
		return a.publish()
	case command.KindAddIndex, command.KindDropIndex, command.KindSupplement:
		res.Receipt = Receipt{FirstSeq: a.next, Time: now}
		res.Err = a.applyIndexChange(c, now)
		return a.publish()
	case command.KindBackfill, command.KindRebuild:
		res.Err = a.applyBackfill(c, now)
		return a.publish()
	case command.KindErasure, command.KindLoss:
		return a.applyErasure(&c.Erasure, now, res)
	default:
		return fmt.Errorf("command kind %d can be decoded but not applied", c.Kind)
	}
	return nil
}

// applyWrite applies a client's write. The first check that fails decides the result, so their order
// is part of the log's meaning: members that disagreed about it would diverge.
//
//  1. Is the command's plan current? A stale command is no verdict on the write, since the node
//     plans and proposes it again. It must therefore not count as a rejection in step 4.
//  2. May the write touch its keys? This precedes step 3, so that a forbidden write learns nothing
//     about an earlier one with its idempotency key.
//  3. Has the write been applied before? This precedes step 4, because the first attempt has changed
//     the keys: a retry would fail its own conditions, and report that a successful write has failed.
//  4. Do its checks and conditions hold? Only this step counts rejections, and declines transfers.
//
// Nothing is appended before all checks have passed, so a write has all of its entries or none.
func (a *applier) applyWrite(c *command.Command, now int64, commandBytes int, res *Result) error {
	w, found := &c.Write, c.Lookups

	// This is the first check, because it records whether the write is stale, and the next write of
	// a chain depends on that (Write.Follows).
	if w.DependsOnSubjects() {
		if isAdmitted, err := a.admitGuarded(w); !isAdmitted {
			res.Err = ErrStaleLookups
			return err
		}
	}
	res.Err = cmp.Or(a.admitToBooks(w), a.admitToIndexes(c))
	if res.Err != nil {
		return nil
	}

	res.Err = a.authorizeWrite(w)
	if res.Err != nil {
		return nil
	}

	var use *keyUse
	err := a.retryColdReads(func() (err error) {
		use, err = a.findKeyUse(w, found.KeysUnusedBelow, now)
		return err
	})
	if err != nil {
		return err
	}
	if use != nil {
		return a.applyReplay(use, res)
	}

	res.Err, err = a.checkPreconditionsWithRetry(w, found)
	switch {
	case err != nil:
		// This member cannot evaluate the conditions.
	case w.CountsRejections:
		res.Err, err = a.settleRejections(w, found.KeysUnusedBelow, now, res.Err)
	case w.Decision != nil && res.Err != nil:
		res.Err, err = a.declineTransfer(c, res.Err)
	}
	if res.Err != nil || err != nil {
		return err
	}

	if w.Principal == accounts.Principal {
		if err := a.changeBooks(w); err != nil {
			return err
		}
	}

	// The rows name the seqs of the entries that follow them.
	a.appendRowsOfWrite(c, now)
	a.appendWrite(w, now, commandBytes, res)
	return nil
}

// appendWrite appends the entries of a write that has passed its checks.
func (a *applier) appendWrite(w *Command, now int64, commandBytes int, res *Result) {
	res.Receipt = Receipt{FirstSeq: a.next, Count: uint64(len(w.Ops)), Time: now}
	a.receipts = append(a.receipts, missingLeaf{a.next, &res.Receipt.LeafHash})
	if w.IdempotencyKey != "" {
		a.rememberKey(w, &manifest.KeyedWrite{Key: w.IdempotencyKey, Request: w.RequestHash, FirstSeq: a.next,
			Count: uint64(len(w.Ops)), Time: now})
	}
	for _, c := range w.Claims {
		c.FirstSeq, c.Time = a.next+c.FirstSeq, now // the decoded claim becomes the window's record
		a.rememberKey(w, c)
	}
	var e Entry
	for i := range w.Ops {
		op := &w.Ops[i]
		e.Record = tlog.Record{Op: op.Op, Seq: a.next, Time: now, Key: op.Key, ContentType: op.ContentType,
			Principal: w.Principal, ValueSize: uint64(len(op.Value))}
		e.Value = op.Value
		// If the value is at least half of the command, the memtable references it instead of
		// copying it. The command's bytes are never modified.
		a.append(&e, 2*len(op.Value) >= commandBytes)
	}
	if w.IsBatch {
		a.active.MarkBatch(len(w.Ops))
	}
}

// applyReplay applies a write whose idempotency key has already been used.
func (a *applier) applyReplay(use *keyUse, res *Result) error {
	if !use.isRetry {
		res.Err = ErrIdempotencyMismatch
		return nil
	}
	if use.receipt.FirstSeq >= a.l.published.Load() { // the original is pending and has no leaf hash yet
		if err := a.publish(); err != nil {
			return err
		}
	}
	res.Receipt = use.receipt
	res.Receipt.Replayed = true
	if use.leaf != nil {
		res.Receipt.LeafHash = *use.leaf
		return nil
	}
	return a.retryColdReads(func() error {
		v, err := a.l.acquire()
		if err != nil {
			return err
		}
		defer v.release()
		a.l.mayWait.Store(true)
		res.Receipt.LeafHash, err = v.leafAt(use.receipt.FirstSeq)
		return err
	})
}

// applySeal freezes the active memtable if the command refers to that memtable and the memtable is
// not empty. applySeal captures the state for the manifest now, so that the state is as of this log
// entry and not as of the end of the flush.
func (a *applier) applySeal(first, index, term uint64) {
	if a.next == a.active.First() || (first != command.SealAny && first != a.active.First()) {
		return
	}
	s := a.sealPoint(index, term)
	a.active = memtable.New(a.next, memtable.Options{Keys: a.active.Keys(), LinkRun: a.l.opts.linkRun, Visits: a.l.visits})
	a.sealedThrough, a.indexes.fences = a.next, fencePlan{start: a.next}
	a.erasures = recentErasures{since: s.erasure.Revision}
	a.l.updateView(func(v *view) {
		v.active, v.retained = a.active, &retainedSet{expected: len(s.retained.keys)}
		v.sealed = append([]*sealed{s}, v.sealed...)
		for _, t := range v.tables {
			t.ReleaseExpiredKeys(a.lastTime)
		}
	})
	a.l.replay.startSeal()
	a.l.flusher.wake()
}

// sealPoint returns the active memtable with the state after the log entry at index.
func (a *applier) sealPoint(index, term uint64) *sealed {
	return &sealed{
		mem:       a.active,
		last:      a.next - 1,
		index:     index,
		term:      term,
		frontier:  a.l.tree.Load().Frontier(),
		time:      a.lastTime,
		partition: a.l.partition.Load(),
		window:    a.window.Snapshot(),
		retained:  a.l.peekView().retained,
		members:   a.members,
		access:    a.l.access.Load(),
		signing:   a.l.signing.Load(),
		indexes:   a.indexes.table,
		erasure:   a.l.Erasure(),
		checklist: a.l.checklist.Load(),
		books:     a.l.Books(),
	}
}

// applyRecord appends a segment's record to the ledger. Each segment is recorded once: flushed
// segments in seq order, and a compacted segment after its compaction was decided. A duplicate
// proposal has no effect.
func (a *applier) applyRecord(d tlog.Descriptor, now int64) error {
	before := a.l.partition.Load()
	next := before.withRecorded(manifest.Recorded{FirstSeq: d.FirstSeq, LastSeq: d.LastSeq, Root: d.Root})
	if next == nil || d.LastSeq >= a.sealedThrough {
		return nil
	}
	s, err := a.compareRecord(d, d.LastSeq < before.size())
	if err != nil {
		return err
	}
	if err := a.appendDescriptor(d, now); err != nil {
		return err
	}
	a.l.peekView().records.put(manifest.Range{FirstSeq: d.FirstSeq, LastSeq: d.LastSeq}, a.next-1)
	a.l.partition.Store(next)
	if s == nil {
		a.l.notifyPartition()
		return nil
	}
	// Allow installation only now, so that a caller that waits for the installation also sees the
	// record.
	return a.l.flusher.setRecorded(s, d)
}

// compareRecord compares a recorded segment with this replica's copy. The copy may be built or,
// during log replay, already installed. A segment that is not built yet is compared later.
// compareRecord returns the segment's memtable, or nil if the segment is installed or is the output
// of a compaction.
func (a *applier) compareRecord(d tlog.Descriptor, isCompaction bool) (*sealed, error) {
	v, err := a.l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	s, installed := v.state.Segment(d.FirstSeq)
	switch {
	case installed && s.FirstSeq <= d.FirstSeq && s.LastSeq >= d.LastSeq && s.Entries > d.Entries:
		return nil, nil // log replay: the segment was compared before it was compacted
	case isCompaction && (!installed || s.LastSeq < d.LastSeq):
		return nil, a.l.compactor.compareCompaction(d)
	case installed:
		return nil, sameDescriptor(d, tlog.Descriptor{FirstSeq: s.FirstSeq, LastSeq: s.LastSeq, Entries: s.Entries, Root: s.Root})
	}
	for _, s := range v.sealed {
		if s.mem.First() == d.FirstSeq {
			return s, a.l.flusher.compareBuilt(s, d)
		}
	}
	return nil, &DivergedError{What: "segment " + d.ID(), Detail: "the log records the segment, but this replica never sealed it"}
}

// applyCompaction schedules the compaction of adjacent segments and reports whether it did. It
// ignores a duplicate or stale command. A command is stale if its range is not a run of recorded
// segments, or overlaps a pending compaction.
func (a *applier) applyCompaction(r manifest.Range) bool {
	p := a.l.partition.Load()
	if !p.canCompact(r) {
		return false
	}
	a.l.partition.Store(p.withCompaction(r))
	a.l.notifyPartition()
	return true
}

func sameDescriptor(recorded, own tlog.Descriptor) error {
	if recorded == own {
		return nil
	}
	return &DivergedError{What: "segment " + recorded.ID(),
		Detail: fmt.Sprintf("recorded root is %v over %d entries, but local segment %s has root %v", recorded.Root, recorded.Entries,
			own.ID(), own.Root)}
}
