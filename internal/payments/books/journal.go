package books

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// An Account is one line of a trial balance.
type Account struct {
	Key              string
	Opening, Closing big.Int
	Debits, Credits  big.Int // the sums of the counted transfers' negative and positive adds
	Other            big.Int // the sum of all other changes

	isLive bool // the key's newest version so far is a put
}

// A Kind classifies a Finding.
type Kind string

const (
	// OtherChange is a change of a balance that belongs to no counted transfer.
	OtherChange Kind = "change"
	// BadRecord is the record of an applied transfer that does not count.
	BadRecord Kind = "record"
	// Replaced is an entry that has deleted or overwritten a record, which lets its id pay twice.
	Replaced Kind = "replaced"
	// Repeated is a new record of an id whose earlier record the period has replaced.
	Repeated Kind = "repeated"
	// Unreadable is a key, a prefix or a failed read that makes the result incomplete.
	Unreadable Kind = "unreadable"
	// Warning is something that the operator should know, although the books can be proven.
	Warning Kind = "warning"
)

// A Finding is a Warning, or something that keeps the books from being proven.
type Finding struct {
	Kind    Kind
	Key     string // empty if the finding is about the whole result
	Problem string
	Source  *Source  // nil unless the finding is about an entry
	Amount  *big.Int // of an OtherChange

	IsAccepted bool // Options.Accepted has its entry
}

// IsFault reports whether the finding is about an entry that should not have been written. Only such a
// finding can be accepted, because the others show that the check itself is limited.
func (f Finding) IsFault() bool { return f.Kind != Unreadable && f.Kind != Warning }

// A Source identifies the entry of a Finding.
type Source struct {
	Seq    uint64
	Time   time.Time
	Writer string
}

func sourceOf(e *client.Entry) *Source { return &Source{e.Seq, e.Time, e.Principal} }

// A prefixSet selects the keys that start with any of its prefixes.
type prefixSet []string

func (s prefixSet) covers(key string) bool {
	return slices.ContainsFunc(s, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// A journal attributes the changes of balances to transfers.
type journal struct {
	accountPrefixes, recordPrefixes prefixSet
	report                          func(Finding)

	accounts   map[string]*Account
	unreadable map[string]bool // the keys that have been reported
	transfers  uint64          // those that count
	open       *openTransfer   // nil between transfers
}

// An openTransfer is an applied record whose following entries are still being read.
type openTransfer struct {
	record   *client.Entry
	adds     []transfer.Add
	firstSeq uint64 // of the entry of the first add
	invalid  error  // why the value is no record, although it says that it was applied
	changes  []change
}

type change struct {
	entry           *client.Entry
	amount, balance *big.Int
	wasLive         bool // the key had a live version
}

// balanceOf returns the balance that an entry leaves, and whether its value is an integer. Anything else
// counts as 0, so that money which is overwritten with a document shows as a change.
func balanceOf(e *client.Entry) (_ *big.Int, isInteger bool) {
	n, err := integer.ParseValue(e.Value)
	if err != nil {
		return new(big.Int), false
	}
	return n.Big(), true
}

// setOpening records a live version from before the period.
func (j *journal) setOpening(e *client.Entry) {
	if c, isAccount := j.updateBalance(e); isAccount {
		j.accounts[e.Key].Opening.Set(c.amount)
	}
}

// updateBalance sets the closing balance of e's account, and returns the change.
func (j *journal) updateBalance(e *client.Entry) (_ change, isAccount bool) {
	if !j.accountPrefixes.covers(e.Key) {
		return change{}, false
	}
	isTransferData := j.recordPrefixes.covers(e.Key) && strings.HasSuffix(e.Key, transfer.DataSuffix)
	if e.Op == client.OpPut && !e.HasValue && !isTransferData {
		j.reportUnreadable(e.Key, sourceOf(e), "its value cannot be read")
	}
	balance, isInteger := balanceOf(e)
	account := j.accounts[e.Key]
	if account == nil && !isInteger {
		return change{}, false
	}
	if account == nil {
		account = &Account{Key: strings.Clone(e.Key)}
		j.accounts[account.Key] = account
	}
	c := change{entry: e, amount: new(big.Int).Sub(balance, &account.Closing), balance: balance, wasLive: account.isLive}
	account.Closing.Set(balance)
	account.isLive = e.Op == client.OpPut
	return c, true
}

func (j *journal) reportUnreadable(key string, source *Source, problem string) {
	if !j.unreadable[key] {
		j.unreadable[strings.Clone(key)] = true
		j.report(Finding{Kind: Unreadable, Key: key, Source: source, Problem: problem})
	}
}

// post handles the period's next entry. closeTransfer must follow the last one.
func (j *journal) post(e *client.Entry) {
	next := j.parseRecord(e)
	if j.open != nil && (next != nil || e.Seq >= j.open.firstSeq+uint64(len(j.open.adds))) {
		j.closeTransfer()
	}
	switch c, isAccount := j.updateBalance(e); {
	case !isAccount:
	case j.open != nil && e.Seq >= j.open.firstSeq:
		j.open.changes = append(j.open.changes, c)
	default:
		j.postOther(c)
	}
	if next != nil {
		j.open = next
	}
}

// parseRecord returns nil unless e is the record of an applied transfer with one of the accounts.
func (j *journal) parseRecord(e *client.Entry) *openTransfer {
	if !transfer.HasRecordType(e.ContentType, e.SubjectID) || !j.recordPrefixes.covers(e.Key) {
		return nil
	}
	record, err := transfer.Parse(e.Value)
	if record.Outcome != transfer.Applied {
		return nil
	}
	if !slices.ContainsFunc(record.Adds, func(add transfer.Add) bool { return j.accountPrefixes.covers(add.Key) }) {
		return nil // It belongs to other books, such as those of another currency.
	}
	return &openTransfer{record: e, adds: record.Adds, firstSeq: record.FirstAddSeq(e.Seq), invalid: err}
}

// closeTransfer counts the open transfer, or reports it and its changes.
func (j *journal) closeTransfer() {
	t := j.open
	if t == nil {
		return
	}
	j.open = nil
	if problem := t.findProblem(j.accountPrefixes); problem != "" {
		j.report(Finding{Kind: BadRecord, Key: t.record.Key, Source: sourceOf(t.record), Problem: problem})
		for _, c := range t.changes {
			j.postOther(c)
		}
		return
	}
	j.transfers++
	for _, c := range t.changes {
		sum := &j.accounts[c.entry.Key].Credits
		if c.amount.Sign() < 0 {
			sum = &j.accounts[c.entry.Key].Debits
		}
		sum.Add(sum, c.amount)
	}
	for _, add := range t.adds {
		if !j.accountPrefixes.covers(add.Key) {
			j.reportUnreadable(add.Key, sourceOf(t.record), "it is not among the accounts that were read, but "+humanize.Key(t.record.Key)+" adds to it")
		}
	}
}

// findProblem returns the reason why the transfer does not count, or "".
func (t *openTransfer) findProblem(accounts prefixSet) string {
	if t.invalid != nil {
		return t.invalid.Error()
	}
	sum := new(big.Int)
	changes := t.changes
	for i, add := range t.adds {
		amount := add.Change()
		sum.Add(sum, amount)
		if !accounts.covers(add.Key) {
			continue
		}
		seq := t.firstSeq + uint64(i)
		isAtPlace := len(changes) > 0 && changes[0].entry.Seq == seq && changes[0].entry.Key == add.Key
		if !isAtPlace || changes[0].amount.Cmp(amount) != 0 {
			return fmt.Sprintf("it adds %s to %s, but entry %d does not", add.Amount, humanize.Key(add.Key), seq)
		}
		if err := add.CheckBounds(changes[0].balance); err != nil {
			return fmt.Sprintf("it has broken a bound of %s: %v", humanize.Key(add.Key), err)
		}
		if add.IfExists && !changes[0].wasLive {
			return fmt.Sprintf("it requires that %s exists, but has created it", humanize.Key(add.Key))
		}
		changes = changes[1:]
	}
	if len(changes) > 0 {
		return fmt.Sprintf("entry %d changes another account than its add", changes[0].entry.Seq)
	}
	if sum.Sign() != 0 {
		return fmt.Sprintf("its adds sum to %v", sum)
	}
	return ""
}

// postOther records a change without a transfer. Opening or deleting a balance of 0 changes nothing.
func (j *journal) postOther(c change) {
	if c.amount.Sign() == 0 {
		return
	}
	account := j.accounts[c.entry.Key]
	account.Other.Add(&account.Other, c.amount)
	j.report(Finding{Kind: OtherChange, Key: c.entry.Key, Source: sourceOf(c.entry), Amount: c.amount,
		Problem: fmt.Sprintf("it changes by %+d without a transfer", c.amount)})
}
