package regional

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// A bookOracle replays the book of TestBooks. It shares no code with the node, the client or the audit. It
// judges the balances themselves, and in a book that the node decides, it decides each transfer again.
type bookOracle struct {
	counts    counts
	hasRules  bool
	isDecided bool  // by the node
	minimum   int64 // of the customers' wallets

	balances map[string]int64
	terms    map[string]map[string]string // the parameters of each balance's content type
	records  map[string]bool
	holds    map[string]oracleAdd // the payer of each open hold, and minus the amount that it has left
	expected []oracleAdd          // the adds that the last record still lacks
}

type oracleAdd struct {
	Key    string
	Amount int64 `json:",string"`
}

type oracleRecord struct {
	Outcome string
	Hold    struct{ Action, Step string }
	Sweep   *struct {
		UpTo int64 `json:"up_to,string"`
	}
	Adds       []recordedAdd
	Reason     oracleReason
	Restored   bool
	HasSubject bool `json:"has_subject"`
}

type recordedAdd struct {
	oracleAdd
	Min      string
	Force    bool
	IfExists bool `json:"if_exists"`
}

type oracleReason struct{ Code, Key, Balance, Bound, Source string }

// replayBook replays a machine's ledger. It fails the test if the oracle or the audit finds a broken rule,
// and reports the verdicts of both.
func (w *world) replayBook(p *process, found counts) *bookOracle {
	entries := w.readJournal(p)
	var byAudit error
	if breaches := journal.CheckRules(entries); len(breaches) > 0 {
		byAudit = fmt.Errorf("the audit of %v names entry %d: %w", p, breaches[0].Seq, breaches[0].Violation)
	}

	b := &bookOracle{counts: found, balances: map[string]int64{}, records: map[string]bool{}, holds: map[string]oracleAdd{},
		terms: map[string]map[string]string{}}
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
				IsDelete: e.Op == tlog.OpDelete, ContentType: e.ContentType, Value: slices.Clone(e.Value),
				IsEncrypted: erasure.IsEnvelope(e.ContentType)})
		}
	}
	w.must(it.Err())
	return entries
}

func (b *bookOracle) replay(e *journal.Entry) error {
	switch key := e.Key; {
	case e.IsEncrypted:
		// It is the data of a transfer, or no part of the book.
	case len(b.expected) > 0 || strings.HasPrefix(key, walletsPrefix):
		return b.replayBalance(e)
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
	b.isDecided = strings.Contains(string(e.Value), `"decided_by":"node"`)
	if !b.hasRules {
		return b.checkNothingHeld()
	}

	b.minimum = 0
	if strings.Contains(string(e.Value), `"min":"10"`) {
		b.minimum = 10
	}
	return b.checkHeld()
}

func (b *bookOracle) replayBalance(e *journal.Entry) error {
	key := e.Key
	balance, err := strconv.ParseInt(string(e.Value), 10, 64)
	if err != nil {
		return err
	}

	change, keepsTerms := balance-b.balances[key], maps.Equal(b.terms[key], termsIn(e.ContentType))
	wasClosed := b.terms[key]["state"] == "closed"
	b.balances[key], b.terms[key] = balance, termsIn(e.ContentType)
	switch {
	case !b.hasRules:
		return nil
	case len(b.expected) == 0 && change == 0 && b.isDecided:
		return b.replayTerms(key, wasClosed)
	case len(b.expected) == 0 && change == 0 && keepsTerms:
		return nil
	case len(b.expected) == 0:
		return errors.New("a balance changes without a transfer")
	case !keepsTerms:
		return errors.New("a transfer changes the terms")
	}

	want := b.expected[0]
	b.expected = b.expected[1:]
	if want != (oracleAdd{key, change}) {
		return fmt.Errorf("the record is followed by a change of %d instead of %+v", change, want)
	}

	isCustomerDebit := change < 0 && !strings.HasPrefix(key, bankWallet) && !strings.Contains(key, "+")
	if isCustomerDebit && !b.isDecided && balance < b.minimum {
		return fmt.Errorf("a debit leaves less than the minimum of %d", b.minimum)
	}
	return nil
}

func termsIn(contentType string) map[string]string {
	found := map[string]string{}
	for parameter := range strings.SplitSeq(contentType, ";") {
		name, value, _ := strings.Cut(parameter, "=")
		if name == "min" || name == "max" || name == "state" {
			found[name] = value
		}
	}
	return found
}

func (b *bookOracle) replayTerms(key string, wasClosed bool) error {
	b.counts.add(changedTerms)
	// An account that was closed already can have received money while its book was dropped.
	if wasClosed || b.terms[key]["state"] != "closed" {
		return nil
	}

	b.counts.add(closedAccount)
	if b.balances[key] != 0 || b.balances[key+"+held"] != 0 {
		return errors.New("an account with money is closed")
	}
	return nil
}

// decide returns the reason for which r must be declined at its seq, or none.
func (b *bookOracle) decide(r *oracleRecord) oracleReason {
	for _, add := range r.Adds {
		if _, exists := b.balances[add.Key]; add.IfExists && !exists {
			return oracleReason{Code: "key_not_found", Key: add.Key}
		}
	}

	balances := maps.Clone(b.balances)
	for i, add := range r.Adds {
		before := balances[add.Key]
		balances[add.Key] += add.Amount

		movesHeldMoney := strings.HasSuffix(add.Key, "+held") || (i == 1 && r.Hold.Action != "" && add.Amount >= 0)
		if movesHeldMoney {
			continue
		}
		if reason := b.decideAdd(add, balances[add.Key]); reason.Code != "" {
			reason.Key, reason.Balance = add.Key, fmt.Sprint(before)
			return reason
		}
	}
	return oracleReason{}
}

func (b *bookOracle) decideAdd(add recordedAdd, after int64) oracleReason {
	own := b.terms[add.Key]
	minimum, source := own["min"], "terms"
	if minimum == "" && !strings.HasPrefix(add.Key, bankWallet) {
		minimum, source = fmt.Sprint(b.minimum), "rules"
	}

	// compare returns 0 without a bound.
	compare := func(bound string) int {
		number, err := strconv.ParseInt(bound, 10, 64)
		if err != nil {
			return 0
		}
		return cmp.Compare(after, number)
	}

	isOrdinaryDebit := add.Amount < 0 && !add.Force
	switch {
	case own["state"] == "closed" && add.Amount != 0:
		return oracleReason{Code: "account_closed"}
	case own["state"] == "frozen" && isOrdinaryDebit:
		return oracleReason{Code: "account_frozen"}
	case compare(add.Min) < 0:
		return oracleReason{Code: "bound_violated", Bound: add.Min, Source: "request"}
	case isOrdinaryDebit && compare(minimum) < 0:
		return oracleReason{Code: "bound_violated", Bound: minimum, Source: source}
	case add.Amount > 0 && compare(own["max"]) > 0:
		return oracleReason{Code: "bound_violated", Bound: own["max"], Source: "terms"}
	}
	return oracleReason{}
}

// checkDecision returns an error unless r has the outcome that its place in the ledger gives it.
func (b *bookOracle) checkDecision(r *oracleRecord) error {
	switch {
	case !b.isDecided || r.Reason.Code == "voided":
		return nil
	case r.Restored:
		b.counts.add(restoredDecline)
		return nil
	}

	if want := b.decide(r); r.Reason != want {
		return fmt.Errorf("the record's reason should be %+v", want)
	}

	for e, holds := range map[event]bool{
		declinedFrozen: r.Reason.Code == "account_frozen", declinedByTerms: r.Reason.Source == "terms", declinedByRules: r.Reason.Source == "rules",
		forcedDebit: r.Outcome == "applied" && r.Adds[0].Force, paidPrivately: r.HasSubject,
	} {
		if holds {
			b.counts.add(e)
		}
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
	if err := b.checkDecision(&r); err != nil {
		return err
	}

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
		b.expected = append(b.expected, add.oracleAdd)
	}
	if sums["eur"] != 0 || sums["usd"] != 0 {
		return errors.New("a transfer does not sum to 0 in each unit")
	}
	return b.replayHold(key, &r)
}

func (b *bookOracle) replayHold(key string, r *oracleRecord) error {
	switch r.Hold.Action {
	case "":
		return b.replayPayment(r)
	case "reserve":
		b.holds[key] = r.Adds[0].oracleAdd
		return nil
	}

	key = strings.TrimSuffix(strings.TrimSuffix(key, "+close"), "+step/"+r.Hold.Step)
	debit, isOpen := b.holds[key]
	held, payer := r.Adds[0], r.Adds[1]
	if r.Hold.Action == "increase" {
		held, payer = payer, held
	}
	if !isOpen || payer.Key != debit.Key || held.Key != debit.Key+"+held" {
		return fmt.Errorf("a step does not belong to an open hold (%+v)", debit)
	}

	left := held.Amount - debit.Amount
	if r.Hold.Step == "" {
		return b.replayClosing(key, r, left)
	}

	b.counts.add(map[string]event{"increase": increased, "capture": capturedInPart}[r.Hold.Action])
	b.holds[key] = oracleAdd{debit.Key, -left}
	b.expected = append(b.expected, oracleAdd{key + "+steps", held.Amount})
	if left < 0 {
		return fmt.Errorf("a partial capture takes %d more than its hold has", -left)
	}
	return nil
}

func (b *bookOracle) replayPayment(r *oracleRecord) error {
	b.counts.add(paid)
	if r.Sweep == nil {
		return nil
	}

	b.counts.add(sweptAccount)
	amount := r.Adds[1].Amount
	if amount < 0 || amount > r.Sweep.UpTo || amount > max(b.balances[r.Adds[0].Key], 0) {
		return errors.New("a sweep exceeds its cap or its account's balance")
	}
	return nil
}

// replayClosing replays a final capture or a void, after which its hold has an amount left.
func (b *bookOracle) replayClosing(key string, r *oracleRecord, left int64) error {
	delete(b.holds, key)
	b.counts.add(map[string]event{"capture": captured, "void": voided}[r.Hold.Action])
	if r.Adds[1].Amount < 0 {
		b.counts.add(exceeded)
	}

	if left != 0 {
		return fmt.Errorf("a closing leaves %d of its hold", left)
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
	if len(b.openHolds()) > 0 {
		return fmt.Errorf("the holds %q are open", b.openHolds())
	}
	return b.checkHeld()
}

// openHolds returns the holds that have money left.
func (b *bookOracle) openHolds() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.holds)), func(key string) bool { return b.holds[key].Amount == 0 })
}
