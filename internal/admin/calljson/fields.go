package calljson

import (
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"strings"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
)

// nullable is a JSON field that distinguishes null from absence.
type nullable[T any] struct {
	present bool
	value   *T // nil if the field is null or absent
}

// UnmarshalJSON implements json.Unmarshaler.
func (n *nullable[T]) UnmarshalJSON(data []byte) error {
	n.present = true
	return json.Unmarshal(data, &n.value)
}

// DescribeJSON implements Scalar.
func (*nullable[T]) DescribeJSON() string { return describeType(reflect.TypeFor[T]()) }

// An Integer is an optional number of an add, as a flag or in JSON.
type Integer struct{ Int *big.Int }

// Set parses a decimal integer of at most 128 bits.
func (v *Integer) Set(text string) error {
	n, err := integer.Parse([]byte(text))
	if err != nil && strings.ContainsAny(text, ".,") {
		return fmt.Errorf("%w; give it in the smallest unit without separators, such as 1250 for 12.50 EUR, "+
			"because a scale only affects printing", err)
	}
	if err != nil {
		return err
	}
	v.Int = n.Big()
	return nil
}

func (v *Integer) String() string {
	if v.Int == nil {
		return ""
	}
	return v.Int.String()
}

// Type implements pflag.Value.
func (*Integer) Type() string { return "integer" }

// UnmarshalJSON accepts an integer or a string. It rejects null, which would remove a bound.
func (v *Integer) UnmarshalJSON(data []byte) error {
	var text string
	if json.Unmarshal(data, &text) != nil {
		text = string(data) // a number
	}
	return v.Set(text)
}

// DescribeJSON implements Scalar.
func (*Integer) DescribeJSON() string {
	return "a decimal integer of at most 128 bits (a number or a string)"
}
