package accounts

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/keyprefix"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// A Write is what the rules need to know about an atomic write.
type Write struct {
	Ops     []Op
	IsBatch bool
	Writer  Writer
	// IsDecided indicates a transfer that the node has built from its request.
	IsDecided bool
	// IsReconciled indicates a write that repeats the entries of a lost region.
	IsReconciled bool
	// Find reads the state of each hold that Ops continue.
	Find Finder
	// FindBalance returns the live version of an account, or nil. It is nil in the check of stored entries,
	// which then skips the rules that need it.
	FindBalance func(key string) (*Balance, error)
}

// A Balance is the live version of an account.
type Balance struct {
	Amount integer.Int
	Terms  terms.Terms
}

// An Op is a put, a delete or an add.
type Op struct {
	Key         string
	Seq         uint64 // only for a Survey
	IsDelete    bool
	Add         *transfer.Add // nil unless the op is an add
	ContentType string
	Value       []byte
	HasSubject  bool
	Change      *terms.Change // nil unless the op is a lone add that changes its account's terms
}

// A Demand is a condition under which an op keeps the rules. Only applying the write can decide it.
type Demand struct {
	OpIndex int
	Kind    DemandKind
	Limits  terms.Limits  // with WithinLimits
	Change  *terms.Change // likewise; may be nil
}

// A DemandKind is what a Demand requires of its op.
type DemandKind uint8

const (
	// NeverWritten excludes a deleted key too, because the id of a deleted record has been paid.
	NeverWritten DemandKind = iota + 1
	// Absent is for a closing, which must stay possible even if its key was used before the book.
	Absent
	// ZeroBalance is for the delete of an account.
	ZeroBalance
	// WithinLimits is for every add in a book that the node decides.
	WithinLimits
	// Unchanged is for an account whose balance or hold the check has read. The write needs a new check if that changes.
	Unchanged
	// MarkedRestored is for a reconciled decline, whose reason need not hold at its new seq.
	MarkedRestored
)

// Violation returns the violation of a write whose op on key has failed the demand.
func (d Demand) Violation(key string) *Violation {
	v := Violate(RuleRecordOnce, key, "this key has been written before, so its id may have been paid; "+
		"read the key's history before you pay under another id")
	if d.Kind == ZeroBalance {
		v = Violate(RuleTransfersOnly, key, "an account can be deleted only while its balance is 0, and an add has written it")
	}
	v.OpIndex = d.OpIndex
	return v
}

// CheckWrite returns the conditions that the node must add to w. It returns a *Violation if w breaks a
// rule whatever the state of its keys, and otherwise only an error of w.Find or w.FindBalance.
func (t *Table) CheckWrite(w Write) ([]Demand, error) {
	c := writeCheck{Write: w}
	for c.next < len(w.Ops) {
		first := c.next
		c.next++

		v, err := c.checkOp(t.Find(w.Ops[first].Key), first)
		if err != nil {
			return nil, err
		}
		if v != nil {
			v.OpIndex = c.findOp(v.Key, first)
			return nil, v
		}
	}
	return c.demands, nil
}

// A writeCheck walks through the ops of a write. A record consumes the ops that belong to it.
type writeCheck struct {
	Write
	next    int // the first op that has not been consumed
	demands []Demand
	records map[string]bool  // the keys of the consumed records
	holds   map[string]*Hold // the holds that those have opened or continued
}

// findOp returns the index of the first op on key from op first on, or first if there is none.
func (c *writeCheck) findOp(key string, first int) int {
	for i := first; i < len(c.Ops); i++ {
		if c.Ops[i].Key == key {
			return i
		}
	}
	return first
}

// checkOp checks op i, which no record has consumed. b is its book, or nil.
func (c *writeCheck) checkOp(b *Book, i int) (*Violation, error) {
	op := &c.Ops[i]
	if op.Change != nil {
		if v := b.CheckTermsChange(op.Key, c.Writer); v != nil {
			return v, nil
		}
	}

	switch {
	case b == nil && c.IsBatch && ParseHoldRecord(op.ContentType, op.Value) != nil:
		// Nothing would keep other writes from the held money. Imports, which are not batches, can copy such records.
		return Violate(RuleBookRequired, op.Key, "a hold needs a book that has this key; declare one with scribe accounts set"), nil
	case b == nil:
		return nil, nil
	case b.IsRecordKey(op.Key):
		return c.checkTransfer(b, i)
	case op.IsDelete:
		return c.checkDelete(b, i)
	case op.Add != nil && op.Add.Amount == "0":
		return c.checkLoneAdd(b, i)
	}
	return Violate(RuleTransfersOnly, op.Key, "this account changes only through a transfer whose record is under %q", b.Records), nil
}

func (c *writeCheck) demand(i int, kind DemandKind) {
	c.demands = append(c.demands, Demand{OpIndex: i, Kind: kind})
}

// checkDelete checks op i, which deletes an account.
func (c *writeCheck) checkDelete(b *Book, i int) (*Violation, error) {
	c.demand(i, ZeroBalance)
	key := c.Ops[i].Key

	// No hold can change the held amount without its account, so that amount needs no further check.
	if !b.IsDecidedByNode() || c.FindBalance == nil || strings.HasSuffix(key, transfer.HeldSuffix) {
		return nil, nil
	}

	account, held, err := c.readAccount(i)
	switch {
	case err != nil:
		return nil, err
	case !account.Terms.IsZero():
		// A new account under this key would be open, and have the book's bounds.
		return Violate(RuleTerms, key, "an account with terms cannot be deleted; close it instead"), nil
	case held != (integer.Int{}):
		return Violate(RuleTerms, key, "the account cannot be deleted while %v is held; capture or void its holds first", held), nil
	}
	return nil, nil
}

// checkLoneAdd checks op i, which adds 0 to an account without a record, and may change its terms.
func (c *writeCheck) checkLoneAdd(b *Book, i int) (*Violation, error) {
	op := &c.Ops[i]
	if v := b.checkAdd(op.Add); v != nil {
		return v, nil
	}
	if b.IsDecidedByNode() {
		c.demands = append(c.demands, Demand{OpIndex: i, Kind: WithinLimits, Change: op.Change})
	}
	if op.Change == nil || !op.Change.Closes() {
		return c.checkNewAccounts(*op.Add)
	}

	account, held, err := c.readAccount(i)
	switch {
	case err != nil:
		return nil, err
	case held != (integer.Int{}):
		return Violate(RuleTerms, op.Key, "the account cannot be closed while %v is held; capture or void its holds first", held), nil
	case account.Amount != (integer.Int{}):
		return Violate(RuleTerms, op.Key, "the account cannot be closed with a balance of %v; bring it to 0 first", account.Amount), nil
	}
	return nil, nil
}

// readAccount returns the account of op i and its held amount, and demands that they stay as they are. Every
// step of a hold adds to its account, so one demand covers both.
func (c *writeCheck) readAccount(i int) (account Balance, held integer.Int, _ error) {
	c.demand(i, Unchanged)

	var found [2]Balance
	for n, key := range [...]string{c.Ops[i].Key, c.Ops[i].Key + transfer.HeldSuffix} {
		balance, err := c.FindBalance(key)
		if err != nil {
			return account, held, err
		}
		if balance != nil {
			found[n] = *balance
		}
	}
	return found[0], found[1].Amount, nil
}

// ParseHoldRecord returns the record of a step of a hold, or nil for any other value. It parses hardly any
// other record.
func ParseHoldRecord(contentType string, value []byte) *transfer.Record {
	if contentType != integer.TransferContentType {
		return nil
	}
	// The escape of each letter in that name has the same start.
	mayHaveField := bytes.Contains(value, []byte(`"hold"`)) || bytes.Contains(value, []byte(`\u006`))
	if !mayHaveField {
		return nil
	}

	r, err := transfer.Parse(value)
	if err != nil || r.Hold == nil {
		return nil
	}
	return r
}

// CountVoidOps returns the number of ops of the void that starts with a put of this value, or 0 for any other
// value. In a batch, CheckWrite accepts that put only if those ops are its record and the adds that return the
// held money. A void with a subject is not counted, because it also stores personal data.
func CountVoidOps(contentType string, value []byte) int {
	r := ParseHoldRecord(contentType, value)
	if r == nil || r.Hold.Action != transfer.Void || r.HasSubject {
		return 0
	}
	return 1 + len(r.Adds)
}

// checkTransfer checks the record in op i, and consumes its data and its adds.
func (c *writeCheck) checkTransfer(b *Book, i int) (*Violation, error) {
	key := c.Ops[i].Key
	r, v := parseRecord(b, &c.Ops[i])
	if v != nil {
		return v, nil
	}

	// Conditions see only the state before the write, so they would let a key be written twice.
	if c.records[key] {
		return Violate(RuleRecordOnce, key, "the write has two records under this key"), nil
	}
	if c.records == nil {
		c.records = make(map[string]bool, 1)
	}
	c.records[key] = true

	kind := NeverWritten
	if _, isClosingKey := ReservationKey(key); isClosingKey {
		kind = Absent
	}
	c.demand(i, kind)

	hold, err := c.findHold(key, r)
	if err != nil {
		return nil, err
	}
	if v := cmp.Or(c.checkWriter(b, i, r), b.CheckRecord(key, r, hold)); v != nil {
		return v, nil
	}
	c.updateHold(key, r, hold)

	if v := c.consumeData(key, r, kind); v != nil {
		return v, nil
	}
	if v := c.consumeAdds(b, key, r); v != nil {
		return v, nil
	}
	return c.checkNewAccounts(chosenAdds(r)...)
}

// checkWriter checks that the record in op i comes from a source that b accepts.
func (c *writeCheck) checkWriter(b *Book, i int, r *transfer.Record) *Violation {
	if !b.IsDecidedByNode() {
		return CheckNoForce(r.Adds)
	}
	if !c.IsDecided && !c.IsReconciled {
		// Such a record could decline a payment for a false reason.
		return Violate(RuleDecidedBy, c.Ops[i].Key, "the node decides the transfers of this book, and accepts no record in a batch; "+
			"upgrade your client, or use POST /v1/transfers")
	}

	if c.IsReconciled && r.Outcome == transfer.Declined && !r.IsEarlyVoid() && !r.IsRestored {
		c.demand(i, MarkedRestored)
	}
	return b.CheckForce(r, c.Writer)
}

// CheckNoForce returns a violation if an add is forced, for a transfer outside the books that the node decides.
func CheckNoForce(adds []transfer.Add) *Violation {
	for _, add := range adds {
		if add.Force {
			return Violate(RuleDecidedBy, add.Key, "%s", needsConversion("forced debits"))
		}
	}
	return nil
}

// checkNewAccounts rejects an add that would create an account with an invisible last character. Such an
// account looks like another one, but escapes the lines with that account's suffix. An existing account
// keeps working, so that its money can be moved.
func (c *writeCheck) checkNewAccounts(adds ...transfer.Add) (*Violation, error) {
	if c.FindBalance == nil {
		return nil, nil
	}

	for _, add := range adds {
		if add.IfExists || !keyprefix.EndsInvisibly(add.Key) {
			continue
		}

		account, err := c.FindBalance(add.Key)
		if err != nil {
			return nil, err
		}
		if account == nil {
			return Violate(RuleAccountName, add.Key, "a new account cannot end in a blank or a control character; remove it"), nil
		}
	}
	return nil, nil
}

func parseRecord(b *Book, op *Op) (*transfer.Record, *Violation) {
	if op.IsDelete {
		return nil, Violate(RuleRecordOnce, op.Key, "a record cannot be deleted, because its id could then be paid again")
	}
	if op.Add != nil || op.HasSubject || op.ContentType != integer.TransferContentType {
		return nil, Violate(RuleTransfersOnly, op.Key, "only the records of transfers can be stored under %q", b.Records)
	}

	r, err := transfer.Parse(op.Value)
	if err != nil {
		return nil, Violate(RuleRecordFormat, op.Key, "the value is not a transfer's record: %v", err)
	}
	return r, nil
}

// findHold returns the state of the hold that the record under a key continues, or nil.
func (c *writeCheck) findHold(key string, r *transfer.Record) (*Hold, error) {
	if !FollowsReservation(r) {
		return nil, nil
	}
	if hold := c.holds[r.HoldKey(key)]; hold != nil {
		return hold, nil
	}
	return c.Find.ReadHold(r.HoldKey(key))
}

// updateHold keeps the state that a record leaves, for the later records of the write.
func (c *writeCheck) updateHold(key string, r *transfer.Record, hold *Hold) {
	if r.OpensHold() {
		hold = NewHold(0, r)
	}
	if hold == nil {
		return
	}

	hold.Apply(r)
	if c.holds == nil {
		c.holds = make(map[string]*Hold, 1)
	}
	c.holds[r.HoldKey(key)] = hold
}

func (c *writeCheck) consumeData(key string, r *transfer.Record, kind DemandKind) *Violation {
	if !r.HasSubject {
		return nil
	}

	dataKey := key + transfer.DataSuffix
	if c.next == len(c.Ops) || c.Ops[c.next].Key != dataKey || !c.Ops[c.next].HasSubject {
		return Violate(RuleRecordAdds, key, "the record must be followed by its data under %q, with a subject", dataKey)
	}
	c.demand(c.next, kind)
	c.next++
	return nil
}

func (c *writeCheck) consumeAdds(b *Book, key string, r *transfer.Record) *Violation {
	if r.Outcome != transfer.Applied {
		return nil
	}

	// Every step of the hold adds to the same two keys. A decided transfer has assumptions about the hold's own
	// keys instead, so that the holds of one account do not make each other stale.
	if FollowsReservation(r) && b.IsDecidedByNode() && !c.IsDecided {
		c.demand(c.next, Unchanged)
	}

	for n, want := range r.EntryAdds(key) {
		want.Force = false // Only the record states it.
		isPresent := c.next < len(c.Ops) && c.Ops[c.next].Add != nil && *c.Ops[c.next].Add == want
		if !isPresent {
			return Violate(RuleRecordAdds, key, "the record must be followed in its batch by exactly its adds, with their bounds, "+
				"but its add %d, to %q, is missing or differs", n+1, want.Key)
		}

		if b.IsDecidedByNode() {
			c.demands = append(c.demands, Demand{OpIndex: c.next, Kind: WithinLimits, Limits: b.LimitsOf(r, n)})
		}
		c.next++
	}
	return nil
}
