package catchup

import (
	"bytes"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil"
)

// flipBit flips a bit in the middle of a segment chunk. It returns false for other frames.
func (p *bulkPacket) flipBit() bool {
	f, err := parseBulk(p.payload)
	if err != nil || f.kind != bulkChunk {
		return false
	}
	f.data = bytes.Clone(f.data)
	f.data[len(f.data)/2] ^= 4
	p.payload = f.encode()
	return true
}

// TestFetchRepeatsCorruptSegments has one source corrupt every chunk, so the segments must come
// from the other.
func TestFetchRepeatsCorruptSegments(t *testing.T) {
	c := newCopyNet(t, 3)
	taker, leader, liar := c.members[0], c.members[1], c.members[2]
	for range 4 {
		c.segment(8_000, leader, liar)
	}
	c.intercept = func(p bulkPacket) []bulkPacket {
		if p.from == liar.id {
			p.flipBit()
		}
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
	if n := testutil.ToFloat64(taker.s.metrics.refetches); n == 0 {
		t.Error("nothing was refetched")
	}
	if total := segmentBytes(leader.l, 0); c.bytes > 3*total {
		t.Errorf("%d bytes came for %d", c.bytes, total)
	}
}

// TestCorruptSegmentUsesAnotherSource checks that a corrupt segment is retried from the other
// source, although both are equally idle.
func TestCorruptSegmentUsesAnotherSource(t *testing.T) {
	c := newCopyNet(t, 3)
	taker, liar, leader := c.members[0], c.members[1], c.members[2]
	c.segment(8_000, leader, liar)
	c.intercept = func(p bulkPacket) []bulkPacket {
		if p.from == liar.id {
			p.flipBit()
		}
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
	if n := testutil.ToFloat64(taker.s.metrics.refetches); n > 1 {
		t.Errorf("it arrived corrupt %v times", n)
	}
}

// TestFetchRetriesTheOnlySource checks that a corrupt segment is retried from the same source if
// the other is permanently down.
func TestFetchRetriesTheOnlySource(t *testing.T) {
	c := newCopyNet(t, 3)
	taker, leader, gone := c.members[0], c.members[1], c.members[2]
	c.segment(8_000, leader)
	corrupted := false
	c.intercept = func(p bulkPacket) []bulkPacket {
		if p.to == gone.id {
			return nil
		}
		corrupted = corrupted || p.flipBit()
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
	if n := testutil.ToFloat64(taker.s.metrics.refetches); n != 1 {
		t.Errorf("it arrived corrupt %v times", n)
	}
}

// TestFetchDropsForgedResponses sends forged responses before each real one. They must be counted
// and otherwise ignored.
func TestFetchDropsForgedResponses(t *testing.T) {
	c := newCopyNet(t, 3)
	taker, leader, other := c.members[0], c.members[1], c.members[2]
	for range 3 {
		c.segment(8_000, leader, other)
	}
	sent := 0
	c.intercept = func(p bulkPacket) []bulkPacket {
		f, err := parseBulk(p.payload)
		if err != nil || p.to != taker.id {
			return []bulkPacket{p}
		}
		hostile := func(from uint64, change func(*bulkFrame)) bulkPacket {
			g := f
			g.data = bytes.Clone(f.data)
			change(&g)
			sent++
			return bulkPacket{from, taker.id, g.encode()}
		}
		return []bulkPacket{
			hostile(leader.id^other.id^p.from, func(g *bulkFrame) { // from the wrong member
				if len(g.data) > 0 {
					g.data[0] ^= 1
				}
			}),
			hostile(p.from, func(g *bulkFrame) { g.id += 1 << 40 }), // never requested
			hostile(p.from, func(g *bulkFrame) { g.id -= 500 }),     // for an earlier process
			{p.from, taker.id, []byte("nonsense")},
			{p.from, taker.id, p.payload[:len(p.payload)-1-len(f.data)]},
			p,
			p, // a duplicate
		}
	}
	taker.fetchFrom(leader)
	c.fetch(taker)
	c.checkSame(taker, leader)
	if n := int(testutil.ToFloat64(taker.s.metrics.dropped.WithLabelValues("not asked for"))); n < sent {
		t.Errorf("%d responses were dropped, at least %d were sent", n, sent)
	}
	if n := int(testutil.ToFloat64(taker.s.metrics.dropped.WithLabelValues("malformed"))); n < sent/3 {
		t.Errorf("%d malformed frames were counted", n)
	}
	if n := testutil.ToFloat64(taker.s.metrics.refetches); n != 0 {
		t.Errorf("%v segments were spoiled", n)
	}
}

// TestFetchDropsWrongResponses has one source respond with wrong offsets, lengths, kinds or bytes,
// so the other must supply the segments.
func TestFetchDropsWrongResponses(t *testing.T) {
	for name, change := range map[string]func(f *bulkFrame){
		"offset":    func(f *bulkFrame) { f.offset += testChunk },
		"short":     func(f *bulkFrame) { f.data = f.data[:len(f.data)-1] },
		"long":      func(f *bulkFrame) { f.data = append(bytes.Clone(f.data), 1) },
		"empty":     func(f *bulkFrame) { f.data = nil },
		"kind":      func(f *bulkFrame) { f.kind, f.total = bulkManifest, 1<<20 },
		"rejection": func(f *bulkFrame) { f.kind = bulkRejection },
		"constant":  func(f *bulkFrame) { f.data = make([]byte, len(f.data)) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopyNet(t, 3)
			taker, leader, liar := c.members[0], c.members[1], c.members[2]
			for range 3 {
				c.segment(4_000, leader, liar)
			}
			c.intercept = func(p bulkPacket) []bulkPacket {
				if f, err := parseBulk(p.payload); err == nil && f.kind == bulkChunk && p.from == liar.id {
					change(&f)
					p.payload = f.encode()
				}
				return []bulkPacket{p}
			}
			taker.fetchFrom(leader)
			c.fetch(taker)
			c.checkSame(taker, leader)
		})
	}
}

// TestFetchSkipsUselessManifests checks that a truncated, modified or outdated manifest is
// requested again.
func TestFetchSkipsUselessManifests(t *testing.T) {
	for name, change := range map[string]func(f *bulkFrame){
		"checksum":  func(f *bulkFrame) { f.sum++ },
		"length":    func(f *bulkFrame) { f.total = f.offset + uint64(len(f.data)) },
		"bytes":     func(f *bulkFrame) { f.data = bytes.Clone(f.data); f.data[0] ^= 1 },
		"offset":    func(f *bulkFrame) { f.offset++; f.total++ },
		"rejection": func(f *bulkFrame) { f.kind = bulkRejection },
		"nothing":   func(f *bulkFrame) { f.data = nil },
	} {
		t.Run(name, func(t *testing.T) {
			c := newCopyNet(t, 3)
			taker, liar, leader := c.members[0], c.members[1], c.members[2]
			for range 3 {
				c.segment(4_000, leader, liar)
			}
			n := 0
			c.intercept = func(p bulkPacket) []bulkPacket {
				if f, err := parseBulk(p.payload); err == nil && f.kind == bulkManifest && p.from == liar.id {
					if n++; n%2 == 0 || name != "bytes" {
						change(&f)
					}
					p.payload = f.encode()
				}
				return []bulkPacket{p}
			}
			taker.fetchFrom(liar)
			c.fetch(taker)
			c.checkSame(taker, leader)
		})
	}
	t.Run("old", func(t *testing.T) {
		c := newCopyNet(t, 3)
		taker, lagging, leader := c.members[0], c.members[1], c.members[2]
		c.segment(4_000, leader, lagging)
		c.segment(4_000, leader)
		index, _, _ := leader.l.SealPoint()
		taker.s.SetGoal(Goal{From: lagging.id, Index: index, Peers: taker.others()})
		c.fetch(taker)
		c.checkSame(taker, leader)
	})
}
