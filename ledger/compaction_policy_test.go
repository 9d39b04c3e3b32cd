package ledger

import (
	"math"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

func partsOfSizes(sizes ...uint64) (parts []planSegment) {
	for i, n := range sizes {
		parts = append(parts, planSegment{manifest.Range{FirstSeq: uint64(i) * 10, LastSeq: uint64(i)*10 + 9}, n, true})
	}
	return parts
}

func TestPlan(t *testing.T) {
	limits := compactionLimits{FanIn: 4, MaxFanIn: 8, MaxBytes: 1000, MaxEntries: 1 << 20}
	for _, c := range []struct {
		name  string
		sizes []uint64
		from  int
		n     int
	}{
		{"too few", []uint64{10, 10, 10}, 0, 0},
		{"four alike", []uint64{10, 10, 10, 10}, 0, 4},
		{"as many as may be", []uint64{10, 10, 10, 10, 10, 10, 10, 10, 10}, 0, 8},
		{"not the large one", []uint64{100, 10, 12, 9, 10}, 1, 4},
		{"a large one beside small ones", []uint64{100, 1, 1, 1}, 0, 0},
		{"the small ones first", []uint64{90, 100, 80, 90, 10, 11, 12, 10}, 4, 4},
		{"small ones between", []uint64{100, 1, 100, 1, 90, 2, 100}, 0, 7},
		{"no more than the limit", []uint64{300, 300, 300, 300}, 0, 0},
	} {
		got := planCompaction(partsOfSizes(c.sizes...), limits, 1)
		want := []manifest.Range{}
		if c.n > 0 {
			want = append(want, manifest.Range{FirstSeq: uint64(c.from) * 10, LastSeq: uint64(c.from+c.n)*10 - 1})
		}
		if len(got) != len(want) || len(got) > 0 && got[0] != want[0] {
			t.Errorf("%s: %v, want %v", c.name, got, want)
		}
	}
}

// TestPlanConverges feeds segments of random sizes and runs all planned merges. Few segments must
// remain, write amplification must be logarithmic, and no merge may include an ineligible segment
// or exceed the size limit.
func TestPlanConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		fanIn := rapid.IntRange(2, 5).Draw(t, "fan-in")
		limits := compactionLimits{FanIn: fanIn, MaxFanIn: MaxFanIn, MaxBytes: 1 << 30, MaxEntries: 1 << 40}
		var parts []planSegment
		var stored, written uint64
		for i := range rapid.IntRange(1, 300).Draw(t, "segments") {
			size := rapid.Uint64Range(1, 1000).Draw(t, "size")
			parts = append(parts, planSegment{manifest.Range{FirstSeq: uint64(i), LastSeq: uint64(i)}, size, true})
			stored += size
			limits := limits
			if rapid.Bool().Draw(t, "fast") {
				limits.FanIn *= busyFanIn
			}
			for {
				merges := planCompaction(parts, limits, 4)
				if len(merges) == 0 {
					break
				}
				for _, r := range merges {
					from, to := placeOfSeq(parts, r.FirstSeq), placeOfSeq(parts, r.LastSeq)
					whole := planSegment{Range: r, eligible: true}
					for _, p := range parts[from : to+1] {
						whole.bytes += p.bytes
					}
					if n := to - from + 1; n < limits.FanIn || n > limits.MaxFanIn || whole.bytes > limits.MaxBytes {
						t.Fatalf("%d segments of %d bytes are merged", n, whole.bytes)
					}
					written += whole.bytes
					parts = append(append(parts[:from:from], whole), parts[to+1:]...)
				}
			}
		}
		log := 1
		for n := stored; n > 1; n /= 2 {
			log++
		}
		if len(parts) > MaxFanIn || written > uint64(4*log)*stored {
			t.Fatalf("%d segments are left, %d bytes written for %d", len(parts), written, stored)
		}
		if left := planFullCompaction(parts, compactionLimits{MaxFanIn: 64, MaxBytes: 1 << 40, MaxEntries: 1 << 40}, 4); len(parts) > 1 &&
			len(left) == 0 {
			t.Fatalf("of %d segments nothing is left to merge", len(parts))
		}
	})
}

func placeOfSeq(parts []planSegment, seq uint64) int {
	for i := range parts {
		if parts[i].LastSeq >= seq {
			return i
		}
	}
	return -1
}

// TestPlanUnderLoad verifies the figures in docs/internals/aging.md for a stream of
// equal-sized memtables, with wide merges under load and normal merges afterwards.
func TestPlanUnderLoad(t *testing.T) {
	for _, c := range []struct {
		flushes          int
		load, all, plain float64 // merges per entry: under load, in total, and without wide merges
		most, plainMost  int     // peak segment count
	}{
		{5, 0, 1, 0.8, 5, 3},
		{48, 1, 1, 2.6, 17, 7},
		{145, 1, 2, 3.4, 23, 9},
		{480, 1.8, 2, 4.3, 27, 11},
	} {
		load, all, most := mergesOfLoad(c.flushes, busyFanIn*DefaultFanIn)
		_, plain, plainMost := mergesOfLoad(c.flushes, DefaultFanIn)
		if math.Abs(load-c.load)+math.Abs(all-c.all)+math.Abs(plain-c.plain) > 0.15 || most != c.most || plainMost != c.plainMost {
			t.Errorf("%d flushes: merged %.2f times under load and %.2f in all, at most %d segments; without wide merges %.2f, %d",
				c.flushes, load, all, most, plain, plainMost)
		}
	}
}

// mergesOfLoad simulates a stream of equal-sized segments. It returns the merges per entry during
// the load and in total, and the peak segment count.
func mergesOfLoad(flushes, fanIn int) (load, all float64, most int) {
	const size = 35 << 20
	var parts []planSegment
	written := uint64(0)
	merge := func(fanIn int) {
		limits := compactionLimits{FanIn: fanIn, MaxFanIn: MaxFanIn, MaxBytes: 1 << 40, MaxEntries: 1 << 40}
		for {
			merges := planCompaction(parts, limits, 1)
			if len(merges) == 0 {
				return
			}
			from, to := placeOfSeq(parts, merges[0].FirstSeq), placeOfSeq(parts, merges[0].LastSeq)
			whole := planSegment{Range: merges[0], eligible: true}
			whole.bytes = (whole.LastSeq - whole.FirstSeq + 1) * size
			written += whole.bytes
			parts = append(append(parts[:from:from], whole), parts[to+1:]...)
		}
	}
	for i := range uint64(flushes) {
		parts = append(parts, planSegment{manifest.Range{FirstSeq: i, LastSeq: i}, size, true})
		merge(fanIn)
		most = max(most, len(parts))
	}
	stored := float64(flushes * size)
	load = float64(written) / stored
	merge(DefaultFanIn)
	return load, float64(written) / stored, most
}

func TestPace(t *testing.T) {
	at := func(ms int) time.Time { return time.UnixMilli(1_000_000 + int64(ms)) }
	var p compactionPace
	check := func(now int, want bool) {
		t.Helper()
		if got := p.shouldDefer(at(now)); got != want {
			t.Errorf("at %d ms: shouldDefer is %v", now, got)
		}
	}
	const took = 300 * time.Millisecond // 1.8 s is the smallest gap that is not busy
	check(0, false)
	p.recordFlush(at(0), took, 1000, 1000)
	check(1, false) // one flush is not enough
	p.recordFlush(at(1000), took, 1000, 1000)
	check(1001, true)
	check(2999, true)
	check(3000, false) // the next one is overdue
	p.recordFlush(at(2800), took, 1000, 1000)
	check(2801, false)
	p.recordFlush(at(4599), took, 1000, 1000)
	check(4599, true)
	p.recordFlush(at(4700), took/50, 1000, 1000) // the flusher has little to do
	check(4701, false)
	p.recordFlush(at(4730), took, 1000, 1000)
	check(4731, true)
	check(4790, false)
	p.recordFlush(at(34_729), 20*time.Second, 1000, 1000) // a slow machine
	check(34_730, true)
	p.recordFlush(at(64_729), 20*time.Second, 1000, 1000)
	check(64_730, false) // the gap exceeds maxFill
}

// TestPaceWithOverwrites checks that compactions are not deferred for a load that keeps writing the
// same keys.
func TestPaceWithOverwrites(t *testing.T) {
	for keys, want := range map[uint64]bool{1000: true, 251: true, 250: false, 1: false} {
		var p compactionPace
		now := time.UnixMilli(1_000_000)
		for range 2 {
			now = now.Add(time.Second)
			p.recordFlush(now, 300*time.Millisecond, 1000, keys)
		}
		if got := p.shouldDefer(now); got != want {
			t.Errorf("%d keys in 1,000 entries: shouldDefer is %v", keys, got)
		}
	}
}

func TestPlanFitsTheDisk(t *testing.T) {
	const size = 1 << 20
	need := func(segments uint64) uint64 { return compactionNeed(segments*size, segments*10) }
	span := func(from, to uint64) manifest.Range { return manifest.Range{FirstSeq: 10 * from, LastSeq: 10*to - 1} }
	for name, c := range map[string]struct {
		space              uint64
		pending, abandoned []manifest.Range
		want               []manifest.Range
	}{
		"all fit":                 {space: need(8), want: []manifest.Range{span(0, 8)}},
		"a byte is missing":       {space: need(8) - 1, want: []manifest.Range{span(0, 7)}},
		"fewer than the fan-in":   {space: need(3), want: []manifest.Range{span(0, 3)}},
		"no two fit":              {space: need(2) - 1},
		"a pending one counts":    {space: need(7), pending: []manifest.Range{span(0, 4)}},
		"unless it cannot start":  {space: need(3), pending: []manifest.Range{span(0, 4)}, want: []manifest.Range{span(4, 7)}},
		"abandoned after a fault": {space: need(8), abandoned: []manifest.Range{span(0, 4)}, want: []manifest.Range{span(4, 8)}},
		"abandoned for its size":  {space: need(3), abandoned: []manifest.Range{span(0, 8)}, want: []manifest.Range{span(0, 3)}},
	} {
		p, state := &partition{compactions: c.pending}, new(manifest.State)
		for i := range uint64(8) {
			r := span(i, i+1)
			p.recorded = append(p.recorded, manifest.Recorded{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq})
			state.Segments = append(state.Segments, manifest.Segment{FirstSeq: r.FirstSeq, LastSeq: r.LastSeq, Bytes: size})
		}
		planner := compactionPlanner{opts: new(Options{}.withDefaults())}
		planner.planDue(p, state) // A plan for another limit must not be reused.
		for _, r := range c.abandoned {
			planner.postpone(r)
		}
		planner.space.Store(2 * c.space)
		if got := planner.planDue(p, state); !slices.Equal(got, c.want) {
			t.Errorf("%s: planned %v, want %v", name, got, c.want)
		}
	}
}
