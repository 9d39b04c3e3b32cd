package integer

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/big"
	"math/bits"
	"strconv"
)

const (
	// ContentType is that of the put that an add appends.
	ContentType = "application/json;kind=balance"
	// TransferContentType is that of the record of a transfer between balances.
	TransferContentType = "application/json;kind=transfer"
	// MaxValueBytes is the length of the longest value that can be an integer.
	MaxValueBytes = 64
)

// The errors of Parse and ParseValue.
var (
	ErrSyntax = errors.New("not a decimal integer")
	ErrRange  = errors.New("outside the range of a signed 128-bit integer")
)

// An Int is a signed 128-bit integer in two's complement.
type Int struct {
	hi int64
	lo uint64
}

// Parse parses decimal digits with an optional sign.
func Parse(text []byte) (Int, error) {
	digits, isNegative := bytes.CutPrefix(text, []byte("-"))
	if !isNegative {
		digits = bytes.TrimPrefix(digits, []byte("+"))
	}
	if len(digits) == 0 {
		return Int{}, ErrSyntax
	}
	var hi, lo, excess uint64
	for _, c := range digits {
		if c < '0' || c > '9' {
			return Int{}, ErrSyntax
		}
		above, high := bits.Mul64(hi, 10)
		middle, low := bits.Mul64(lo, 10)
		var carry uint64
		lo, carry = bits.Add64(low, uint64(c-'0'), 0)
		hi, carry = bits.Add64(high, middle, carry)
		excess |= above | carry
	}
	x := Int{int64(hi), lo}
	if isNegative {
		x = x.negate()
	}
	if excess != 0 || (x != (Int{}) && x.hi < 0 != isNegative) {
		return Int{}, ErrRange
	}
	return x, nil
}

// ParseValue is Parse for a stored value, which may have white space around the integer.
func ParseValue(value []byte) (Int, error) {
	if len(value) > MaxValueBytes {
		return Int{}, ErrSyntax
	}
	return Parse(bytes.Trim(value, " \t\r\n"))
}

func (x Int) negate() Int {
	lo, borrow := bits.Sub64(0, x.lo, 0)
	return Int{-x.hi - int64(borrow), lo}
}

// Add returns x + y, and reports whether that is in range.
func (x Int) Add(y Int) (sum Int, ok bool) {
	lo, carry := bits.Add64(x.lo, y.lo, 0)
	sum = Int{x.hi + y.hi + int64(carry), lo}
	return sum, (x.hi^sum.hi)&(y.hi^sum.hi) >= 0
}

// Cmp returns -1, 0 or 1 if x is less than, equal to or greater than y.
func (x Int) Cmp(y Int) int { return cmp.Or(cmp.Compare(x.hi, y.hi), cmp.Compare(x.lo, y.lo)) }

// Append appends x in decimal, without a plus sign or leading zeros.
func (x Int) Append(b []byte) []byte {
	if x.hi < 0 {
		b, x = append(b, '-'), x.negate()
	}
	if x.hi == 0 {
		return strconv.AppendUint(b, x.lo, 10)
	}
	high, low := bits.Div64(uint64(x.hi), x.lo, 1e19)
	return fmt.Appendf(b, "%d%019d", high, low)
}

// Big returns x as a new big.Int.
func (x Int) Big() *big.Int {
	if small := int64(x.lo); x.hi == small>>63 {
		return big.NewInt(small) // It needs fewer allocations.
	}
	n := big.NewInt(x.hi)
	return n.Add(n.Lsh(n, 64), new(big.Int).SetUint64(x.lo))
}

func (x Int) String() string { return string(x.Append(nil)) }

// FormatScaled returns an amount in the smallest unit with scale decimal places, such as 12.50 for 1250 and 2.
func FormatScaled(amount *big.Int, scale int) string {
	divisor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
	return new(big.Rat).SetFrac(amount, divisor).FloatString(scale)
}
