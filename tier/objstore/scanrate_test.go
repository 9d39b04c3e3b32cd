package objstore_test

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// farStore has 20 ms of latency and 50 MB/s of bandwidth per request.
type farStore struct{ *objstore.Mem }

func (s farStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if err := after(ctx, 20*time.Millisecond+time.Duration(n)*20*time.Nanosecond); err != nil {
		return nil, err
	}
	return s.Mem.Get(ctx, key, off, n)
}

// TestColdScanRate compares a scan of a cold segment with eight parallel gets of the same bytes.
// Only the store consumes fake time, so this measures how well the scan keeps it busy.
func TestColdScanRate(t *testing.T) {
	c := newColdSegmentOf(t, objstore.RangesOptions{}, 2000, 20<<10)
	end := c.object.MetaOffset
	synctest.Test(t, func(t *testing.T) {
		store := farStore{c.store}
		begun := time.Now()
		slots := make(chan struct{}, 8)
		var wg sync.WaitGroup
		for off := int64(0); off < end; off += 1 << 20 {
			slots <- struct{}{}
			wg.Go(func() {
				defer func() { <-slots }()
				if err := objstore.ReadAt(t.Context(), store, c.object.Name, make([]byte, min(1<<20, end-off)), off); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		plain := time.Since(begun)
		ranges := objstore.NewRanges(store, objstore.RangesOptions{})
		defer ranges.Close()
		src, err := ranges.Open(c.object, bytes.NewReader(c.file[end:]))
		if err != nil {
			t.Fatal(err)
		}
		var _ segfile.Source = src
		table, err := sstable.Open(src, sstable.Options{})
		if err != nil {
			t.Fatal(err)
		}
		begun = time.Now()
		it := table.Iter(sstable.IterOptions{})
		n := 0
		for it.Next() {
			n++
		}
		scan := time.Since(begun)
		if it.Err() != nil || n != len(c.entries) {
			t.Fatal(n, it.Err())
		}
		t.Logf("%d bytes: plain gets took %v, the scan %v: %.0f%% of the rate", end, plain, scan,
			100*plain.Seconds()/scan.Seconds())
		if plain.Seconds() < 0.6*scan.Seconds() {
			t.Fatal("the scan is too slow")
		}
	})
}

// timeScan scans the segment, pausing after each entry, and returns the elapsed time.
func (c *coldSegment) timeScan(t *testing.T, ranges *objstore.Ranges, pause time.Duration) (took time.Duration) {
	src, err := ranges.Open(c.object, bytes.NewReader(c.file[c.object.MetaOffset:]))
	if err != nil {
		t.Error(err)
		return
	}
	table, err := sstable.Open(src, sstable.Options{})
	if err != nil {
		t.Error(err)
		return
	}
	begun := time.Now()
	it, n := table.Iter(sstable.IterOptions{Reuse: true}), 0
	for ; it.Next(); n++ {
		if pause > 0 {
			time.Sleep(pause)
		}
	}
	if it.Err() != nil || n != len(c.entries) {
		t.Error(n, it.Err())
	}
	return time.Since(begun)
}

// TestManyColdScans runs more concurrent scans than fit in the read-ahead buffer, so prefetched
// chunks are evicted before use and must be announced again. Reading one block at a time would take
// 31 s.
func TestManyColdScans(t *testing.T) {
	c := newColdSegmentOf(t, objstore.RangesOptions{}, 1500, 20<<10)
	for _, x := range []struct {
		ahead    int64
		walks    int
		apart    time.Duration
		requests int
		most     time.Duration
	}{
		{4 << 20, 8, 30 * time.Millisecond, 2000, 8 * time.Second},
		{8 << 20, 4, 30 * time.Millisecond, 600, 3 * time.Second},
		{0, 2, 300 * time.Millisecond, 200, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ranges := objstore.NewRanges(farStore{c.store}, objstore.RangesOptions{AheadBytes: x.ahead})
			defer ranges.Close()
			c.takeRequests()
			begun := time.Now()
			var wg sync.WaitGroup
			for i := range x.walks {
				wg.Go(func() {
					time.Sleep(time.Duration(i) * x.apart)
					c.timeScan(t, ranges, 0)
				})
			}
			wg.Wait()
			took, requests := time.Since(begun), len(c.takeRequests())
			t.Logf("%d walks over %d blocks with %d MiB: %v, %d requests", x.walks, len(c.entries), x.ahead>>20, took, requests)
			if took > x.most || requests > x.requests {
				t.Errorf("at most %v and %d requests were expected", x.most, x.requests)
			}
		})
	}
}

// TestSlowColdScan checks that a slow reader whose prefetched chunks expire does not fall back to
// reading one block at a time.
func TestSlowColdScan(t *testing.T) {
	c := newColdSegmentOf(t, objstore.RangesOptions{}, 2000, 20<<10)
	for _, pause := range []time.Duration{15 * time.Millisecond, 30 * time.Millisecond, 100 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			ranges := objstore.NewRanges(farStore{c.store}, objstore.RangesOptions{})
			defer ranges.Close()
			c.takeRequests()
			took, own := c.timeScan(t, ranges, pause), time.Duration(len(c.entries))*pause
			requests := len(c.takeRequests())
			t.Logf("a walk that takes %v itself: %v, %d requests", own, took, requests)
			if took > own+own/20 || requests > 300 {
				t.Error("the scan waited for the store")
			}
		})
	}
}
