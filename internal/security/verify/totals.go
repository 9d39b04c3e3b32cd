package verify

import (
	"math/big"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
)

// A Total is the exact sum of a JSON field, with the fractional digits of its most precise summand.
type Total struct {
	Path, Sum string
	Count     int // the records that have a number at Path
}

// AddTotals adds up the fields that the document names. It skips a value with a repeated member name.
func (a *Attestation) AddTotals() []Total {
	var totals []Total
	for _, path := range a.Totals {
		totals = append(totals, a.sumField(path))
	}
	return totals
}

// sumField adds up the numbers that the records have at a path.
func (a *Attestation) sumField(path string) Total {
	sum := new(big.Rat)
	var count, sumDecimals int
	for i := range a.Records {
		summand, decimals, ok := evidence.Summand(a.Records[i].Value, path)
		if !ok {
			continue
		}
		sum.Add(sum, summand)
		sumDecimals = max(sumDecimals, decimals)
		count++
	}
	return Total{Path: path, Sum: sum.FloatString(sumDecimals), Count: count}
}
