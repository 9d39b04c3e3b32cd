package books

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/integer"
)

// An Account is one line of a trial balance.
type Account struct {
	Key              string
	Opening, Closing big.Int
	Debits, Credits  big.Int // the sums of the counted transfers' negative and positive adds
	Other            big.Int // the sum of all other changes
}

// A Kind classifies a Finding.
type Kind string

const (
	// OtherChange is a change of a balance that belongs to no counted transfer.
	OtherChange Kind = "change"
	// BadRecord is the record of an applied transfer that does not count.
	BadRecord Kind = "record"
	// Unreadable is a key or a prefix that makes the result incomplete.
	Unreadable Kind = "unreadable"
)

// A Finding is something that keeps the books from being proven.
type Finding struct {
	Kind    Kind
	Key     string
	Problem string
	Entry   *client.Entry // nil for a prefix
	Amount  *big.Int      // of an OtherChange
}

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
	adds     []recordedAdd
	firstSeq uint64 // of the entry of the first add
	changes  []change
}

type recordedAdd struct {
	Key    string `json:"key"`
	Amount string `json:"amount"`
}

type change struct {
	entry  *client.Entry
	amount *big.Int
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
	isTransferData := j.recordPrefixes.covers(e.Key) && strings.HasSuffix(e.Key, "/data")
	if e.Op == client.OpPut && !e.HasValue && !isTransferData {
		j.reportUnreadable(e.Key, e, "its value cannot be read")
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
	amount := new(big.Int).Sub(balance, &account.Closing)
	account.Closing.Set(balance)
	return change{e, amount}, true
}

func (j *journal) reportUnreadable(key string, e *client.Entry, problem string) {
	if !j.unreadable[key] {
		j.unreadable[strings.Clone(key)] = true
		j.report(Finding{Kind: Unreadable, Key: key, Entry: e, Problem: problem})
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
	if e.ContentType != integer.TransferContentType || e.SubjectID != "" || !j.recordPrefixes.covers(e.Key) {
		return nil
	}
	var record struct {
		Outcome    client.TransferOutcome `json:"outcome"`
		Adds       []recordedAdd          `json:"adds"`
		HasSubject bool                   `json:"has_subject"`
	}
	if json.Unmarshal(e.Value, &record) != nil || record.Outcome != client.TransferApplied {
		return nil
	}
	if !slices.ContainsFunc(record.Adds, func(add recordedAdd) bool { return j.accountPrefixes.covers(add.Key) }) {
		return nil // It belongs to other books, such as those of another currency.
	}
	t := &openTransfer{record: e, adds: record.Adds, firstSeq: e.Seq + 1}
	if record.HasSubject {
		t.firstSeq++ // The data has an entry of its own.
	}
	return t
}

// closeTransfer counts the open transfer, or reports it and its changes.
func (j *journal) closeTransfer() {
	t := j.open
	if t == nil {
		return
	}
	j.open = nil
	if problem := t.findProblem(j.accountPrefixes); problem != "" {
		j.report(Finding{Kind: BadRecord, Key: t.record.Key, Entry: t.record, Problem: problem})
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
			j.reportUnreadable(add.Key, t.record, "it is not among the accounts that were read, but "+humanize.Key(t.record.Key)+" adds to it")
		}
	}
}

// findProblem returns the reason why the transfer does not count, or "".
func (t *openTransfer) findProblem(accounts prefixSet) string {
	sum := new(big.Int)
	changes := t.changes
	for i, add := range t.adds {
		amount, err := integer.Parse([]byte(add.Amount))
		if err != nil {
			return fmt.Sprintf("its amount %.50q is not an integer", add.Amount)
		}
		sum.Add(sum, amount.Big())
		if !accounts.covers(add.Key) {
			continue
		}
		seq := t.firstSeq + uint64(i)
		isAtPlace := len(changes) > 0 && changes[0].entry.Seq == seq && changes[0].entry.Key == add.Key
		if !isAtPlace || changes[0].amount.Cmp(amount.Big()) != 0 {
			return fmt.Sprintf("it adds %s to %s, but entry %d does not", add.Amount, humanize.Key(add.Key), seq)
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
	j.report(Finding{Kind: OtherChange, Key: c.entry.Key, Entry: c.entry, Amount: c.amount,
		Problem: fmt.Sprintf("it changes by %+d without a transfer", c.amount)})
}
