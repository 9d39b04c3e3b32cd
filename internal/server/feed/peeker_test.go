package feed

import (
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// A batchRecorder has every key, and records the size of each batch.
type batchRecorder struct {
	Source
	batches []int
}

func (*batchRecorder) NextSeq() uint64 { return 1 }

func (s *batchRecorder) PeekMany(keys [][]byte, _ uint64, _ func() bool) (found []*ledger.Entry, _ error) {
	s.batches = append(s.batches, len(keys))
	for _, key := range keys {
		found = append(found, &ledger.Entry{Record: tlog.Record{Op: tlog.OpPut, Key: key}})
	}
	return found, nil
}

func TestPeekerLooksAhead(t *testing.T) {
	keys := make([][]byte, 400)
	for i := range keys {
		keys[i] = []byte{byte(i >> 8), byte(i)}
	}
	for timeout, want := range map[time.Duration][]int{time.Hour: {64, 256, 80}, 0: {64}} {
		source, n, total := new(batchRecorder), 0, 0
		for p := NewPeeker(t.Context(), source, keys, 1, timeout); p.HasNext(); n++ {
			e, err := p.Next()
			testkit.NoError(t, err)
			if !slices.Equal(e.Key, keys[n]) {
				t.Fatalf("key %d is %x", n, e.Key)
			}
			if n == 0 {
				rest := p.Rest(1)
				if !rest.Next() || !slices.Equal(rest.Entry().Key, keys[1]) || rest.Next() {
					t.Errorf("the rest is not exactly the second key: %v", rest.Err())
				}
				rest.Close()
			}
		}
		for _, size := range want {
			total += size
		}
		if n != total || !slices.Equal(source.batches, want) {
			t.Errorf("timeout %v: %d keys in batches %v, want %v", timeout, n, source.batches, want)
		}
	}
}
