package engine

import "github.com/scribe-ledger/scribe/internal/test/dataset"

// absentFrom is the first key number that is never written.
const absentFrom = 1 << 40

// random generates numbers below n, identically for both sides.
type random struct{ state uint64 }

func (r *random) below(n int) uint64 {
	r.state++
	return dataset.Mix(dataset.Mix(r.state)) % uint64(n)
}
