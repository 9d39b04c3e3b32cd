package vectors

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A stateDraft is a state proof whose hashes are still to be computed.
type stateDraft struct {
	ledger       *ledger
	size, sorted uint64
	entries      []*entry
	parts        []stateproof.Part
	spans        []stateproof.Span
	values       []stateproof.Value
}

// draft starts a proof of the first size entries, with its tail.
func (l *ledger) draft(size uint64) stateDraft {
	return stateDraft{ledger: l, size: size, sorted: l.asOf(), entries: slices.Clone(l.entries[min(l.asOf(), size):size])}
}

// show adds a part with the leaves of s at the given ordinals.
func (d stateDraft) show(s *segment, ordinals ...uint64) stateDraft {
	part := stateproof.Part{RecordSeq: s.record.Seq, Ordinals: ordinals}
	for _, i := range ordinals {
		part.Records = append(part.Records, s.entries[i].encode())
	}
	if len(ordinals) > 0 {
		part.Hashes = must(merkle.MultiProof(ordinals, s.size(), s.node))
	}
	d.parts, d.entries = append(slices.Clip(d.parts), part), append(slices.Clip(d.entries), s.record)
	return d
}

// showBlock adds a part with one block of a filter.
func (d stateDraft) showBlock(s *segment, f *keyFilter, index uint64) stateDraft {
	d = d.show(s)
	part := &d.parts[len(d.parts)-1]
	part.BlockIndexes, part.Blocks, part.FilterSeq = []uint64{index}, []stateproof.Block{f.blocks[index]}, f.record.Seq
	part.BlockHashes = must(merkle.MultiProof(part.BlockIndexes, uint64(len(f.blocks)), f.node))
	d.entries = append(d.entries, f.record)
	return d
}

func (d stateDraft) span(start, end string) stateDraft {
	d.spans = []stateproof.Span{{Start: []byte(start), End: []byte(end)}}
	return d
}

func (d stateDraft) without(seqs ...uint64) stateDraft {
	d.entries = slices.DeleteFunc(slices.Clone(d.entries), func(e *entry) bool { return slices.Contains(seqs, e.Seq) })
	return d
}

// bytes returns the proof, after applying tamper to a copy of it.
func (d stateDraft) bytes(tamper ...func(*stateproof.Proof)) []byte {
	p := &stateproof.Proof{Checkpoint: d.ledger.checkpoint(), Size: d.size, Sorted: d.sorted, Parts: d.parts, Spans: d.spans, Values: d.values}
	var seqs []uint64
	for _, e := range slices.Compact(slices.SortedFunc(slices.Values(d.entries), func(a, b *entry) int { return cmp.Compare(a.Seq, b.Seq) })) {
		shown := stateproof.Entry{Record: e.encode()}
		if e.Op == tlog.OpSegment {
			shown.Descriptor = e.value
		}
		p.Entries, seqs = append(p.Entries, shown), append(seqs, e.Seq)
	}
	if seqs != nil {
		p.Hashes = must(merkle.MultiProof(seqs, d.ledger.size(), d.ledger.node))
	}
	p = must(stateproof.Decode(p.Append(nil)))
	for _, change := range tamper {
		change(p)
	}
	return p.Append(nil)
}

func (d stateDraft) text(tamper ...func(*stateproof.Proof)) string { return b64(d.bytes(tamper...)) }

// A keyFilter is the filter of a segment, with the entry that records it.
type keyFilter struct {
	blocks []stateproof.Block
	record *entry
}

func (f *keyFilter) node(level uint, index uint64) (merkle.Hash, error) {
	if level == 0 {
		return merkle.LeafHash(f.blocks[index][:]), nil
	}
	return merkle.NodeHash(must(f.node(level-1, 2*index)), must(f.node(level-1, 2*index+1))), nil
}

func (f *keyFilter) indexOf(key string) uint64 {
	return new(stateproof.DigestOf([]byte(key))).BlockIndex(uint64(len(f.blocks)))
}

// recordFilter records the filter of s, after applying tamper to its entry.
func (l *ledger) recordFilter(s *segment, tamper ...func(*entry)) *keyFilter {
	f := &keyFilter{blocks: make([]stateproof.Block, stateproof.FilterBlocks(s.size()))}
	for _, e := range s.entries {
		if e.Op != tlog.OpSegment {
			f.blocks[f.indexOf(string(e.Key))].Add(new(stateproof.DigestOf(e.Key)))
		}
	}
	record := stateproof.FilterRecord{Segment: must(tlog.ParseDescriptor(s.record.value)), Root: must(merkle.RootAt(uint64(len(f.blocks)), f.node))}
	f.record = l.append(tlog.OpDelete, record.Key(), nil)
	f.record.Principal = stateproof.FilterPrincipal
	for _, change := range tamper {
		change(f.record)
	}
	return f
}

func versionsRequest(key string) object { return object{"key_b64": b64(key)} }

// versionsResult returns the newest n versions of key among the first size entries.
func (l *ledger) versionsResult(key string, size uint64, n int, isAll bool) object {
	return l.result(object{"as_of": decimal(size), "all": isAll, "records": listOf(l.versions(key, size)[:n], (*entry).describe)})
}

func stateProofVectors(s *suite) {
	stateKeyVectors(s)
	stateChainVectors(s)
	stateFilterVectors(s)
	stateRangeVectors(s)
	stateEncodingVectors(s)
}

const undecided = "may omit a version"

func stateKeyVectors(s *suite) {
	l := sample()
	newer, older, now := l.chain[0], l.chain[1], l.draft(23)
	s.rule = "Versions of a key"
	s.accept("newest version in a segment", versionsRequest("m"), now.show(newer, 2, 3).text(), l.versionsResult("m", 23, 1, false))
	s.accept("newest versions in the tail", versionsRequest("t"), now.text(), l.versionsResult("t", 23, 2, false))
	s.accept("delete in the tail", versionsRequest("k"), now.text(), l.versionsResult("k", 23, 1, false))
	s.accept("all versions, in the tail and both segments", versionsRequest("d"), now.show(newer, 0, 1, 2).show(older, 1, 2, 3).text(),
		l.versionsResult("d", 23, 3, true))
	s.accept("versions up to a gap", versionsRequest("m"), now.show(newer, 2, 3, 4, 6, 7).show(older, 5, 6).text(), l.versionsResult("m", 23, 2, false))
	s.accept("absent", versionsRequest("c"), now.show(newer, 0, 1).show(older, 1, 2).text(), l.versionsResult("c", 23, 0, true))
	s.accept("absent at the start of a segment", versionsRequest("a"), now.show(newer, 0, 1).show(older, 0).text(), l.versionsResult("a", 23, 0, true))
	s.accept("absent at the end of both segments", versionsRequest("\xff\xff"), now.show(newer, 9).show(older, 7).text(),
		l.versionsResult("\xff\xff", 23, 0, true))
	s.accept("the key of a segment record is absent", versionsRequest(string(newer.record.Key)), now.show(newer, 0, 1).show(older, 0).text(),
		l.versionsResult(string(newer.record.Key), 23, 0, true))
	s.accept("as of the middle of a segment", versionsRequest("m"), l.draft(12).show(newer, 4, 5).text(), l.versionsResult("m", 12, 1, false))
	s.accept("a part after N needs no leaves", versionsRequest("b"), l.draft(8).show(newer).show(older, 0).text(), l.versionsResult("b", 8, 1, false))
	s.accept("as of the middle of the tail", versionsRequest("t"), l.draft(21).text(), l.versionsResult("t", 21, 1, false))
	s.reject("older version as the newest", versionsRequest("m"), now.show(newer, 2, 4, 5).text(), undecided)
	s.reject("version without its left neighbor", versionsRequest("m"), now.show(newer, 3).text(), undecided)
	s.reject("gap between the neighbors", versionsRequest("p"), now.show(newer, 6, 8).show(older, 5, 6).text(), undecided)
	s.reject("gap at the end of a segment", versionsRequest("😀"), now.show(newer, 8).show(older, 6, 7).text(), undecided)
	s.reject("newer part without leaves", versionsRequest("b"), now.show(newer).show(older, 0).text(), undecided)
	s.reject("absence without the oldest segment", versionsRequest("b"), now.show(newer, 0, 1).text(), undecided)
	s.reject("absence without parts", versionsRequest("b"), now.text(), undecided)

	s.rule = "Rule 7"
	valued := now.show(newer, 2, 3)
	valued.values = []stateproof.Value{{Seq: 13, Data: l.entries[13].value}, {Seq: 14, Data: []byte("never used")}}
	s.accept("with its value", versionsRequest("m"), valued.text(), l.versionsResult("m", 23, 1, false).with("value_b64", b64(l.entries[13].value)))
	s.reject("with another value", versionsRequest("m"), valued.text(func(p *stateproof.Proof) { p.Values[0].Data[0] ^= 1 }), "value")
}

func stateChainVectors(s *suite) {
	l := sample()
	newer, older, now := l.chain[0], l.chain[1], l.draft(23)
	request, valid := versionsRequest("b"), now.show(newer, 0, 1).show(older, 0)
	reject := func(name, reason string, tamper func(*stateproof.Proof)) {
		s.reject(name, request, valid.text(tamper), reason)
	}
	s.rule = "Rule 1"
	reject("state beyond the checkpoint", "the proof covers 24", func(p *stateproof.Proof) { p.Size++ })
	reject("sorted beyond the checkpoint", "the proof covers 24", func(p *stateproof.Proof) { p.Sorted = 24 })
	s.rule = "Rule 2"
	reject("altered entry", "give root", func(p *stateproof.Proof) { p.Entries[2].Record[17] ^= 1 })
	reject("entries out of order", "out of order", func(p *stateproof.Proof) { slices.Reverse(p.Entries) })
	reject("extra hash of the ledger tree", "hashes, want", func(p *stateproof.Proof) { p.Hashes = append(p.Hashes, otherHash) })
	reject("altered descriptor", "does not record segment", func(p *stateproof.Proof) { p.Entries[0].Descriptor[55] ^= 1 })
	// Each of these ledgers records an invalid segment, so the hashes of its proof are right.
	absent := func(l *ledger, ordinals ...uint64) string {
		return l.draft(l.size()).show(l.chain[0], ordinals...).text()
	}
	renamed := new(ledger).put("a", "c").seal()
	renamed.chain[0].record.Key = []byte(tlog.SegmentID(0, 0))
	s.reject("segment record with another id", request, absent(renamed, 0, 1), "does not record segment")
	short := new(ledger).put("a", "b").seal(func(g *segment) { g.entries = g.entries[:1] })
	s.reject("segment with fewer leaves than seqs", request, absent(short, 0), "does not match the seqs")
	early := new(ledger).put("a", "c").seal(func(g *segment) { g.last, g.entries = 2, append(g.entries, g.entries[1]) })
	s.reject("segment that ends with its own record", request, absent(early, 0, 1), "does not record segment")
	s.rule = "Rule 3"
	s.reject("tail omits a version", versionsRequest("t"), now.without(21).text(), "the tail has 4")
	s.reject("tail ends early", versionsRequest("k"), now.without(22).show(newer, 1, 2).text(), "the tail has 4")
	s.rule = "Rule 4"
	s.reject("first part is missing", versionsRequest("f"), now.show(older, 2, 3).text(), "want one that ends before entry 18")
	s.reject("parts out of order", request, now.show(older, 0).show(newer, 0, 1).text(), "want one that ends before entry 18")
	s.reject("segment record is not proven", request, valid.without(8).text(), "entry 8 is not proven")
	reject("part names a put", "not a segment record", func(p *stateproof.Proof) { p.Parts[0].RecordSeq = 19 })
	s.rule = "Rule 5"
	reject("altered leaf", "give root", func(p *stateproof.Proof) { p.Parts[1].Records[0][17] ^= 1 })
	reject("hashes without leaves", "no leaves", func(p *stateproof.Proof) { p.Parts[1].Records = nil })
	s.reject("ordinals that hide a gap", versionsRequest("m"), now.show(newer, 2, 4).text(func(p *stateproof.Proof) { p.Parts[0].Ordinals[1] = 3 }), "")
	foreign := new(ledger).put("a").seal().put("b").seal(func(g *segment) { g.entries[1] = g.ledger.entries[0] })
	s.reject("leaf outside its segment", versionsRequest("a"), foreign.draft(4).show(foreign.chain[0], 0, 1).text(), "is outside it")

	s.rule = "Views"
	request = request.with("earlier", valid.text())
	held := valid.without(8, 18, 19, 20, 21, 22)
	s.accept("nothing new", request, held.text(), l.versionsResult("b", 23, 1, false))
	s.accept("entries that are sent again", request, valid.text(), l.versionsResult("b", 23, 1, false))
	s.reject("hashes without entries", request, held.text(func(p *stateproof.Proof) { p.Hashes = []merkle.Hash{otherHash} }), "no leaves")
	shorter := sample()
	shorter.entries = shorter.entries[:18]
	late := stateDraft{ledger: shorter, size: 18, sorted: 18}.show(newer, 0, 1).show(older, 0).without(8, 18)
	s.reject("held record beyond the checkpoint", request, late.text(), "entry 18 is not proven")
	l.put("b")
	s.accept("longer tail", request, l.draft(24).without(18, 19, 20, 21, 22).text(), l.versionsResult("b", 24, 1, false))
	s.reject("longer tail without its new entry", request, l.draft(24).show(newer, 0, 1).show(older, 0).without(23).text(), "the tail has 5")
}

func stateFilterVectors(s *suite) {
	build := func(tamper ...func(*entry)) (*ledger, *keyFilter) {
		l := new(ledger).put("key 7", "old").seal()
		for i := range 100 {
			l.put(fmt.Sprint("key ", i))
		}
		return l.seal(), l.recordFilter(l.chain[0], tamper...)
	}
	prove := func(l *ledger, f *keyFilter, block uint64, ordinals ...uint64) stateDraft {
		return l.draft(l.size()).showBlock(l.chain[0], f, block).show(l.chain[1], ordinals...)
	}
	l, f := build()
	request, valid := versionsRequest("old"), prove(l, f, f.indexOf("old"), 0, 1)
	s.rule = "Filters"
	s.accept("filter excludes the key from a newer segment", request, valid.text(), l.versionsResult("old", l.size(), 1, true))
	s.accept("filter proves absence", versionsRequest("zoë"), prove(l, f, f.indexOf("zoë"), 1).text(), l.versionsResult("zoë", l.size(), 0, true))
	hidden := prove(l, f, f.indexOf("key 7"), 0)
	s.reject("filter does not exclude the key", versionsRequest("key 7"), hidden.text(), undecided)
	s.reject("block of another key", versionsRequest("key 7"), prove(l, f, (f.indexOf("key 7")+1)%4, 0).text(), undecided)
	s.reject("filter for a range", rangeRequest("old", "old\x00"), valid.span("old", "old\x00").text(), "more keys")
	s.rule = "Rule 6"
	s.reject("cleared block", versionsRequest("key 7"), hidden.text(func(p *stateproof.Proof) { p.Parts[0].Blocks[0] = stateproof.Block{} }), "give root")
	s.reject("part names no filter record", request, valid.text(func(p *stateproof.Proof) { p.Parts[0].FilterSeq-- }), "does not record its filter")
	s.reject("filter record is not proven", request, valid.text(func(p *stateproof.Proof) { p.Parts[0].FilterSeq = 5 }), "entry 5 is not proven")
	const rootAt = len(stateproof.FilterPrefix) + 34
	for _, c := range []struct {
		name   string
		tamper func(*entry)
	}{
		{"by a client", func(e *entry) { e.Principal = "filter" }},
		{"that is a put", func(e *entry) { e.Op = tlog.OpPut }},
		{"of another segment root", func(e *entry) { copy(e.Key[rootAt:], otherHash.String()) }},
		{"of another seq range", func(e *entry) { copy(e.Key[len(stateproof.FilterPrefix):], tlog.SegmentID(1, 101)) }},
		{"in upper case", func(e *entry) { copy(e.Key[rootAt:], bytes.ToUpper(e.Key[rootAt:])) }},
		{"without its prefix", func(e *entry) { e.Key = e.Key[len(stateproof.FilterPrefix):] }},
	} {
		l, f := build(c.tamper)
		s.reject("filter record "+c.name, request, prove(l, f, f.indexOf("old"), 0, 1).text(), "does not record its filter")
	}
}

func stateRangeVectors(s *suite) {
	l := sample()
	newer, older, now := l.chain[0], l.chain[1], l.draft(23)
	result := func(l *ledger, start, end string, size uint64) object {
		return l.rangeResult(start, end, size).without("next").with("start_b64", b64(start))
	}
	page := func(d stateDraft, ordinals ...uint64) stateDraft {
		return d.show(newer, ordinals...).show(older, 5, 6).span("k", "n")
	}
	request, valid := rangeRequest("k", "n"), page(now, 1, 2, 3, 6, 7)
	const gap = "more keys"
	s.rule = "Ranges"
	s.accept("range that skips superseded versions", request, valid.text(), result(l, "k", "n", 23))
	s.accept("range that skips versions after N", request, page(l.draft(11), 1, 2, 3, 5, 6, 7).text(), result(l, "k", "n", 11))
	s.accept("whole ledger", rangeRequest("", ""), now.show(newer, 0, 1, 2, 3, 6, 7, 8, 9).show(older, 0, 1, 2, 3, 4, 5, 6, 7).span("", "").text(),
		result(l, "", "", 23))
	s.accept("range that starts after newer versions", rangeRequest("m", "n"), page(l.draft(12), 4, 5, 6, 7).span("m", "n").text(), result(l, "m", "n", 12))
	s.accept("range that ends with a newest version", request, page(now, 1, 2, 3).span("k", "m\x00").text(), result(l, "k", "m\x00", 23))
	s.accept("first page of a longer range", rangeRequest("k", ""), valid.text(), result(l, "k", "n", 23))
	s.accept("first page in reverse", rangeRequest("", "n").with("reverse", true), valid.text(), result(l, "k", "n", 23))
	s.reject("gap hides a key", request, page(now, 1, 3, 6, 7).text(), gap)
	s.reject("gap hides a newest version", request, page(now, 1, 2, 4, 5, 6, 7).text(), gap)
	s.reject("gap hides the newest version as of N", request, page(l.draft(12), 1, 2, 3, 4, 6, 7).text(), gap)
	s.reject("gap before the first key", request, page(now, 2, 3, 6, 7).text(), gap)
	s.reject("gap after the last shown key", request, page(now, 1, 2, 3, 6).text(), gap)
	s.reject("range ends with a version after N", request, page(l.draft(12), 1, 2, 3).span("k", "m\x00").text(), gap)
	s.reject("gap after a segment record", request, page(now, 0).text(), gap)
	s.reject("range with a part without leaves", request, page(now).text(), gap)
	s.reject("range without the oldest segment", request, now.show(newer, 1, 2, 3, 6, 7).span("k", "n").text(), "no segment covers")
	s.reject("range without a span", request, valid.text(func(p *stateproof.Proof) { p.Spans = nil }), "span")
	s.reject("range with two spans", request, valid.text(func(p *stateproof.Proof) { p.Spans = slices.Repeat(p.Spans, 2) }), "span")
	const otherSpan = "were requested"
	s.reject("span starts late", rangeRequest("e", "n"), valid.text(), otherSpan)
	s.reject("span exceeds the range", rangeRequest("k", "m"), valid.text(), otherSpan)
	s.reject("empty span", request, valid.span("k", "k").text(), otherSpan)
	s.reject("reverse span ends early", rangeRequest("k", "z").with("reverse", true), valid.text(), otherSpan)
	s.reject("reverse span exceeds the range", rangeRequest("l", "n").with("reverse", true), valid.text(), otherSpan)

	for _, principal := range []string{system.IndexPrincipal, ""} {
		l := new(ledger).put("a", system.FenceKey, system.RowPrefix)
		l.entries[1].Principal, l.entries[2].Principal = principal, principal
		proof := l.seal().draft(4).show(l.chain[0], 0, 1).span("", "").text()
		if principal == "" {
			s.reject("range ends at a client's key that resembles a fence", rangeRequest("", ""), proof, gap)
		} else {
			s.accept("range ends at a fence", rangeRequest("", ""), proof, result(l, "", "", 4))
		}
	}
}

func stateEncodingVectors(s *suite) {
	l := sample()
	request, valid := versionsRequest("t"), l.draft(23).bytes()
	body := valid[:len(valid)-1] // without the count of batches
	s.rule = "Encoding"
	s.accept("batches", request, b64(slices.Concat(body, []byte{1, 19, 3})), l.versionsResult("t", 23, 2, false))
	for _, c := range []struct {
		name  string
		proof []byte
	}{
		{"no bytes", nil},
		{"unknown version", slices.Concat([]byte{2}, valid[1:])},
		{"truncated", body},
		{"truncated checkpoint", valid[:20]},
		{"steps that add up to 2^53", l.draft(23).show(l.chain[0], 0, 1).bytes(func(p *stateproof.Proof) { p.Parts[0].Ordinals[1] = 1 << 53 })},
		{"trailing byte", slices.Concat(valid, []byte{0})},
		{"number that is not in its shortest form", slices.Concat(body, []byte{0x80, 0})},
		{"number of 2^53", slices.Concat(body, []byte{1, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x10, 0})},
		{"count beyond the input", slices.Concat(body, []byte{0xff, 0xff, 0xff, 0xff, 0x0f})},
	} {
		s.reject(c.name, request, b64(c.proof), "malformed")
	}
}
