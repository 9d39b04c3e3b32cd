package vectors

import (
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/tlog"
)

// small returns a ledger with the keys a, c and e in one segment, and one more entry.
func small(tamper ...func(*segment)) *ledger {
	return new(ledger).put("a", "c", "e").seal(tamper...).put("z")
}

// forgeChain adds the forgeries of the segment chain. prove returns a proof for request that uses
// every segment of l.chain, and shows the leaves on both sides of the key "d".
func forgeChain(s *suite, request object, prove func(l *ledger) object) {
	reject := func(name string, l *ledger, reason string) { s.reject("chain: "+name, request, prove(l), reason) }
	recorded := func(change func(*entry)) *ledger {
		l := small()
		change(l.chain[0].record)
		return l
	}
	l := small()
	proof := prove(l)
	forgeSignature(s, request, l, func(note string) any { return proof.with("checkpoint", note) })

	s.rule = "Segment chain"
	s.reject("chain: malformed checkpoint", request, proof.with("checkpoint", origin+"\n"), "fewer than three lines")
	s.reject("chain: as_of beyond the checkpoint", request, proof.with("as_of", 6).with("segments", []any{}), "the proof is as of 6")

	s.rule = "Segment chain 1"
	reject("a put records the segment", recorded(func(e *entry) { e.Op = tlog.OpPut }), "not a segment record")
	reject("record is at another index than its seq", recorded(func(e *entry) { e.Seq++ }), "the response names 3")
	s.reject("chain: index is not the record's seq", request, proof.with("segments.0.entry.index", 4), "the response names 4")
	reject("descriptor has another hash", recorded(func(e *entry) { e.ValueHash = otherHash }), "a different segment")
	reject("descriptor has another length", recorded(func(e *entry) { e.ValueSize++ }), "value of 57 bytes")
	reject("descriptor with a trailing byte", recorded(func(e *entry) { e.setValue(append(e.value, 0)) }), "value of 57 bytes")
	s.reject("chain: descriptor of 3 bytes", request, proof.with("segments.0.value", "AAAA"), "descriptor of 3 bytes")
	reject("segment record with a content type", recorded(func(e *entry) { e.ContentType = "a/b" }), "with content type")
	reject("segment record with a principal", recorded(func(e *entry) { e.Principal = "eve" }), `principal "eve"`)

	s.rule = "Segment chain 2"
	reject("key names another range", recorded(func(e *entry) { e.Key = []byte(tlog.SegmentID(0, 1)) }), "a different segment")
	upper := new(ledger).put(slices.Repeat([]string{"a"}, 10)...).put("e").seal()
	upper.chain[0].record.Key = []byte(strings.ToUpper(string(upper.chain[0].record.Key)))
	reject("key in upper case", upper, "segment id")

	s.rule = "Segment chain 3"
	s.reject("chain: record is not in the ledger", request, proof.with("checkpoint", new(ledger).put("a", "d", "e").seal().put("z").checkpoint()), wrongRoot)

	s.rule = "Segment chain 4"
	reject("segment covers its own record", small(func(s *segment) {
		s.last++
		s.entries = append(s.entries, new(ledger).put("x", "x", "x", "x").entries[3])
	}), "recorded by entry 3")
	reject("fewer entries than seqs", new(ledger).put("a", "d", "e").seal(func(s *segment) { s.entries = slices.Delete(s.entries, 1, 2) }),
		"descriptor of 2 entries")
	reject("first_seq above last_seq", small(func(s *segment) { s.first = 3 }), "segment id")

	s.rule = "Segment chain 5"
	s.reject("chain: as_of after the first segment", request, proof.with("as_of", 4), "want a segment that ends before entry 4")
	s.reject("chain: as_of inside the first segment", request, proof.with("as_of", 2), "want a segment that ends before entry 2")
	gap := new(ledger).put("a", "e").seal().put("d").seal().put("c", "f").seal()
	gap.chain = slices.Delete(gap.chain, 1, 2)
	reject("gap between segments", gap, "want a segment that ends before entry 4")
	overlap := new(ledger).put("a", "e", "c", "f").seal()
	overlap.chain = slices.Insert(overlap.chain, 0, overlap.recordSegment(2, 3))
	reject("overlapping segments", overlap, "want a segment that ends before entry 2")

	s.rule = "Segment chain 6"
	moved := func(i int, seq uint64) func(*segment) {
		return func(s *segment) {
			e := *s.entries[i]
			e.Seq, s.entries[i] = seq, &e
		}
	}
	reject("leaf after the segment's range", small(moved(2, 3)), "entry 3 is not in segment")
	reject("leaf before the segment's range", new(ledger).put("a", "e").seal().put("c", "f").seal(moved(1, 1)), "entry 1 is not in segment")

	s.rule = "Records"
	invalid := new(ledger).put("a", "c", "e")
	invalid.entries[2].rewrite = func(b []byte) []byte { return append(b, 0) }
	reject("leaf with a trailing byte", invalid.seal(), "inconsistent field lengths")

	// The left neighbor of "d" is a segment record that is not part of the chain.
	neighbor := func(change func(*entry)) *ledger {
		l := new(ledger).put("e").seal()
		change(l.chain[0].record)
		l.chain = []*segment{l.recordSegment(0, 1)}
		return l
	}
	for _, key := range []string{"0-0", strings.ToUpper(tlog.SegmentID(0, 10)), "0000000000000001-0000000000000000"} {
		reject("leaf is a segment record with the key "+key, neighbor(func(e *entry) { e.Key = []byte(key) }), "segment id")
	}
	reject("leaf is a segment record with a value of 57 bytes", neighbor(func(e *entry) { e.ValueSize++ }), "value of 57 bytes")
}
