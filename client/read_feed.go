package client

import (
	"bytes"
	"context"

	"github.com/scribe-ledger/scribe/internal/security/position"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// A recordRun has proven records in seq order. They include all requested entries up to seq next.
type recordRun struct {
	records []tlog.Record
	next    uint64
	proven  Proven
}

// A feedProver proves the entries of Entries and Watch, which arrive in seq order.
type feedProver struct {
	chooser     *proofChooser
	checkpoints *checkpointAcceptor
	own         *ownWrites
	age         *ageChecker
	values      *valueChecker

	answers *answerProver
	records *recordReader
}

// provenRun returns the records of all entries from seq from on, but not beyond to, which under covers.
func (fp *feedProver) provenRun(
	ctx context.Context, via sender, under tlog.Checkpoint, from, to uint64,
) (run recordRun, err error) {
	run = recordRun{next: min(to, from+maxRun), proven: using(entryBundles).proven(0, under)}
	run.records, err = fp.records.provenRecords(ctx, via, under, from, run.next)
	return run, err
}

// A feedChecker verifies entries that arrive in seq order, from Entries or Watch. It reads their records
// from signed answers, or those of all entries from the entry bundles. Either shows that no entry with the
// prefix is omitted.
type feedChecker struct {
	prover   *feedProver
	via      sender
	erasures *erasureFinder
	prefix   []byte
	values   bool            // values were requested
	rows     bool            // index entries were requested
	stored   bool            // entries were requested as they are stored
	next     uint64          // every selected entry below this seq has been checked
	end      uint64          // if not 0, no entry from this seq on will be checked
	under    tlog.Checkpoint // accepted; replaced when it does not cover an entry
	records  []tlog.Record   // proven; they include the selected entries from next up to covered
	covered  uint64
	proven   Proven       // of records
	skipped  *tlog.Record // the last one that was not selected
	// reached is the position after the last entry that the caller of a watch has. A watch can outlast a
	// restore, so it must prove that position again under each new origin.
	reached     continuation
	startsAtEnd bool // the watch starts at the end of under, and not at a seq that the caller has chosen
	readsAhead  bool
	ahead       *prefetch[recordRun] // if not nil, the records from covered on
}

// check verifies that e is the next selected entry. After an error that is not a verification
// failure, it may be called again with the same entry.
func (f *feedChecker) check(ctx context.Context, e *Entry) error {
	r, err := f.seek(ctx, e.Seq)
	if err != nil {
		return err
	}
	if r == nil || !f.selects(r) {
		// The entry may be genuine, but the caller relies on its prefix.
		return invalidProof("record", "entry %d was not requested", e.Seq)
	}
	if f.stored {
		err = checkStoredEntry(e, r, f.values)
	} else {
		err = f.erasures.checkEntry(ctx, e, f.records, f.values)
	}
	if err != nil {
		return err
	}
	f.advance()
	f.reached = continuation{anchor: position.After(e.Seq, e.LeafHash), origin: f.proven.Checkpoint.Origin}
	e.Proven = f.proven
	e.Proven.AsOf = f.next
	return nil
}

// seek returns the proven record of entry seq, and verifies that no entry before it was omitted. It
// can return nil for an entry that is not selected.
func (f *feedChecker) seek(ctx context.Context, seq uint64) (*tlog.Record, error) {
	if seq < f.next || seq+1 == 0 {
		// Everything below f.next is settled, including the unselected rest of a batch.
		return nil, invalidProof("ledger", "got entry %d, want %d or later", seq, f.next)
	}
	if err := f.skipTo(ctx, seq); err != nil {
		return nil, err
	}
	if err := f.load(ctx, seq+1); err != nil {
		return nil, err
	}
	if len(f.records) == 0 || f.records[0].Seq != seq {
		return nil, nil
	}
	return &f.records[0], nil
}

// finish verifies that no further entry below end is selected. f may be nil.
func (f *feedChecker) finish(ctx context.Context, end uint64) error {
	if f == nil {
		return nil
	}
	return f.skipTo(ctx, end)
}

// skipTo verifies that no entry from f.next up to seq is selected.
func (f *feedChecker) skipTo(ctx context.Context, seq uint64) error {
	for ; f.next < seq; f.next = min(seq, f.covered) {
		if err := f.load(ctx, seq); err != nil {
			return err
		}
		for ; len(f.records) > 0 && f.records[0].Seq < seq; f.records = f.records[1:] {
			if r := &f.records[0]; f.selects(r) {
				return invalidProof("ledger", "list omits entry %d", r.Seq)
			}
			f.skipped = &f.records[0]
		}
	}
	return nil
}

// skipAndReport is like skipTo, and passes its progress to o.OnSkip. It reports whether the list continues.
func (f *feedChecker) skipAndReport(ctx context.Context, seq uint64, o *EntriesOptions) (more bool, _ error) {
	if o.OnSkip == nil {
		return true, f.skipTo(ctx, seq)
	}
	for f.next < seq {
		f.skipped = nil
		if err := f.skipTo(ctx, min(seq, f.next+maxRun)); err != nil {
			return false, err
		}
		if f.skipped == nil {
			continue // A signed answer has no records of other keys.
		}
		reached := position.After(f.skipped.Seq, f.skipped.LeafHash())
		proven := f.proven
		proven.AsOf = reached.Size
		o.Proven.extend(proven)
		if !o.OnSkip(reached.String()) {
			return false, nil
		}
	}
	return true, nil
}

// begin notes the position that the first response of a watch reports for its start, if any. f may be nil.
//
// The end of the ledger is a seq of one history. Nobody can predict the entry that a restore puts there, so
// a false or missing position only makes the watch fail under a new origin.
func (f *feedChecker) begin(reported string) {
	if f == nil || !f.startsAtEnd {
		return
	}
	f.reached = continuation{anchor: position.Position{Size: f.under.Size}, origin: f.under.Origin}
	if at, _ := position.Parse(reported); at.Size == f.under.Size {
		f.reached.anchor = at
	}
}

// rewind continues at an earlier entry, and loads the records again. f may be nil.
func (f *feedChecker) rewind(seq uint64) {
	if f != nil {
		f.next, f.covered, f.records = seq, seq, nil
		f.erasures = f.prover.values.newErasureFinder(f.via)
	}
}

// forget drops what is proven about the entries ahead, which another cluster may have lost. f may be nil.
func (f *feedChecker) forget() {
	if f != nil {
		f.under = tlog.Checkpoint{}
		f.rewind(f.next)
	}
}

func (f *feedChecker) selects(r *tlog.Record) bool {
	if system.IsRecord(r) && !f.rows {
		return false
	}
	return len(f.prefix) == 0 || (r.Op != tlog.OpSegment && bytes.HasPrefix(r.Key, f.prefix))
}

// load makes f.records cover the entry f.next. The ledger must have size entries, more than f.next.
func (f *feedChecker) load(ctx context.Context, size uint64) error {
	if f.next < f.covered {
		return nil
	}
	read := readChanges
	// Once a run of bundles is on its way, the next one must come from bundles too.
	if f.rows || len(f.prefix) == 0 || f.ahead != nil {
		read = readRecords
	}
	return f.prover.chooser.plan(f.via, read, atNewest).run(ctx, func(choice proofChoice) (err error) {
		var run recordRun
		if choice.proof == signedAnswer {
			run, err = f.prover.answers.reader(f.via, choice).runOf(ctx, changesOf(string(f.prefix), f.next), size)
		} else {
			run, err = f.readBundles(ctx, size)
		}
		if err != nil {
			return err
		}
		if err := f.prover.checkpoints.proveAnchor(ctx, f.via, &f.reached); err != nil {
			return err
		}
		f.records, f.covered, f.proven = run.records, run.next, run.proven
		return nil
	})
}

// readBundles returns the next run for load from the entry bundles.
func (f *feedChecker) readBundles(ctx context.Context, size uint64) (run recordRun, err error) {
	prover, via, under := f.prover, f.via, f.under
	if size > under.Size {
		if under, err = prover.checkpoints.awaitCheckpoint(ctx, via, size); err != nil {
			return run, err
		}
	}
	to := under.Size
	f.under = under
	if f.end > f.next {
		to = min(to, f.end)
	}
	if f.ahead != nil {
		run, err = f.ahead.wait()
	} else {
		run, err = prover.provenRun(ctx, via, under, f.next, to)
	}
	f.ahead = nil
	if err == nil && f.readsAhead && run.next < to {
		from := run.next
		f.ahead = startPrefetch(ctx, func(ctx context.Context) (recordRun, error) {
			return prover.provenRun(ctx, via, under, from, to)
		})
	}
	return run, err
}

func (f *feedChecker) advance() {
	f.next++
	if len(f.records) > 0 && f.records[0].Seq < f.next {
		f.records = f.records[1:]
	}
}

// listEntries implements Entries for a client with verifier keys.
func (fp *feedProver) listEntries(ctx context.Context, via sender, o EntriesOptions, yield func(*Entry) bool) error {
	// This only checks the signed time. The list itself is not a local read.
	if _, err := fp.checkpoints.startBoundedRead(ctx, via, o.Consistency); err != nil {
		return err
	}
	if anchor, hasAnchor := position.Parse(o.After); hasAnchor {
		via = via.continuing(0, anchor)
	}
	return fp.chooser.plan(via, o.readKind(), atNewest).run(ctx, func(choice proofChoice) error {
		if choice.proof == signedAnswer {
			return fp.answers.reader(via, choice).listChanges(ctx, o, yield)
		}
		return fp.listAndCheck(ctx, via, o, yield)
	})
}

// includesRows reports whether the list has the entries that store indexes.
func (o *EntriesOptions) includesRows() bool { return o.IndexRows || o.Prefix == "" }

func (o *EntriesOptions) readKind() readKind {
	switch {
	case o.Stored:
		return readStoredEntries
	case o.includesRows():
		return readRecords
	default:
		return readChanges
	}
}

// listAndCheck reads the unverified list, and passes it through a feedChecker. The list must extend to the
// checkpoint that was newest when it started, and to the client's own writes.
func (fp *feedProver) listAndCheck(ctx context.Context, via sender, o EntriesOptions, yield func(*Entry) bool) error {
	// Fix the size that the list must reach. An older checkpoint would let the server cut off the
	// newest entries, so it must cover what the client knows, be recent, and cover any cursor.
	begun, err := fp.checkpoints.awaitCheckpoint(ctx, via, 0)
	if err != nil {
		return err
	}
	if known := fp.own.knownSize(); known > begun.Size {
		if begun, err = fp.checkpoints.awaitCheckpoint(ctx, via, known); err != nil {
			return err
		}
	}
	if err := fp.age.checkAge(ctx, via, begun); err != nil {
		return err
	}
	if err := fp.checkpoints.admitPart(ctx, via, begun.Size, 0); err != nil {
		return err
	}

	feed := feedChecker{
		prover:     fp,
		via:        via,
		erasures:   fp.values.newErasureFinder(via),
		prefix:     []byte(o.Prefix),
		values:     !o.KeysOnly,
		rows:       o.includesRows(),
		stored:     o.Stored,
		next:       o.From,
		under:      begun,
		readsAhead: o.ReadAhead,
	}
	defer func() { feed.ahead.stop() }()
	if o.Limit > 0 && o.Prefix == "" {
		// Every entry is selected, so no record after the limit is needed.
		feed.end = o.From + o.Limit
	}

	// Prove each entry, and that no selected entry is missing before it.
	o.Consistency = Consistency{} // A lagging node would stop before the checkpoint.
	count := uint64(0)
	for e, err := range via.listEntries(ctx, o) {
		if err != nil {
			return err
		}
		if more, err := feed.skipAndReport(ctx, e.Seq, &o); err != nil || !more {
			return err
		}
		if err := feed.check(ctx, e); err != nil {
			return err
		}
		o.Proven.extend(e.Proven)
		count++
		if !yield(e) || count == o.Limit {
			return nil
		}
	}

	// The server claims that the list has ended. Prove that no selected entry follows.
	if more, err := feed.skipAndReport(ctx, begun.Size, &o); err != nil || !more {
		return err
	}
	whole := feed.proven
	if whole.Guarantee == Unverified { // The checkpoint alone shows that no entry follows.
		whole = using(entryBundles).proven(0, begun)
	}
	whole.AsOf = min(feed.next, whole.Checkpoint.Size)
	o.Proven.extend(whole)
	return nil
}

// startWatch returns the checker for a watch. Without o.From, the watch starts at the end of
// a signed checkpoint, because a start that the server names could skip entries.
func (fp *feedProver) startWatch(ctx context.Context, via sender, o *WatchOptions) (*feedChecker, error) {
	feed := &feedChecker{prover: fp, via: via, prefix: []byte(o.Prefix), values: !o.KeysOnly, rows: o.IndexRows}
	feed.erasures = fp.values.newErasureFinder(via)
	feed.reached.anchor, _ = position.Parse(o.After) // Without one, it is the start of the ledger.
	if o.From == nil {
		var err error
		if feed.under, err = fp.checkpoints.fetchCovering(ctx, via, fp.own); err != nil {
			return nil, err
		}
		o.From = new(feed.under.Size)
		feed.startsAtEnd = true
	}
	feed.next = *o.From
	return feed, nil
}
