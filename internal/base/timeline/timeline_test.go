package timeline

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsAreMergedAndClipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var line Timeline
		ctx := NewContext(t.Context(), &line)
		start := time.Now()
		at := func(seconds time.Duration) time.Time { return start.Add(seconds * time.Second) }

		first := Begin(ctx, KeyStore)
		time.Sleep(time.Second)
		second, unfinished := Begin(ctx, KeyStore), Begin(ctx, Commit)
		first.End()
		time.Sleep(time.Second)
		second.End()
		time.Sleep(time.Second)
		Begin(ctx, KeyStore).End()
		time.Sleep(time.Second)
		var r Request
		line.Finish(&r)

		time.Sleep(time.Second)
		unfinished.End()
		Begin(ctx, Lookup).End()

		want := []Wait{{KeyStore, at(0), at(2)}, {Commit, at(1), at(4)}, {KeyStore, at(3), at(3)}}
		if !slices.Equal(r.Waits, want) || !slices.Equal(line.waits, want) || r.End != at(4) {
			t.Errorf("got %v until %v, want %v", line.waits, r.End, want)
		}
	})
}

func TestLimitOfOneStageSparesTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for extra := range 3 {
			var line Timeline
			for range maxWaitsPerStage + extra {
				wait := line.Begin(ObjectStore)
				time.Sleep(time.Second)
				wait.End()
			}
			line.Begin(Checkpoint).End()

			var r Request
			line.Finish(&r)
			if len(r.Waits) != maxWaitsPerStage+1 || r.OmittedWaits != extra || r.Waits[maxWaitsPerStage].Stage != Checkpoint {
				t.Fatalf("%d waits beyond the limit: %d are omitted from %v", extra, r.OmittedWaits, r.Waits)
			}
			if last := r.Waits[maxWaitsPerStage-1]; last.End.Sub(last.Start) != time.Second {
				t.Errorf("an omitted wait has extended %v", last)
			}
		}
	})
}

func TestWaitWithoutTimelineAllocatesNothing(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	if n := testing.AllocsPerRun(100, func() { Begin(ctx, Commit).End() }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestEveryStageHasAName(t *testing.T) {
	for s := range numStages + 1 {
		if hasName := s.String() != ""; hasName != (s < numStages) {
			t.Errorf("stage %d is named %q", s, s)
		}
	}
}
