package tier

import (
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestSchedule: the first pass begins at the copy that the seed decides, and each pass reads every copy, also when one is merged.
func TestSchedule(t *testing.T) {
	now := time.Unix(1000, 0)
	r := schedule{interval: time.Minute}
	if _, ok := r.next(now, 5, nil); ok {
		t.Fatal("there is nothing")
	}
	var seen []uint64
	firsts := []uint64{0, 10, 20, 30}
	for range 6 {
		i, ok := r.next(now, 6, firsts)
		if !ok {
			t.Fatalf("nothing is due after %v", seen)
		}
		seen = append(seen, firsts[i])
		r.advance(now, firsts[i], 1, 4)
		if _, ok := r.next(now.Add(14*time.Second), 6, firsts); ok {
			t.Fatal("the next one is due too early")
		}
		now = now.Add(15 * time.Second)
		if len(seen) == 3 {
			firsts = []uint64{0, 20, 30} // 10 was merged into 0
		}
	}
	if want := []uint64{20, 30, 0, 20, 30, 0}; !slices.Equal(seen, want) {
		t.Fatalf("it goes %v, not %v", seen, want)
	}
}

// emptyScrubber returns the scrubber of a node whose ledger is empty.
func emptyScrubber(t *testing.T) *Scrubber {
	t.Helper()
	l, err := ledger.Open(ledger.Options{FS: vfs.NewMem(), Dir: "data", ClusterID: "000000000000000000000000000000c1", Manual: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	host := &Host{Now: time.Now, Logger: slog.New(slog.DiscardHandler), Manual: true, Ledger: func() *ledger.Ledger { return l }}
	return NewScrubber(host, nil, ScrubOptions{Store: objstore.NewMem(objstore.MemOptions{})})
}

// TestScrubSkipsMergedSegments: a missing copy of a merged segment is no finding, and is not replaced.
func TestScrubSkipsMergedSegments(t *testing.T) {
	s := emptyScrubber(t)
	merged := manifest.Recorded{LastSeq: 9, Object: manifest.Object{Name: "segments/gone.seg", Bytes: 100}}
	f, err := s.checkObject(t.Context(), merged, s.pace)
	if f != nil || err != nil || s.store.(*objstore.Mem).Count(objstore.OpPut) != 0 {
		t.Fatalf("%+v, %v", f, err)
	}
	gone := ledger.Copy{ID: tlog.SegmentID(0, 9), File: "data/segments/gone.seg"}
	if f, err := s.checkFile(t.Context(), gone, s.pace); f != nil || err != nil {
		t.Fatalf("%+v, %v", f, err)
	}
}

// TestOnePassAtATime: a second pass is refused while one is under way.
func TestOnePassAtATime(t *testing.T) {
	s := emptyScrubber(t)
	s.passSlot <- struct{}{}
	var busy *nodeapi.Unavailable
	if _, err := s.Pass(t.Context()); !errors.As(err, &busy) || busy.Reason != nodeapi.Overloaded {
		t.Fatalf("a second pass: %v", err)
	}
	<-s.passSlot
	if _, err := s.Pass(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// TestStepKeepsToTheRate: after 5,000 bytes at 1,000 a second nothing is read for 5 s, not even what is suspected of damage.
func TestStepKeepsToTheRate(t *testing.T) {
	s := emptyScrubber(t)
	now := time.Unix(1000, 0)
	s.host.Now = func() time.Time { return now }
	s.limit.BytesPerSecond = 1000
	if err := s.pace(t.Context(), 5000); err != nil {
		t.Fatal(err)
	}
	s.addSuspect(tlog.SegmentID(0, 9))
	if wait := s.Wait(); wait != 5*time.Second {
		t.Errorf("the scrubber waits for %v", wait)
	}
	if s.Step() {
		t.Error("it does not wait")
	}
	if now = now.Add(5 * time.Second); !s.Step() {
		t.Error("it waits for longer")
	}
}
