package model

import (
	"math/rand/v2"
	"slices"
	"strings"
)

// A configuration is what a seed draws before its first operation.
type configuration struct {
	subjects         []string // empty in a ledger without a key store
	keys             []string
	oddPercent       int // the share of documents that are not regular
	startsWithIndex  bool
	region           string // empty in every seed
	compression      string
	blockBytes       int64
	backfillEntries  int
	hasLowThresholds bool  // see thresholds_test.go
	operations       []int // positions in the table of operations, repeated by their frequency
}

// longKey is too long for an index row.
var longKey = "t/a" + strings.Repeat("k", 4087)

func drawConfiguration(r *rand.Rand) configuration {
	c := configuration{
		subjects:        []string{secretOf("ann"), secretOf("ben"), secretOf("zoe")}[:r.IntN(4)],
		keys:            []string{"t/a1", "t/b1", "u/1", "t/a2", "t/b2", "t/a", "t/a/é 3", "t0", "t/b3"}[:4+r.IntN(6)],
		oddPercent:      pick(r, []int{15, 40, 70}),
		startsWithIndex: r.IntN(2) == 0,
		compression:     pick(r, []string{"none", "s2"}),
		blockBytes:      pick(r, []int64{512, 8 << 10}),
		backfillEntries: pick(r, []int{3, 1000}),
	}
	if r.IntN(5) == 0 {
		c.keys = append(c.keys, longKey)
	}
	for i, op := range operations {
		c.operations = append(c.operations, slices.Repeat([]int{i}, op.weight*pick(r, []int{0, 1, 1, 1, 2, 3}))...)
	}
	c.operations = append(c.operations, 0) // never empty
	return c
}

func pick[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }
