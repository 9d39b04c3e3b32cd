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

// TestSchedule checks that the first pass starts at the copy selected by the seed, and that each
// pass reads every copy, even across a compaction.
func TestSchedule(t *testing.T) {
	now := time.Unix(1000, 0)
	r := schedule{interval: time.Minute}
	if _, ok := r.nextDue(now, 5, nil); ok {
		t.Fatal("a copy is due in an empty schedule")
	}
	var seen []uint64
	firsts := []uint64{0, 10, 20, 30}
	for range 6 {
		i, ok := r.nextDue(now, 6, firsts)
		if !ok {
			t.Fatalf("nothing is due after %v", seen)
		}
		seen = append(seen, firsts[i])
		r.advancePast(now, firsts[i], 1, 4)
		if _, ok := r.nextDue(now.Add(14*time.Second), 6, firsts); ok {
			t.Fatal("the next one is due too early")
		}
		now = now.Add(15 * time.Second)
		if len(seen) == 3 {
			firsts = []uint64{0, 20, 30} // 10 was compacted into 0
		}
	}
	if want := []uint64{20, 30, 0, 20, 30, 0}; !slices.Equal(seen, want) {
		t.Fatalf("got order %v, want %v", seen, want)
	}
}

// emptyScrubber returns a scrubber for an empty ledger.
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

// TestIdleScrubberSleeps checks that a scrubber without copies does not treat one as overdue.
func TestIdleScrubberSleeps(t *testing.T) {
	s := emptyScrubber(t)
	s.limit.BytesPerSecond = 1 << 20
	if worked := s.Step(); worked || s.Wait() != emptyPoll {
		t.Errorf("worked: %v; the scrubber waits for %v", worked, s.Wait())
	}
}

// TestScrubSkipsCompactedSegments checks that a missing copy of a compacted segment is neither
// reported nor replaced.
func TestScrubSkipsCompactedSegments(t *testing.T) {
	s := emptyScrubber(t)
	merged := manifest.Recorded{LastSeq: 9, Object: manifest.Object{Name: "segments/gone.seg", Bytes: 100}}
	f, err := s.checkObject(t.Context(), merged, s.throttleRead)
	if f != nil || err != nil || s.store.(*objstore.Mem).Count(objstore.OpPut) != 0 {
		t.Fatalf("%+v, %v", f, err)
	}
	gone := ledger.Copy{ID: tlog.SegmentID(0, 9), File: "data/segments/gone.seg"}
	if f, err := s.checkFile(t.Context(), gone, s.throttleRead); f != nil || err != nil {
		t.Fatalf("%+v, %v", f, err)
	}
}

// TestOnePassAtATime checks that a second concurrent pass is rejected.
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

// TestStepRespectsRateLimit checks that after 5,000 bytes at 1,000 per second, nothing is read for
// 5 s, not even suspects.
func TestStepRespectsRateLimit(t *testing.T) {
	s := emptyScrubber(t)
	now := time.Unix(1000, 0)
	s.host.Now = func() time.Time { return now }
	s.limit.BytesPerSecond = 1000
	if err := s.throttleRead(t.Context(), 5000); err != nil {
		t.Fatal(err)
	}
	s.addSuspect(tlog.SegmentID(0, 9))
	if wait := s.Wait(); wait != 5*time.Second {
		t.Errorf("the scrubber waits for %v", wait)
	}
	if s.Step() {
		t.Error("Step ignored the rate limit")
	}
	if now = now.Add(5 * time.Second); !s.Step() {
		t.Error("Step waited longer than the rate limit requires")
	}
}
