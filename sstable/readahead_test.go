package sstable

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/segfile"
)

// fullSource rejects the first prefetch requests.
type fullSource struct {
	*segfile.BytesSource
	requests [][2]int64 // all requested ranges
	reject   int        // number of requests to reject
}

func (s *fullSource) Prefetch(off, n int64) bool {
	s.requests = append(s.requests, [2]int64{off, n})
	return len(s.requests) > s.reject
}

func (s *fullSource) IsPrefetched(int64) bool { return true }

// TestReadAheadWhenSourceIsFull checks that a scan with rejected requests continues, requests less,
// and requests from its current position.
func TestReadAheadWhenSourceIsFull(t *testing.T) {
	var entries []Entry
	for i := range 3000 {
		entries = append(entries, put(fmt.Sprintf("%06d", i), noise(1000)))
	}
	m := newModel(0, entries)
	file, _ := m.build(t, WriterOptions{BlockBytes: 4000})
	for _, back := range []bool{false, true} {
		src := &fullSource{BytesSource: segfile.NewBytesSource("f", file), reject: 40}
		table, err := Open(src, Options{})
		if err != nil {
			t.Fatal(err)
		}
		it := table.Iter(IterOptions{Reverse: back})
		seen, taken := 0, 0
		for it.Next() {
			at := int64(it.cursor.at.handle().Offset)
			for ; seen < len(src.requests); seen++ {
				r := src.requests[seen]
				if !back && r[0] < at || back && r[0]+r[1] > at+int64(it.cursor.at.handle().Length) {
					t.Fatalf("back %v: asks for [%d, %d) when it is at %d", back, r[0], r[0]+r[1], at)
				}
				if seen < src.reject && r[1] > 4*minReadAhead {
					t.Errorf("requested %d bytes after a rejection", r[1])
				}
				if seen >= src.reject {
					taken++
				}
			}
		}
		if it.Err() != nil || taken == 0 || taken > 20 {
			t.Errorf("back %v: %d ranges taken, %d asked for: %v", back, taken, seen, it.Err())
		}
	}
}
