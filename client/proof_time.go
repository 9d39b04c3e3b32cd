package client

import (
	"context"
	"iter"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A timeProver proves how many entries the ledger had at a time.
type timeProver struct {
	chooser *proofChooser
	answers *answerProver
	records *recordReader
}

// closeTime returns once every write at or before t is committed, if t is in the past. A read that
// selects entries by time itself must call it first, because its other requests do not name the time.
// It does nothing for a stale read or the zero time.
func (via sender) closeTime(ctx context.Context, t time.Time, consistency Consistency) error {
	if t.IsZero() || consistency.Stale {
		return nil
	}
	var q query
	AsOfTime(t).addTo(&q)
	_, err := via.do(ctx, &call{method: http.MethodGet, target: "/checkpoint" + q.String(), limit: tlog.MaxCheckpointBytes})
	if IsCode(err, CodeNoRoute) {
		return nil // The node has waited, but the ledger has not signed anything yet.
	}
	return err
}

// closingTime returns a list that calls closeTime before it reads list.
func (via sender) closingTime(
	ctx context.Context, t time.Time, consistency Consistency, list iter.Seq2[*Entry, error],
) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		if err := via.closeTime(ctx, t, consistency); err != nil {
			yield(nil, err)
			return
		}
		list(yield)
	}
}

// askSize returns the number of entries whose time is at or before t, if a signed answer is the proof
// to use for that. A result that depends on such a size is only signed, whatever proves its entries.
func (tp *timeProver) askSize(
	ctx context.Context, via sender, t time.Time, consistency Consistency,
) (size uint64, isAnswered bool, err error) {
	err = tp.chooser.plan(via, readSizeAtTime, atNewest).run(ctx, func(choice proofChoice) (err error) {
		isAnswered = choice.proof == signedAnswer
		if isAnswered {
			size, err = tp.answers.reader(via, choice).sizeAt(ctx, t, consistency)
		}
		return err
	})
	return size, isAnswered, err
}

// proveSize returns the number of entries whose time is at or before t, with whichever proof the client
// uses for that. It counts those of an accepted checkpoint, or of a later one that a signed answer has.
func (tp *timeProver) proveSize(ctx context.Context, via sender, t time.Time, under tlog.Checkpoint) (uint64, error) {
	size, isAnswered, err := tp.askSize(ctx, via, t, Consistency{})
	if err != nil || isAnswered {
		return size, err
	}
	return tp.searchBundles(ctx, via, t, under)
}

// searchBundles finds that number by a binary search over proven records, whose times never decrease. A
// read that has chosen a full proof must use it, because a signed size would weaken its guarantee.
func (tp *timeProver) searchBundles(
	ctx context.Context, via sender, t time.Time, under tlog.Checkpoint,
) (uint64, error) {
	low, high := uint64(0), under.Size
	for low < high {
		// Examine the bundle that holds the middle entry, which costs no more than one record.
		middle := low + (high-low)/2
		from := max(low, middle-middle%merkle.TileWidth)
		records, err := tp.records.provenRecords(ctx, via, under, from, min(high, from-from%merkle.TileWidth+merkle.TileWidth))
		if err != nil {
			return 0, err
		}
		for _, r := range records {
			if time.UnixMicro(r.Time).After(t) {
				high = r.Seq
				break
			}
			low = r.Seq + 1
		}
	}
	return low, nil
}
