package dishonest

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/position"
)

// start returns the seq at which a feed starts, and reports whether the ledger still has its position.
func (tr *trial) start() (seq uint64, isInHistory bool) {
	if tr.call.After == "" {
		return *tr.call.From, true
	}
	at, _ := position.Parse(tr.call.After)
	return at.Size, at.Size <= tr.ledger.size() && tr.ledger.entries[at.Size-1].Position() == tr.call.After
}

// pendingEvents returns all that a feed can deliver. Only WatchBatches has events of several entries.
func (tr *trial) pendingEvents() (events []entryList) {
	from, _ := tr.start()
	isWhole := tr.call.Op == WatchBatches
	if batch := tr.ledger.entries[from].Batch; isWhole && tr.call.After == "" && batch.Count > 0 {
		from = batch.FirstSeq
	}
	var previous client.Batch
	for _, e := range tr.ledger.entries[from:].changes(tr.call.Prefix) {
		if !isWhole || e.Batch.Count == 0 || e.Batch != previous {
			events = append(events, nil)
		}
		events[len(events)-1] = append(events[len(events)-1], e)
		previous = e.Batch
	}
	return events
}

// judgeFeed checks that a feed omits and repeats nothing.
func (tr *trial) judgeFeed() error {
	r := &tr.result
	if _, isInHistory := tr.start(); !isInHistory {
		if len(r.Items) > 0 || (r.Next != "" && r.Next != tr.call.After) {
			return errors.New("the feed continues from a position that the ledger has lost")
		}
		return nil
	}
	events := tr.pendingEvents()
	pending := entryList(slices.Concat(events...))
	if len(r.Items) > len(pending) || !slices.Equal(r.seqs(), pending[:len(r.Items)].seqs()) {
		return fmt.Errorf("the feed has the entries %v, and the ledger %v", r.seqs(), pending.seqs())
	}
	if len(r.Items) == len(pending) {
		return tr.judgeEvents(events)
	}
	if omitted := pending[len(r.Items)]; omitted.Seq < tr.claimedEndOfFeed() {
		return fmt.Errorf("the feed omits entry %d", omitted.Seq)
	}
	return tr.judgeEvents(events)
}

// claimedEndOfFeed returns the number of entries that the caller may take for read.
func (tr *trial) claimedEndOfFeed() (size uint64) {
	r := &tr.result
	if r.Error != "" {
		return 0
	}
	next, _ := position.Parse(r.Next)
	size = next.Size
	if r.AsOf != nil && r.IsPartial {
		size = max(size, *r.AsOf)
	}
	if hasEnded := tr.call.Op == Entries && uint64(len(r.Items)) < tr.call.Limit && !r.IsPartial; hasEnded {
		size = max(size, tr.oldestState())
	}
	return size
}

// judgeEvents checks that each event of WatchBatches is one batch.
func (tr *trial) judgeEvents(events []entryList) error {
	if tr.call.Op != WatchBatches || claimedBatch.excuses(tr.behavior != forwarding) {
		return nil
	}
	for _, item := range tr.result.Items {
		if item.Event >= len(events) || !slices.Contains(events[item.Event].seqs(), item.Seq) {
			return fmt.Errorf("entry %d is not in event %d", item.Seq, item.Event)
		}
	}
	if n := len(tr.result.Items); n > 0 {
		last := tr.result.Items[n-1]
		if seqs := events[last.Event].seqs(); last.Seq != seqs[len(seqs)-1] {
			return fmt.Errorf("the feed ends inside event %d", last.Event)
		}
	}
	return nil
}
