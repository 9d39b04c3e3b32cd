package evidence

import (
	"math/big"
	"regexp"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/base/jsonfilter"
)

// summand matches the JSON numbers that are small enough to add exactly.
var summand = regexp.MustCompile(`^-?\d{1,100}(?:\.(\d{1,100}))?(?:[eE]([+-]?\d{1,2}))?$`)

// Sum adds up a field of JSON values exactly. It returns the sum with as many fractional digits as the
// most precise summand, and the number of values that have exactly one number at path.
func Sum(values [][]byte, path string) (sum string, count int) {
	steps, isPath := jsonfilter.ParsePath(path)
	total, scale := new(big.Rat), 0
	for _, value := range values {
		document, isJSON := jsonfilter.ParseDocument(value)
		if !isPath || !isJSON || document.IsAmbiguous(steps) {
			continue
		}
		var found []jsonfilter.Value
		document.Visit(steps, func(v jsonfilter.Value) bool {
			found = append(found, v)
			return len(found) == 1
		})
		if len(found) != 1 || found[0].Kind != jsonfilter.Number {
			continue
		}
		if parts := summand.FindStringSubmatch(found[0].Text); parts != nil {
			n, _ := new(big.Rat).SetString(parts[0])
			exponent, _ := strconv.Atoi(parts[2]) // 0 if it is absent
			total, scale, count = total.Add(total, n), max(scale, len(parts[1])-exponent), count+1
		}
	}
	return total.FloatString(scale), count
}
