package vectors

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// An entry is a record and its value. Unlike package tlog, it also encodes invalid records.
type entry struct {
	tlog.Record
	value   []byte
	secret  *secret             // set if the value is encrypted
	rewrite func([]byte) []byte // if set, changes the encoding
}

func (e *entry) encode() []byte {
	be := binary.BigEndian
	b := be.AppendUint64(be.AppendUint64([]byte{1, byte(e.Op)}, e.Seq), uint64(e.Time))
	b = append(be.AppendUint16(b, uint16(len(e.Key))), e.Key...)
	b = append(append(b, byte(len(e.ContentType))), e.ContentType...)
	b = append(append(b, byte(len(e.Principal))), e.Principal...)
	b = append(be.AppendUint64(b, e.ValueSize), e.ValueHash[:]...)
	if e.rewrite != nil {
		return e.rewrite(b)
	}
	return b
}

func (e *entry) base64() string { return b64(e.encode()) }

func (e *entry) leaf() merkle.Hash { return merkle.LeafHash(e.encode()) }

func (e *entry) setValue(value []byte) {
	e.value, e.ValueSize, e.ValueHash = value, uint64(len(value)), sha256.Sum256(value)
}

func (e *entry) isVersionOf(key string) bool { return e.Op != tlog.OpSegment && string(e.Key) == key }

func (e *entry) isBefore(key string) bool { return e.Op == tlog.OpSegment || string(e.Key) < key }

// describe returns the record as it appears in a vector's result.
func (e *entry) describe() object {
	return object{"op": e.Op.String(), "seq": decimal(e.Seq), "time": fmt.Sprint(e.Time), "key_b64": b64(e.Key),
		"content_type": e.ContentType, "principal": e.Principal, "value_size": decimal(e.ValueSize),
		"value_sha256": e.ValueHash.String()}
}

// A tree is a Merkle tree of entries. They follow a number of skipped leaves, whose subtrees have
// arbitrary hashes, so that a tree of any size is cheap.
type tree struct {
	skipped uint64
	entries []*entry
}

func (t *tree) size() uint64 { return t.skipped + uint64(len(t.entries)) }

func (t *tree) node(level uint, index uint64) (merkle.Hash, error) {
	switch {
	case (index+1)<<level <= t.skipped:
		return sha256.Sum256(fmt.Append(nil, level, index)), nil
	case level == 0:
		return t.entries[index-t.skipped].leaf(), nil
	}
	return merkle.NodeHash(must(t.node(level-1, 2*index)), must(t.node(level-1, 2*index+1))), nil
}

func (t *tree) root() merkle.Hash { return must(merkle.RootAt(t.size(), t.node)) }

// indexOf returns the position of the leaf of e.
func (t *tree) indexOf(e *entry) uint64 { return t.skipped + uint64(slices.Index(t.entries, e)) }

func (t *tree) pathOf(e *entry) []merkle.Hash {
	return must(merkle.InclusionProof(t.indexOf(e), t.size(), t.node))
}

// run returns the fields that prove consecutive leaves.
func (t *tree) run(entries []*entry) object {
	return object{"records": listOf(entries, (*entry).base64),
		"first_proof": hexList(t.pathOf(entries[0])), "last_proof": hexList(t.pathOf(entries[len(entries)-1]))}
}

// A ledger is a ledger tree and the segments that it records.
type ledger struct {
	restores string // the suffix of the origin in the id of a file
	tree
	chain []*segment // newest first
}

// A segment is the segment tree of a seq range.
type segment struct {
	tree
	first, last uint64
	ledger      *ledger
	record      *entry
}

// firstTime is the time of a ledger's first entry. Each later entry is one second newer.
const firstTime = 1_800_000_000_000_001

func (l *ledger) append(op tlog.Op, key string, value []byte) *entry {
	e := &entry{Record: tlog.Record{Op: op, Seq: l.size(), Time: firstTime + int64(len(l.entries))*1e6, Key: []byte(key)}}
	e.setValue(value)
	l.entries = append(l.entries, e)
	return e
}

// put appends one version of each key.
func (l *ledger) put(keys ...string) *ledger {
	for _, key := range keys {
		l.append(tlog.OpPut, key, fmt.Appendf(nil, "value %d", l.size()))
	}
	return l
}

func (l *ledger) delete(key string) *ledger {
	l.append(tlog.OpDelete, key, nil)
	return l
}

// asOf returns the number of entries that the chain covers.
func (l *ledger) asOf() uint64 {
	if len(l.chain) == 0 {
		return 0
	}
	return l.chain[0].last + 1
}

// seal records a segment of the unsorted entries, after applying tamper to it.
func (l *ledger) seal(tamper ...func(*segment)) *ledger {
	l.chain = slices.Insert(l.chain, 0, l.recordSegment(l.asOf(), l.size()-1, tamper...))
	return l
}

// recordSegment records a segment of a seq range, without adding it to the chain.
func (l *ledger) recordSegment(first, last uint64, tamper ...func(*segment)) *segment {
	s := &segment{first: first, last: last, ledger: l}
	from := max(first, l.skipped)
	s.skipped, s.entries = from-first, slices.Clone(l.entries[from-l.skipped:last+1-l.skipped])
	slices.SortFunc(s.entries, compareInSegment)
	for _, change := range tamper {
		change(s)
	}
	d := tlog.Descriptor{FirstSeq: s.first, LastSeq: s.last, Entries: s.size(), Root: s.root()}
	s.record = l.append(tlog.OpSegment, d.ID(), d.Append(nil))
	return s
}

func compareInSegment(a, b *entry) int {
	switch {
	case a.Op == tlog.OpSegment && b.Op == tlog.OpSegment:
		return cmp.Compare(a.Seq, b.Seq)
	case a.Op == tlog.OpSegment || b.Op == tlog.OpSegment:
		return cmp.Compare(b.Op, a.Op)
	}
	return cmp.Or(bytes.Compare(a.Key, b.Key), cmp.Compare(b.Seq, a.Seq))
}

// versions returns the versions of key among the first asOf entries, newest first.
func (l *ledger) versions(key string, asOf uint64) (out []*entry) {
	for _, e := range slices.Backward(l.entries) {
		if e.isVersionOf(key) && e.Seq < asOf {
			out = append(out, e)
		}
	}
	return out
}

// link adds the fields of the segment chain to the fields of a proof from s.
func (s *segment) link(fields object) object {
	l := s.ledger
	return fields.with("value", b64(s.record.value)).with("entry",
		object{"record": s.record.base64(), "index": l.indexOf(s.record), "proof": hexList(l.pathOf(s.record))})
}

// search returns the position in s.entries of the first entry that is not before key.
func (s *segment) search(key string) (i int) {
	for i < len(s.entries) && s.entries[i].isBefore(key) {
		i++
	}
	return i
}

// sample returns the ledger of most vectors. Its segments have these leaves, as key and seq:
//
//	ordinal   0          1   2    3           4    5    6    7          8      9
//	chain[1]  b 3        b 0 d 1  f 5 deleted f 2  h 4  é 6  FF 00 7
//	chain[0]  segment 8  d 9 k 14 m 13        m 12 m 11 m 10 p 15       ～ 16  😀 17
//
// Entry 18 records chain[0]. The entries 19 to 22 put t, d and t, and delete k. The last two keys
// of chain[0] have the opposite order in UTF-16.
func sample() *ledger {
	l := new(ledger).put("b", "d", "f", "b", "h").delete("f").put("é", "\xff\x00")
	l.entries[3].ContentType, l.entries[3].Principal = "text/plain; charset=utf-8", "zoë"
	return l.seal().put("d", "m", "m", "m", "m", "k", "p", "～", "😀").seal().put("t", "d", "t").delete("k")
}

// compacted returns sample with a third segment, after which its first two were compacted.
func compacted() *ledger {
	l := sample().seal()
	l.chain = []*segment{l.chain[0], l.recordSegment(0, 17)}
	return l
}

// huge returns a ledger whose sizes, seqs and ordinals do not all fit in a float64. Its skipped
// entries have keys below "a".
func huge() *ledger {
	l := &ledger{tree: tree{skipped: 1<<53 + 1}}
	return l.put("a", "c", "c", "e").seal().put("g")
}
