package node

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

func TestSyncTimer(t *testing.T) {
	now := time.Unix(1, 0)
	timer := &syncTimer{opts: &Options{Now: func() time.Time { return now }, Heartbeat: 100 * time.Millisecond, ElectionMaxTicks: 10}}
	wait := func(d time.Duration) {
		for range d / timer.opts.Heartbeat {
			now = now.Add(timer.opts.Heartbeat)
			timer.tick()
		}
	}
	wantStalled := func(situation string, want bool) {
		t.Helper()
		if got := timer.speed(); got.isStalled != want {
			t.Errorf("%s: %+v", situation, got)
		}
	}
	wait(time.Minute)
	wantStalled("an idle log", false)
	timer.begin()
	now = now.Add(time.Minute)
	wait(minStallTime - timer.opts.Heartbeat)
	wantStalled("a paused process", false)
	wait(timer.opts.Heartbeat)
	wantStalled("a long sync", true)
	timer.recordSync(1)
	wantStalled("the start of the next sync", true)
	timer.recordSync(1)
	wantStalled("a quick sync", false)
	for i := 2; i <= longSyncs; i++ {
		wait(minStallTime * 9 / 10)
		for range 1 + typicalSamples {
			timer.recordSync(1)
		}
		wantStalled("short freezes between quick syncs", i == longSyncs)
	}
	if got := timer.speed().peak; got != minStallTime/2 {
		t.Errorf("a disk that has recovered reports a peak of %v", got)
	}

	timer.suspect(time.Second)
	for _, c := range []struct {
		bytes int64
		want  diskSpeed
	}{
		{100, diskSpeed{isSuspect: true, typical: 400 * time.Millisecond}},
		{16 * sampleBytes, diskSpeed{typical: 25 * time.Millisecond}},
	} {
		timer.begin()
		for range typicalSamples {
			now = now.Add(400 * time.Millisecond)
			timer.recordSync(c.bytes)
		}
		timer.stop()
		wait(2 * peakWindow)
		if got := timer.speed(); got != c.want {
			t.Errorf("syncs of %d bytes give %+v, want %+v", c.bytes, got, c.want)
		}
	}
}

func TestStalledLogWriterQueuesFewReplies(t *testing.T) {
	w := &logWriter{syncs: &syncTimer{opts: &Options{Now: time.Now}}}
	for range 2 * maxQueuedReplies {
		w.push(raft.Ready{AfterSync: make([]raft.Message, 1)})
	}
	w.push(raft.Ready{Entries: make([]raft.Entry, 1), HardState: new(raft.HardState)})
	if group, _ := w.pop(); len(group.afterSync) != maxQueuedReplies || len(group.entries) != 1 {
		t.Errorf("the group has %d replies and %d entries", len(group.afterSync), len(group.entries))
	}
}

// TestImpairmentFitsTheReleasedEncoding checks that an impaired member and a mere suspect stay distinct.
func TestImpairmentFitsTheReleasedEncoding(t *testing.T) {
	const releasedBytes = 10
	for _, sent := range []diskSpeed{{}, {isSuspect: true}, {isImpaired: true, typical: time.Millisecond}} {
		encoded := sent.append(nil)
		r := newRequestReader(encoded)
		got := readDiskSpeed(&r)
		isSuspect := sent.isSuspect || sent.isImpaired
		if len(encoded) != releasedBytes || got.isImpaired != sent.isImpaired || got.isSuspect != isSuspect {
			t.Errorf("%+v arrives as %+v, in %d bytes", sent, got, len(encoded))
		}
	}
}
