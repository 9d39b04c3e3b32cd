package vectors

import (
	"strconv"

	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

// A hintVector is a filter and the hint that a node sends for it.
type hintVector struct {
	Filter string `json:"filter"`
	Hint   string `json:"hint"`
}

func hintVectors() (out []hintVector) {
	filters := []string{
		`a > 10`, `a >= "10"`, `a < '10'`, "a <= `10`", `"10" < a`, `a > "\x31\u0030"`, `$ > "10"`, `$["1"] > $["2"]`,
		`a == "10"`, `a != "10"`, `a in ["10"]`, `"10" in a`, `a > number("10")`, `number(a) > 10`, `a > date("2026-03-01")`,
		`a > "x" and b > "1" and c > "2"`, `a == "1" or not (b > 2 and "3" > c) or d > "4"`,
	}
	for _, text := range []string{
		"10", "-1.50", "+007", ".5", "5.", "1E-3", "0", "1e2147483647", "1e-2147483648", "1e00000000001",
		"", ".", "-", "1e", "1e2147483648", " 1", "1\n", "1_000", "0x10", "١", "NaN", "1.2.3", "2026-03-01",
	} {
		filters = append(filters, "a > "+strconv.Quote(text))
	}
	for _, filter := range filters {
		out = append(out, hintVector{filter, jsonfilter.Set{must(jsonfilter.Parse(filter))}.Hint()})
	}
	return out
}
