package command

import (
	"crypto/rand"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// opAdd replaces tlog.OpPut in the encoding of an op with an Add.
	opAdd = 4
	// opAddToBalance replaces opAdd if the Add has OnlyBalance.
	opAddToBalance = 5
	// opDeleteZeroBalance replaces tlog.OpDelete in the encoding of an op with OnlyZeroBalance.
	opDeleteZeroBalance = 6
	// pendingSum is the value of an add until it is applied. An integer has no fields, so every sum
	// has the same index rows.
	pendingSum = "0"
	// maxIntegerBytes is an upper bound on an encoded integer and a byte that precedes it.
	maxIntegerBytes = 2 + integer.MaxValueBytes
)

// An Int is a signed 128-bit integer.
type Int = integer.Int

// An Add makes the value of a put the sum of Amount and the key's balance. That is its value after the
// earlier ops of the write, or 0 if it has none. The sum must be within the bounds that are set.
type Add struct {
	Amount, Min, Max integer.Int
	HasMin, HasMax   bool
	// OnlyBalance makes an ordinary value count as no integer.
	OnlyBalance bool
	// KeepsTerms copies the terms in the key's content type. From terms.Level, the node sets it for every add,
	// so that a freeze outlasts an import, and the time between the drop and the declaration of a book.
	KeepsTerms bool
	InBook     *InBook // the node sets it; it needs KeepsTerms
}

// SetAdd turns op into an add.
func (op *Op) SetAdd(a *Add) {
	op.Op, op.Add, op.ContentType, op.Value = tlog.OpPut, a, integer.ContentType, []byte(pendingSum)
}

// WithCommitments returns a copy of w in which each add commits to its request, unless it already has a
// commitment. Each has a salt of its own, so that the reader of one balance cannot guess another.
func (w *Write) WithCommitments() *Write {
	out := *w
	out.Ops = slices.Clone(w.Ops)
	for i := range out.Ops {
		a := out.Ops[i].Add
		if a == nil || integer.IsCommitted(out.Ops[i].ContentType) {
			continue
		}
		r := integer.Request{IdempotencyKey: w.SentKey(), Index: i, Count: len(w.Ops), Amount: a.Amount.String()}
		if a.HasMin {
			r.Min = a.Min.String()
		}
		if a.HasMax {
			r.Max = a.Max.String()
		}
		var salt [integer.SaltBytes]byte
		rand.Read(salt[:]) // never fails
		out.Ops[i].ContentType = r.Commit(salt)
	}
	return &out
}

// HasAdd reports whether one of the ops is an add.
func HasAdd(ops []Op) bool {
	for i := range ops {
		if ops[i].Add != nil {
			return true
		}
	}
	return false
}

// CountBalances returns the number of ops that read a balance.
func CountBalances(ops []Op) (n int) {
	for i := range ops {
		if ops[i].ReadsBalance() {
			n++
		}
	}
	return n
}

// An AddFailure is the reason why an op that reads a balance is rejected, or 0.
type AddFailure uint8

// The reasons.
const (
	NotInteger AddFailure = 1 + iota
	BalanceOutOfRange
	HasSubject
	SumOutOfRange
	BelowMin
	AboveMax
	NotZero // only for a delete with OnlyZeroBalance

	// The remaining reasons are only for an add with an InBook.

	BelowLimit // of the terms or the rules
	AboveLimit
	Frozen
	Closed
)

// DescribesValue reports whether f concerns the key's value, whatever the op.
func (f AddFailure) DescribesValue() bool { return f >= NotInteger && f <= HasSubject }

// A Balance is the value of a key as an add sees it. The zero Balance is that of an absent key.
type Balance struct {
	Value   integer.Int
	Failure AddFailure // of any add to this value
	// IsOrdinary indicates an integer without the content type of a balance. It is not encoded.
	IsOrdinary bool
	// Terms is encoded only in the lookup of an add with KeepsTerms.
	Terms terms.Terms
}

// BalanceOf returns the balance of a key whose newest version is a put with this content.
func BalanceOf(contentType string, value []byte) Balance {
	switch x, err := integer.ParseValue(value); {
	case erasure.IsEnvelope(contentType):
		return Balance{Failure: HasSubject}
	case err == nil:
		return Balance{Value: x, IsOrdinary: !integer.IsBalance(contentType), Terms: terms.Of(contentType)}
	case errors.Is(err, integer.ErrRange):
		return Balance{Failure: BalanceOutOfRange}
	}
	return Balance{Failure: NotInteger}
}

// restrict returns the balance as op sees it. An ordinary value can count as no integer.
func (op *Op) restrict(b Balance) Balance {
	if !op.keepsTerms() {
		b.Terms = terms.Terms{}
	}

	// An import writes an account's terms without a commitment.
	isOrdinary := b.IsOrdinary && b.Terms.IsZero()
	if isOrdinary && (op.OnlyZeroBalance || op.Add.OnlyBalance) {
		return Balance{Failure: NotInteger}
	}
	return b
}

// Resolve returns the reason why an op that reads a balance is rejected for b, or 0. It gives an add that
// succeeds its sum, and its account's terms. It can be repeated.
func (op *Op) Resolve(b Balance) AddFailure {
	b = op.restrict(b)
	switch {
	case b.Failure != 0:
		return b.Failure
	case op.OnlyZeroBalance && b.Value != (integer.Int{}):
		return NotZero
	case op.OnlyZeroBalance:
		return 0
	}

	sum, refusal := op.DecideAdd(b)
	if refusal != nil {
		return failureOf(refusal, sum)
	}

	if op.ChangesTerms() {
		changed, isAllowed := op.Add.InBook.Change.Apply(b.Terms)
		if !isAllowed {
			return Closed
		}
		b.Terms = changed
	}
	if op.Add.KeepsTerms {
		start, _ := integer.CutParameters(op.ContentType)
		op.ContentType = start + b.Terms.String()
	}
	op.Value = sum.Append(nil)
	return 0
}

// DecideAdd returns the sum of an add and a balance that is an integer, or the reason why the add fails.
func (op *Op) DecideAdd(b Balance) (integer.Int, *terms.Refusal) {
	add := terms.Add{Amount: op.Add.Amount}
	if op.Add.HasMin {
		add.Request.Min = terms.At(op.Add.Min)
	}
	if op.Add.HasMax {
		add.Request.Max = terms.At(op.Add.Max)
	}
	if op.Add.InBook == nil {
		return add.Decide(b.Value, terms.Terms{})
	}

	add.Limits = op.Add.InBook.Limits
	return add.Decide(b.Value, b.Terms)
}

func failureOf(r *terms.Refusal, sum integer.Int) AddFailure {
	isBelow := !terms.Bounds{Min: r.Bound}.Contain(sum)
	switch {
	case r.Code == terms.AccountClosed:
		return Closed
	case r.Code == terms.AccountFrozen:
		return Frozen
	case r.Code == terms.Overflow:
		return SumOutOfRange
	case r.Source == terms.FromRequest && isBelow:
		return BelowMin
	case r.Source == terms.FromRequest:
		return AboveMax
	case isBelow:
		return BelowLimit
	}
	return AboveLimit
}

// Append appends the encoding of a.
func (a *Add) Append(b []byte) []byte {
	b = wire.AppendBool(appendInteger(b, a.Amount), a.HasMin)
	if a.HasMin {
		b = appendInteger(b, a.Min)
	}
	b = wire.AppendBool(b, a.HasMax)
	if a.HasMax {
		b = appendInteger(b, a.Max)
	}
	return b
}

func decodeAdd(d *wire.Decoder) *Add {
	a := &Add{Amount: decodeInteger(d)}
	a.HasMin = d.Bool()
	if a.HasMin {
		a.Min = decodeInteger(d)
	}
	a.HasMax = d.Bool()
	if a.HasMax {
		a.Max = decodeInteger(d)
	}
	return a
}

// Append appends the encoding of b.
func (b Balance) Append(dst []byte) []byte {
	return appendInteger(append(dst, byte(b.Failure)), b.Value)
}

// ParseBalance reverses Balance.Append, and reports whether data is valid.
func ParseBalance(data []byte) (Balance, bool) {
	d := wire.NewDecoder(data)
	b := decodeBalance(&d)
	return b, d.Done()
}

func decodeBalance(d *wire.Decoder) Balance {
	failure := AddFailure(d.U8())
	d.FailIf(failure > Closed)
	return Balance{Value: decodeInteger(d), Failure: failure}
}

func appendInteger(b []byte, x integer.Int) []byte {
	at := len(b)
	b = x.Append(append(b, 0))
	b[at] = byte(len(b) - at - 1)
	return b
}

// decodeInteger accepts only the spelling of appendInteger.
func decodeInteger(d *wire.Decoder) integer.Int {
	text := d.Take(uint64(d.U8()))
	x, err := integer.Parse(text)
	d.FailIf(err != nil || string(x.Append(make([]byte, 0, integer.MaxValueBytes))) != string(text))
	return x
}
