package cold

import (
	"bytes"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/test/dataset"
)

// drawn returns the i-th of n pseudo-random numbers below n. Numbers may repeat.
func drawn(i, n int) uint64 { return dataset.Mix(dataset.Mix(uint64(i)+1)) % uint64(n) }

// checkValue compares the value read for key i with the value written.
func checkValue(i uint64, got []byte) error {
	if want := dataset.AppendValue(nil, i); !bytes.Equal(got, want) {
		return fmt.Errorf("key %d has a wrong value of %d bytes", i, len(got))
	}
	return nil
}
