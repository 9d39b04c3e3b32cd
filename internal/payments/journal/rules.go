package journal

import (
	"errors"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A Breach is an entry that has broken an account rule. A transfer has at most one, at its record.
type Breach struct {
	Seq       uint64
	Key       string // of the entry; the violation's may be that of an account
	Violation *accounts.Violation
}

// A History has the entries that precede those of a RuleCheck, and those that it has checked.
type History interface {
	// Previous returns the newest version of key before seq, or nil if there is none.
	Previous(key string, seq uint64) (*Entry, error)
	// VisitKeys passes each key with a prefix that has a version before seq to visit, in key order.
	VisitKeys(prefix string, seq uint64, visit func(key string) error) error
}

// A RuleCheck checks each entry under the account rules of its seq. Its memory grows with the accounts and
// the open holds. Only errors of its History are returned.
//
// Entries cannot show whether the rule book_required was kept, because an import may copy the record of a
// hold. The balances at a declaration are taken as they are.
type RuleCheck struct {
	history History
	report  func(Breach)

	books    *accounts.Table
	rules    map[string]uint64 // the seq of each book's rules, by its records prefix
	notes    Notes
	journal  *Journal
	holds    map[string]*accounts.Hold // the open holds of the replayed records
	tally    *expectedTally            // nil unless the last record is a step whose tally has not come yet
	awaiting *Entry                    // the record whose data must come next, or nil
	breached *Entry                    // the last entry that was reported
}

// Notes are what a later check needs to know about the checked entries, besides the books. An audit stores
// them as JSON.
type Notes struct {
	Keys KeyTable `json:"keys,omitzero"`
	Gaps Gaps     `json:"gaps,omitempty"`
}

// NewRuleCheck returns a check that starts between two writes. rules has the entries that store the books
// at that point, as RuleCheck.Books has listed them, and notes is the result of RuleCheck.Notes.
func NewRuleCheck(history History, rules []*Entry, notes Notes, report func(Breach)) (*RuleCheck, error) {
	c := &RuleCheck{history: history, report: report, rules: make(map[string]uint64)}
	c.forgetState()
	for _, e := range rules {
		if err := c.changeBooks(e); err != nil {
			return nil, err
		}
	}

	// The notes already have the gaps of those books.
	c.notes = Notes{Keys: notes.Keys, Gaps: slices.Clone(notes.Gaps)}
	return c, nil
}

// Notes returns the notes on the entries so far. It must follow Finish.
func (c *RuleCheck) Notes() Notes { return c.notes }

// forgetState discards what the check knows about accounts, which may change freely outside a book.
func (c *RuleCheck) forgetState() {
	c.journal = New(ruleScope{c}, ruleScope{c})
	c.holds = make(map[string]*accounts.Hold)
}

// Books returns the seqs of the entries that store the current books, in ascending order.
func (c *RuleCheck) Books() []uint64 { return slices.Sorted(maps.Values(c.rules)) }

// Add checks the next put or delete.
func (c *RuleCheck) Add(e *Entry) error {
	c.notes.Keys.observe(e)
	if c.awaiting != nil {
		isData, err := c.checkData(e)
		if isData || err != nil {
			return err
		}
	}

	if c.tally != nil && e.Seq >= c.tally.seq {
		if isTally := c.checkTally(e); isTally {
			return nil
		}
	}

	// Closing a transfer first reports the breaches in the order of their seqs.
	book := c.books.Find(e.Key)
	isAccount := book != nil && !book.IsRecordKey(e.Key) && !e.ChangesRules()
	open := c.journal.open
	isAtPlaceOfAdd := open != nil && open.firstSeq <= e.Seq && e.Seq < open.endSeq()
	canBeAdd := isAccount || (book == nil && !e.ChangesRules())
	if !isAtPlaceOfAdd || !canBeAdd {
		c.journal.CloseTransfer()
	}

	switch {
	case e.ChangesRules():
		return c.changeBooks(e)
	case book == nil:
		return nil
	case !isAccount:
		return c.checkRecord(book, e)
	}

	if err := c.recallBalance(e); err != nil {
		return err
	}
	if isAtPlaceOfAdd {
		c.breach(open.record, c.checkAdd(book, open, e))
	} else if err := c.checkLoneChange(book, e); err != nil {
		return err
	}
	c.journal.Post(e)
	return nil
}

// checkAdd checks an entry of an account that is at the place of one of t's adds. The journal compares the
// amounts when it closes t.
func (c *RuleCheck) checkAdd(book *accounts.Book, t *openTransfer, e *Entry) *accounts.Violation {
	if !integer.IsBalance(e.ContentType) || e.IsEncrypted {
		return accounts.Violate(accounts.RuleRecordAdds, t.record.Key, "entry %d is not an add", e.Seq)
	}

	record, i := t.record.Record(), int(e.Seq-t.firstSeq)
	if !book.IsDecidedByNode() || record == nil || record.Adds[i].Key != e.Key {
		return nil
	}
	return checkDecidedAdd(book, record, i, c.knownState(e.Key), e)
}

// Finish ends the check after the ledger's first size entries. It returns the seq at which a later check
// must start. That is less than size if the data or the adds of the last record belong after those entries.
func (c *RuleCheck) Finish(size uint64) (next uint64) {
	open := c.journal.open
	switch {
	case c.awaiting != nil && c.awaiting.Seq+1 == size:
		return c.awaiting.Seq
	case c.awaiting != nil:
		c.reportMissingData(c.awaiting)
	case open != nil && open.endSeq() > size:
		return open.record.Seq
	case c.tally != nil && c.tally.seq >= size:
		return c.tally.record.Seq
	case c.tally != nil:
		c.reportMissingTally()
	}
	c.journal.CloseTransfer()
	return size
}

// breach reports a violation, unless it is nil or e has one already.
func (c *RuleCheck) breach(e *Entry, v *accounts.Violation) {
	if v != nil && c.breached != e {
		c.breached = e
		c.report(Breach{Seq: e.Seq, Key: e.Key, Violation: v})
	}
}

// changeBooks applies an entry of rules. Invalid rules have no effect.
func (c *RuleCheck) changeBooks(e *Entry) error {
	value := append([]byte{}, e.Value...) // An empty value is not a delete.
	if e.IsDelete {
		value = nil
		if err := c.checkDrop(e); err != nil {
			return err
		}
	}

	next, err := c.books.After(e.Key, value)
	if violation, isBroken := errors.AsType[*accounts.Violation](err); isBroken {
		c.breach(e, violation)
		return nil
	}
	if err != nil {
		c.breach(e, accounts.Violate(accounts.RuleDocument, e.Key, "%v", err))
		return nil
	}

	if err := c.noteGaps(e, c.books.Book(recordsOf(e)), next.Book(recordsOf(e))); err != nil {
		return err
	}

	c.books = next
	if e.IsDelete {
		delete(c.rules, recordsOf(e))
	} else {
		c.rules[recordsOf(e)] = e.Seq
	}
	c.forgetState()
	return nil
}

// recordsOf returns the records prefix of the book that an entry of rules concerns.
func recordsOf(rules *Entry) string { return strings.TrimSuffix(rules.Key, accounts.RulesSuffix) }

// checkDrop reports a drop that strands an open hold.
func (c *RuleCheck) checkDrop(drop *Entry) error {
	book := c.books.Book(recordsOf(drop))
	if book == nil || drop.Key != book.RulesKey() {
		// Otherwise the principal of the rules could delete any account.
		c.breach(drop, accounts.Violate(accounts.RuleDocument, drop.Key, "no book has its rules under this key"))
		return nil
	}

	checkKey := func(key string) error {
		if !strings.HasSuffix(key, transfer.HeldSuffix) {
			return nil
		}
		held, err := c.history.Previous(key, drop.Seq)
		if err != nil {
			return err
		}
		violation, _ := errors.AsType[*accounts.Violation](accounts.CheckNothingHeld(new(held.toOp())))
		c.breach(drop, violation)
		return nil
	}
	for _, prefix := range book.Prefixes() {
		if err := c.history.VisitKeys(prefix, drop.Seq, checkKey); err != nil {
			return err
		}
	}
	return nil
}

// recallBalance gives the journal the version that e replaces, if e is the first entry of its account.
func (c *RuleCheck) recallBalance(e *Entry) error {
	if c.journal.Accounts[e.Key] != nil {
		return nil
	}
	previous, err := c.history.Previous(e.Key, e.Seq)
	if previous != nil {
		c.journal.SetOpening(previous)
	}
	return err
}

// knownState returns the state of an account for which recallBalance was called.
func (c *RuleCheck) knownState(key string) accountState {
	if account := c.journal.Accounts[key]; account != nil {
		return account.state
	}
	return accountState{}
}

// readState returns the state of any account before the entry seq, which is being checked.
func (c *RuleCheck) readState(key string, seq uint64) (accountState, error) {
	if account := c.journal.Accounts[key]; account != nil {
		return account.state, nil
	}

	previous, err := c.history.Previous(key, seq)
	if previous == nil {
		return accountState{}, err
	}
	c.journal.SetOpening(previous)
	return previous.state(), nil
}

// checkLoneChange checks an entry of an account that belongs to no record.
func (c *RuleCheck) checkLoneChange(book *accounts.Book, e *Entry) error {
	before := new(big.Int)
	if account := c.journal.Accounts[e.Key]; account != nil {
		before = &account.Closing
	}

	op := e.toOp()
	if balance, isInteger := e.Balance(); isInteger && integer.IsBalance(e.ContentType) {
		op.Add = &transfer.Add{Key: e.Key, Amount: balance.Sub(balance, before).String()}
	}
	for _, demand := range c.checkAlone(e, op) {
		if demand.Kind == accounts.ZeroBalance && before.Sign() != 0 {
			c.breach(e, demand.Violation(e.Key))
		}
	}

	if !book.IsDecidedByNode() {
		return nil
	}
	if e.IsDelete {
		return c.checkDelete(e)
	}
	return c.checkTermsChange(book, e)
}

// checkAlone checks an entry that is no valid record as a write of its own, and returns its demands.
func (c *RuleCheck) checkAlone(e *Entry, op accounts.Op) []accounts.Demand {
	demands, err := c.books.CheckWrite(accounts.Write{Ops: []accounts.Op{op}})
	violation, _ := errors.AsType[*accounts.Violation](err) // Only a record can cause another error.
	c.breach(e, violation)
	return demands
}

// checkRecord checks an entry under the records prefix of a book.
func (c *RuleCheck) checkRecord(book *accounts.Book, e *Entry) error {
	record := e.Record()
	if record == nil {
		c.checkAlone(e, e.toOp())
		c.journal.Post(e)
		return nil
	}

	if c.tally != nil {
		c.reportMissingTally()
	}

	hold, err := c.findHold(e, record)
	if err != nil {
		return err
	}
	c.breach(e, book.CheckRecord(e.Key, record, hold))
	if err := c.checkKeyIsNew(e, e); err != nil {
		return err
	}
	if book.IsDecidedByNode() {
		if err := c.checkDecision(book, e, record, hold); err != nil {
			return err
		}
	}

	c.updateHold(e, record, hold)
	if record.HasSubject {
		c.awaiting = e
	}
	c.journal.Post(e)
	return nil
}

// checkKeyIsNew checks the rule record_once for e, which is a record or its data.
func (c *RuleCheck) checkKeyIsNew(record, e *Entry) error {
	previous, err := c.history.Previous(e.Key, e.Seq)
	if previous == nil {
		return err
	}

	// A hold must stay closable, even if the key of its closing was used before the book.
	_, isClosing := accounts.ReservationKey(record.Key)
	if !isClosing || !previous.IsDelete {
		c.breach(record, accounts.Demand{Kind: accounts.NeverWritten}.Violation(e.Key))
	}
	return nil
}

// checkData checks the entry after a record with a subject, and reports whether it is that record's data.
func (c *RuleCheck) checkData(e *Entry) (isData bool, _ error) {
	record := c.awaiting
	c.awaiting = nil
	if e.Seq != record.Seq+1 || e.Key != record.Key+transfer.DataSuffix || !e.IsEncrypted {
		c.reportMissingData(record)
		return false, nil
	}
	return true, c.checkKeyIsNew(record, e)
}

func (c *RuleCheck) reportMissingData(record *Entry) {
	c.breach(record, accounts.Violate(accounts.RuleRecordAdds, record.Key, "the record is not followed by its data, with a subject"))
}

// A ruleScope connects a RuleCheck to its journal. The journal sees only the keys of books.
type ruleScope struct{ *RuleCheck }

func (s ruleScope) IsAccountKey(key string) bool {
	book := s.books.Find(key)
	return book != nil && !book.IsRecordKey(key)
}

func (s ruleScope) IsRecordKey(key string) bool {
	book := s.books.Find(key)
	return book != nil && book.IsRecordKey(key)
}

// UnitOf returns no unit, because Book.CheckRecord has checked the sums.
func (ruleScope) UnitOf(string) string { return "" }

func (s ruleScope) BadRecord(record *Entry, problem Problem) {
	s.breach(record, accounts.Violate(problem.Rule, record.Key, "%s", problem.Text))
}

// OtherChange does nothing, because checkLoneChange or BadRecord has reported the cause.
func (ruleScope) OtherChange(*Entry, *big.Int) {}

// OutsideAccount does nothing, because Book.CheckRecord has reported the add.
func (ruleScope) OutsideAccount(*Entry, string) {}
