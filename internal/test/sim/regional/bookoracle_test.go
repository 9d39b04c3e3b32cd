package regional

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// A bookOracle replays the book of TestBooks. It shares no code with the node, the client or the audit, and
// judges the balances themselves instead of the bounds that a request states.
type bookOracle struct {
	counts   counts
	hasRules bool
	minimum  int64 // of the customers' wallets

	balances map[string]int64
	records  map[string]bool
	holds    map[string]oracleAdd // the debit of each open hold
	expected []oracleAdd          // the adds that the last record still lacks
}

type oracleAdd struct {
	Key    string
	Amount int64 `json:",string"`
}

type oracleRecord struct {
	Outcome string
	Hold    struct{ Action string }
	Adds    []oracleAdd
}

// replayBook replays a machine's ledger. It fails the test if the oracle or the audit finds a broken rule,
// and reports the verdicts of both.
func (w *world) replayBook(p *process, found counts) *bookOracle {
	entries := w.readJournal(p)
	var byAudit error
	if breaches := journal.CheckRules(entries); len(breaches) > 0 {
		byAudit = fmt.Errorf("the audit of %v names entry %d: %w", p, breaches[0].Seq, breaches[0].Violation)
	}

	b := &bookOracle{counts: found, balances: map[string]int64{}, records: map[string]bool{}, holds: map[string]oracleAdd{}}
	for _, e := range entries {
		if err := b.replay(e); err != nil {
			w.must(errors.Join(fmt.Errorf("the oracle names entry %d of %v, %s = %s: %w", e.Seq, p, e.Key, e.Value, err), byAudit))
		}
	}
	w.must(errors.Join(b.checkHeld(), byAudit))
	return b
}

func (w *world) readJournal(p *process) (entries []*journal.Entry) {
	it, err := p.Ledger().Entries(ledger.EntriesOptions{})
	w.must(err)
	defer it.Close()

	for it.Next() {
		if e := it.Entry(); e.Op != tlog.OpSegment {
			entries = append(entries, &journal.Entry{Source: journal.Source{Seq: e.Seq, Writer: e.Principal}, Key: string(e.Key),
				IsDelete: e.Op == tlog.OpDelete, ContentType: e.ContentType, Value: slices.Clone(e.Value)})
		}
	}
	w.must(it.Err())
	return entries
}

func (b *bookOracle) replay(e *journal.Entry) error {
	switch key := e.Key; {
	case len(b.expected) > 0 || strings.HasPrefix(key, walletsPrefix):
		return b.replayBalance(key, e.Value)
	case key == recordsPrefix+"+rules":
		return b.replayRules(e)
	case strings.HasPrefix(key, recordsPrefix):
		return b.replayRecord(key, e.Value)
	}
	return nil
}

func (b *bookOracle) replayRules(e *journal.Entry) error {
	b.counts.add(changedRules)
	b.hasRules = !e.IsDelete
	if !b.hasRules {
		return b.checkNothingHeld()
	}

	b.minimum = 0
	if strings.Contains(string(e.Value), `"min":"10"`) {
		b.minimum = 10
	}
	return b.checkHeld()
}

func (b *bookOracle) replayBalance(key string, value []byte) error {
	balance, err := strconv.ParseInt(string(value), 10, 64)
	if err != nil {
		return err
	}
	change := balance - b.balances[key]
	b.balances[key] = balance
	if !b.hasRules {
		return nil
	}

	if len(b.expected) == 0 {
		return errors.New("a balance changes without a transfer")
	}
	want := b.expected[0]
	b.expected = b.expected[1:]
	if want != (oracleAdd{key, change}) {
		return fmt.Errorf("the record is followed by a change of %d instead of %+v", change, want)
	}

	isCustomerDebit := change < 0 && !strings.HasPrefix(key, bankWallet) && !strings.HasSuffix(key, "+held")
	if isCustomerDebit && balance < b.minimum {
		return fmt.Errorf("a debit leaves less than the minimum of %d", b.minimum)
	}
	return nil
}

func (b *bookOracle) replayRecord(key string, value []byte) error {
	var r oracleRecord
	if err := json.Unmarshal(value, &r); err != nil {
		return err
	}
	if b.records[key] && b.hasRules {
		return errors.New("a record is replaced")
	}
	b.records[key] = true

	if r.Outcome != "applied" {
		outcome := declined
		if r.Hold.Action == "void" {
			outcome = voidedEarly
		}
		b.counts.add(outcome)
		return nil
	}
	if !b.hasRules {
		if r.Hold.Action != "" {
			return errors.New("a hold changes outside a book")
		}
		return nil
	}

	sums := map[string]int64{}
	for _, add := range r.Adds {
		sums[path.Base(strings.TrimSuffix(add.Key, "+held"))] += add.Amount
	}
	if sums["eur"] != 0 || sums["usd"] != 0 {
		return errors.New("a transfer does not sum to 0 in each unit")
	}
	b.expected = r.Adds
	return b.replayHold(key, &r)
}

func (b *bookOracle) replayHold(key string, r *oracleRecord) error {
	switch r.Hold.Action {
	case "":
		b.counts.add(paid)
		return nil
	case "reserve":
		b.holds[key] = r.Adds[0]
		return nil
	case "capture":
		b.counts.add(captured)
	default:
		b.counts.add(voided)
	}

	key = strings.TrimSuffix(key, "+close")
	debit, isOpen := b.holds[key]
	delete(b.holds, key)
	releasesHold := r.Adds[0] == oracleAdd{debit.Key + "+held", debit.Amount}
	returnsRest := r.Adds[1].Key == debit.Key && r.Adds[1].Amount >= 0
	if !isOpen || !releasesHold || !returnsRest {
		return fmt.Errorf("a closing does not match an open hold (%+v)", debit)
	}
	return nil
}

// checkHeld returns an error unless each held amount is the sum of its open holds.
func (b *bookOracle) checkHeld() error {
	unexplained := maps.Clone(b.balances)
	for _, debit := range b.holds {
		unexplained[debit.Key+"+held"] += debit.Amount
	}

	for key, amount := range unexplained {
		if strings.HasSuffix(key, "+held") && amount != 0 {
			return fmt.Errorf("%s has %d that no open hold can release", key, amount)
		}
	}
	return nil
}

func (b *bookOracle) checkNothingHeld() error {
	if len(b.holds) > 0 {
		return fmt.Errorf("the holds %q are open", b.openHolds())
	}
	return b.checkHeld()
}

func (b *bookOracle) openHolds() []string { return slices.Sorted(maps.Keys(b.holds)) }
