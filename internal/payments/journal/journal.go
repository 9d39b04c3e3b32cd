package journal

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// An Account has the sums of one key.
type Account struct {
	Key              string
	Unit             string // "" without rules
	Opening, Closing big.Int
	Debits, Credits  big.Int // the sums of the counted transfers' negative and positive adds
	Other            big.Int // the sum of all other changes
	// PostedDebits and PostedCredits sum the counted transfers' negative and positive posted amounts. The
	// posted amount of a transfer is the sum of its adds to the account, and to the key that sums its holds.
	PostedDebits, PostedCredits big.Int

	state   accountState // after the key's newest version so far
	posting big.Int      // the posted amount of the transfer that is being counted
}

// A Scope selects the keys of a Journal.
type Scope interface {
	IsAccountKey(key string) bool
	IsRecordKey(key string) bool
	// UnitOf returns the unit of an account, or "" if it has none.
	UnitOf(key string) string
}

// An Observer receives what a Journal cannot attribute to a transfer.
type Observer interface {
	// OtherChange receives a change of a balance that belongs to no counted transfer.
	OtherChange(e *Entry, amount *big.Int)
	// BadRecord receives the record of an applied transfer that does not count.
	BadRecord(record *Entry, problem Problem)
	// OutsideAccount receives a key outside the scope to which a counted transfer adds.
	OutsideAccount(record *Entry, key string)
}

// A Problem is the reason why a transfer does not count.
type Problem struct {
	Rule accounts.Rule // the rule that it would break in a book
	Text string
}

// A Journal attributes the changes of balances to transfers.
type Journal struct {
	Accounts  map[string]*Account
	Transfers uint64 // those that count

	scope    Scope
	observer Observer
	open     *openTransfer // nil between transfers
}

// New returns a Journal without accounts.
func New(scope Scope, observer Observer) *Journal {
	return &Journal{Accounts: make(map[string]*Account), scope: scope, observer: observer}
}

// An openTransfer is an applied record whose following entries are still being read.
type openTransfer struct {
	record   *Entry
	adds     []transfer.Add
	firstSeq uint64 // of the entry of the first add
	invalid  error  // why the value is no record, although it says that it was applied
	changes  []change
}

// endSeq returns the seq that follows the transfer's last add.
func (t *openTransfer) endSeq() uint64 { return t.firstSeq + uint64(len(t.adds)) }

type change struct {
	entry           *Entry
	account         *Account
	amount, balance *big.Int
	wasLive         bool // the key had a live version
}

// SetOpening records a version that precedes the account's first posted entry.
func (j *Journal) SetOpening(e *Entry) {
	if c, isAccount := j.updateBalance(e); isAccount {
		c.account.Opening.Set(c.balance)
	}
}

// updateBalance sets the closing balance of e's account, and returns the change.
func (j *Journal) updateBalance(e *Entry) (_ change, isAccount bool) {
	if !j.scope.IsAccountKey(e.Key) {
		return change{}, false
	}

	state := e.state()
	account := j.Accounts[e.Key]
	if account == nil && !state.isInteger {
		return change{}, false
	}
	if account == nil {
		account = &Account{Key: strings.Clone(e.Key), Unit: j.scope.UnitOf(e.Key)}
		j.Accounts[account.Key] = account
	}

	balance := state.balance.Big()
	amount := new(big.Int).Sub(balance, &account.Closing)
	c := change{entry: e, account: account, amount: amount, balance: balance, wasLive: account.state.isLive}
	account.Closing.Set(balance)
	account.state = state
	return c, true
}

// Post handles the next entry. CloseTransfer must follow the last one.
func (j *Journal) Post(e *Entry) {
	next := j.parseRecord(e)
	if j.open != nil && (next != nil || e.Seq >= j.open.endSeq()) {
		j.CloseTransfer()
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
func (j *Journal) parseRecord(e *Entry) *openTransfer {
	if !e.HasRecordType() || !j.scope.IsRecordKey(e.Key) {
		return nil
	}
	record, err := e.parseRecord()
	if record.Outcome != transfer.Applied {
		return nil
	}
	if !slices.ContainsFunc(record.Adds, func(add transfer.Add) bool { return j.scope.IsAccountKey(add.Key) }) {
		return nil // It belongs to other books, such as those of another currency.
	}
	return &openTransfer{record: e, adds: record.Adds, firstSeq: record.FirstAddSeq(e.Seq), invalid: err}
}

// CloseTransfer counts the open transfer, or reports it and its changes.
func (j *Journal) CloseTransfer() {
	t := j.open
	if t == nil {
		return
	}
	j.open = nil

	if problem := t.findProblem(j.scope); problem != nil {
		j.observer.BadRecord(t.record, *problem)
		for _, c := range t.changes {
			j.postOther(c)
		}
		return
	}

	j.Transfers++
	j.addTurnover(t.changes)
	for _, add := range t.adds {
		if !j.scope.IsAccountKey(add.Key) {
			j.observer.OutsideAccount(t.record, add.Key)
		}
	}
}

// addTurnover adds the changes of a counted transfer to the debits and credits of their accounts.
func (j *Journal) addTurnover(changes []change) {
	for _, c := range changes {
		addBySign(&c.account.Debits, &c.account.Credits, c.amount)
		owner := j.ownerOf(c.account)
		owner.posting.Add(&owner.posting, c.amount)
	}
	for _, c := range changes {
		owner := j.ownerOf(c.account)
		addBySign(&owner.PostedDebits, &owner.PostedCredits, &owner.posting)
		owner.posting.SetInt64(0)
	}
}

// ownerOf returns the account whose holds a sums, or else a itself.
func (j *Journal) ownerOf(a *Account) *Account {
	if key, sumsHolds := strings.CutSuffix(a.Key, transfer.HeldSuffix); sumsHolds {
		return cmp.Or(j.Accounts[key], a)
	}
	return a
}

func addBySign(debits, credits, amount *big.Int) {
	if amount.Sign() < 0 {
		debits.Add(debits, amount)
	} else {
		credits.Add(credits, amount)
	}
}

func newProblem(rule accounts.Rule, format string, args ...any) *Problem {
	return &Problem{Rule: rule, Text: fmt.Sprintf(format, args...)}
}

// findProblem returns the reason why the transfer does not count, or nil.
func (t *openTransfer) findProblem(scope Scope) *Problem {
	if t.invalid != nil {
		return newProblem(accounts.RuleRecordFormat, "%v", t.invalid)
	}

	sums := make(map[string]*big.Int, 1) // by unit
	changes := t.changes
	for i, add := range t.adds {
		unit, amount := scope.UnitOf(add.Key), add.Change()
		if sums[unit] == nil {
			sums[unit] = new(big.Int)
		}
		sums[unit].Add(sums[unit], amount)
		if !scope.IsAccountKey(add.Key) {
			continue
		}

		seq := t.firstSeq + uint64(i)
		isAtPlace := len(changes) > 0 && changes[0].entry.Seq == seq && changes[0].entry.Key == add.Key
		if !isAtPlace || changes[0].amount.Cmp(amount) != 0 {
			return newProblem(accounts.RuleRecordAdds, "it adds %s to %s, but entry %d does not", add.Amount, humanize.Key(add.Key), seq)
		}
		if problem := changes[0].checkConditions(add); problem != nil {
			return problem
		}
		changes = changes[1:]
	}
	if len(changes) > 0 {
		return newProblem(accounts.RuleRecordAdds, "entry %d changes another account than its add", changes[0].entry.Seq)
	}
	return checkSums(sums)
}

// checkConditions returns a problem if the ledger should have declined the add that has made c.
func (c *change) checkConditions(add transfer.Add) *Problem {
	if err := add.CheckBounds(c.balance); err != nil {
		rule := accounts.RuleMinimum
		add.Max = ""
		if add.CheckBounds(c.balance) == nil {
			rule = accounts.RuleMaximum
		}
		return newProblem(rule, "it has broken a bound of %s: %v", humanize.Key(add.Key), err)
	}
	if add.IfExists && !c.wasLive {
		return newProblem(accounts.RuleRecordAdds, "it requires that %s exists, but has created it", humanize.Key(add.Key))
	}
	return nil
}

func checkSums(sums map[string]*big.Int) *Problem {
	maps.DeleteFunc(sums, func(_ string, sum *big.Int) bool { return sum.Sign() == 0 })
	if len(sums) == 0 {
		return nil
	}

	unit := slices.Min(slices.Collect(maps.Keys(sums)))
	if unit == "" {
		return newProblem(accounts.RuleBalanced, "its adds sum to %v", sums[unit])
	}
	return newProblem(accounts.RuleBalanced, "its adds in %s sum to %v", unit, sums[unit])
}

// postOther records a change without a transfer. Opening or deleting a balance of 0 changes nothing.
func (j *Journal) postOther(c change) {
	if c.amount.Sign() == 0 {
		return
	}
	c.account.Other.Add(&c.account.Other, c.amount)
	j.observer.OtherChange(c.entry, c.amount)
}
