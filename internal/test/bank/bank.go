package bank

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// retryPause is the wait before a teller repeats a call that has failed.
const retryPause = 100 * time.Millisecond

// Counts summarizes a run.
type Counts struct {
	Committed, Declined, Audits int
	Conflicts                   int // functions that ran again within one call
	Unknown                     int // calls with an unknown outcome
	Repeated                    int // calls that found their transaction already applied
	Cancelled                   int // delayed requests that a rejection had cancelled
}

// A Bank records what its tellers were told. Its tellers may run concurrently.
type Bank struct {
	mu        sync.Mutex
	counts    Counts
	committed map[string]uint64 // by transaction, the last seq in its receipt
	declined  map[string]bool   // transactions that no call can have applied
	anomaly   error             // the first one
}

func (b *Bank) locked(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f()
}

// Progress returns the counts so far, and the first anomaly that a teller has seen.
func (b *Bank) Progress() (counts Counts, anomaly error) {
	b.locked(func() { counts, anomaly = b.counts, b.anomaly })
	return counts, anomaly
}

// Open writes the initial state. It must return before the tellers start.
func (b *Bank) Open(ctx context.Context, c *client.Client) {
	b.committed, b.declined = map[string]uint64{}, map[string]bool{}
	b.complete(ctx, c, "opening", func(bk books) error {
		for i := range accounts {
			bk.put(fmt.Sprint(accountPrefix, i), openingBalance)
		}
		bk.put(guardPrefix+"0", 1)
		bk.put(guardPrefix+"1", 1)
		return nil
	})
}

// RunTeller runs random transactions until ctx is done. Each teller needs its own number.
func (b *Bank) RunTeller(ctx context.Context, c *client.Client, seed uint64, number int) {
	r := rand.New(rand.NewPCG(seed, uint64(number)))
	for i := 0; ctx.Err() == nil; i++ {
		switch id := fmt.Sprintf("%d-%d", number, i); r.IntN(9) {
		case 0:
			b.audit(ctx, c)
		case 1, 2, 3:
			b.pay(ctx, c, r, id)
		default:
			b.complete(ctx, c, id, drawTransaction(r, id))
		}
	}
}

// complete repeats a transaction under its idempotency key until it is committed or declined.
func (b *Bank) complete(ctx context.Context, c *client.Client, id string, transact func(books) error) {
	for isDone, isUncertain := false, false; !isDone && ctx.Err() == nil; {
		runs := 0
		result, err := c.TransactWith(ctx, client.TxOptions{IdempotencyKey: id}, func(tx *client.Tx) error {
			runs++
			books{tx}.put(journalPrefix+id, 1)
			return transact(books{tx})
		})
		if client.IsCode(err, client.CodeBoundViolated) && isFinal(err) {
			err, isUncertain = errDeclined, false
		}
		isDone = err == nil || errors.Is(err, errDeclined)
		b.locked(func() {
			b.counts.Conflicts += max(runs-1, 0)
			switch {
			case err == nil:
				b.committed[id] = result.Receipt.LastSeq
				b.counts.Committed++
				if result.Repeated {
					b.counts.Repeated++
				}
			case isDone:
				b.counts.Declined++
				b.declined[id] = !isUncertain
			case errors.As(err, new(*client.OutcomeUnknownError)):
				b.counts.Unknown++
				isUncertain = true
			}
		})
		b.handleFailure(ctx, err)
	}
}

func (b *Bank) audit(ctx context.Context, c *client.Client) {
	var s state
	err := c.Transact(ctx, func(tx *client.Tx) error {
		s = books{tx}.readAll()
		return nil
	})
	if err == nil {
		b.locked(func() { b.counts.Audits, b.anomaly = b.counts.Audits+1, cmp.Or(b.anomaly, s.check()) })
	}
	b.handleFailure(ctx, err)
}

// handleFailure records an error that faults do not explain, and pauses after any other.
func (b *Bank) handleFailure(ctx context.Context, err error) {
	if err == nil || errors.Is(err, errDeclined) || ctx.Err() != nil {
		return
	}
	if client.Refused(err) || errors.Is(err, client.ErrInconclusive) || errors.As(err, new(*client.ProtocolError)) || errors.Is(err, errors.ErrUnsupported) ||
		client.IsCode(err, client.CodeBadRequest, client.CodeIdempotencyMismatch, client.CodeHistoryChanged, client.CodeNotAnInteger, "internal") {
		b.locked(func() { b.anomaly = cmp.Or(b.anomaly, err) })
	}
	select {
	case <-time.After(retryPause):
	case <-ctx.Done():
	}
}

// CheckLedger replays the ledger after the tellers have stopped, and returns the first anomaly.
func (b *Bank) CheckLedger(ctx context.Context, c *client.Client) error {
	s, applied, current := state{}, map[string]uint64{}, ""
	for e, err := range c.Entries(ctx, client.EntriesOptions{}) {
		if err != nil {
			return err
		}
		switch id, isJournal := strings.CutPrefix(e.Key, journalPrefix); {
		case isJournal:
			if _, twice := applied[id]; twice || b.declined[id] {
				return fmt.Errorf("entry %d applies transaction %s, which was declined or already applied", e.Seq, id)
			}
			current, applied[id] = id, e.Batch.FirstSeq+e.Batch.Count-1
		case e.Op == client.OpPut && strings.HasPrefix(e.Key, "bank/"):
			s[e.Key] = parseNumber(e.Value)
		case e.Op == client.OpDelete:
			delete(s, e.Key)
		}
		if last, ok := applied[current]; ok && last == e.Seq {
			if err := s.check(); err != nil {
				return fmt.Errorf("after transaction %s at entry %d: %w", current, e.Seq, err)
			}
		}
	}
	for id, seq := range b.committed {
		if applied[id] != seq {
			return fmt.Errorf("transaction %s was acknowledged as ending at entry %d, but the ledger has it at %d", id, seq, applied[id])
		}
	}
	return b.anomaly
}
