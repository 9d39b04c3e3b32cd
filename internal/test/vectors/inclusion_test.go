package vectors

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// inclusion returns the response of /verify for e, as if it were not sealed.
func (l *ledger) inclusion(e *entry) object {
	return object{"seq": e.Seq, "verified": true, "record": e.base64(), "leaf_hash": e.leaf().String(),
		"value_sha256": e.ValueHash.String(), "segment": nil,
		"ledger": object{"index": l.indexOf(e), "tree_size": l.size(), "root": l.root().String(),
			"proof": hexList(l.pathOf(e)), "checkpoint": l.checkpoint()}}.withBytes("key", string(e.Key))
}

func keyRequest[T string | []byte](key T) object { return object{"key_b64": b64(key)} }

// onlyEntry returns a ledger with one put, after applying change to it.
func onlyEntry(change func(*entry)) (*ledger, *entry) {
	l := new(ledger).put("a")
	change(l.entries[0])
	return l, l.entries[0]
}

func inclusionVectors(s *suite) {
	s.rule = "Inclusion"
	accept := func(name string, l *ledger, e *entry) {
		s.accept(name, keyRequest(e.Key), l.inclusion(e), l.result(object{"record": e.describe()}))
	}
	l := sample()
	accept("first entry", l, l.entries[0])
	accept("last entry, a tombstone", l, l.entries[22])
	accept("non-ASCII key", l, l.entries[17])
	accept("binary key", l, l.entries[7])
	h := huge()
	accept("seq beyond 2^53", h, h.entries[0])
	for _, c := range []struct {
		name   string
		change func(*entry)
	}{
		{"only entry", func(*entry) {}},
		{"empty value", func(e *entry) { e.setValue(nil) }},
		{"time before 1970", func(e *entry) { e.Time = -1 }},
		{"key that starts with a byte-order mark", func(e *entry) { e.Key = []byte("\ufeffa\"\\\n\u2028") }},
		{"longest record", func(e *entry) {
			e.Key, e.ContentType, e.Principal = []byte(strings.Repeat("k", 4096)), strings.Repeat("c", 255), strings.Repeat("p", 255)
		}},
	} {
		l, e := onlyEntry(c.change)
		accept(c.name, l, e)
	}
	e, sealed := l.entries[3], l.chain[1]
	request, proof, want := keyRequest("b"), l.inclusion(e), l.result(object{"record": e.describe()})
	s.accept("requested seq and value", request.with("seq", "3").with("value_b64", b64(e.value)), proof, want)
	s.accept("verified is ignored", request, proof.with("verified", false), want)
	s.accept("unknown fields are ignored", request, proof.with("more", 1).with("ledger.more", 1), want)
	withSegment := proof.with("segment", object{"id": string(sealed.record.Key), "ordinal": sealed.indexOf(e),
		"entries": sealed.size(), "root": sealed.root().String(), "proof": hexList(sealed.pathOf(e))})
	s.accept("sealed entry", request, withSegment, want)

	s.rule = "Inclusion 1"
	s.reject("valid proof of another key", keyRequest("d"), proof, "record has key")
	s.reject("valid proof of an older version", request.with("seq", "3"), l.inclusion(l.entries[0]), "record has seq 0, want 3")
	s.reject("record of another key", keyRequest("d"), proof.with("key", "d"), "record has key")
	s.reject("response names another key", request, proof.with("key", "d"), "the response names")
	s.reject("response names another seq", request, proof.with("seq", 0), "the response names")
	s.reject("not the requested seq", request.with("seq", "0"), proof, "record has seq 3, want 0")
	s.reject("requested seq differs only beyond 2^53", keyRequest("a").with("seq", decimal(1<<53)), h.inclusion(h.entries[0]), "record has seq")
	s.reject("index is not the seq", request, proof.with("ledger.index", 4), "proof is for leaf 4")
	misplaced, m := onlyEntry(func(e *entry) { e.Seq = 1 })
	s.reject("record is at another index than its seq", keyRequest("a"), misplaced.inclusion(m), "proof is for leaf 0")
	s.reject("segment record", keyRequest(sealed.record.Key), l.inclusion(sealed.record), "not a put or delete")

	s.rule = "Inclusion 2"
	s.reject("leaf_hash is not the record's", request, proof.with("leaf_hash", otherHash.String()), "leaf hash")
	altered := *e
	altered.Time++
	s.reject("altered record with the original leaf_hash", request, proof.with("record", altered.base64()), "leaf hash")
	s.reject("value_sha256 is not the record's", request, proof.with("value_sha256", otherHash.String()), "value_sha256 is")
	s.reject("tree_size is not the checkpoint's", request, proof.with("ledger.tree_size", 24), "checkpoint has size")
	s.reject("root is not the checkpoint's", request, proof.with("ledger.root", otherHash.String()), wrongRoot)
	s.reject("malformed checkpoint", request, proof.with("ledger.checkpoint", origin+"\n"), "fewer than three lines")
	forked := sample()
	forked.entries[3].setValue([]byte("forged"))
	s.reject("proof for an unsigned root", request, forked.inclusion(forked.entries[3]).with("ledger.checkpoint", l.checkpoint()), "checkpoint has root")

	s.rule = "Records: value"
	s.reject("another value", request.with("value_b64", b64("value 4")), proof, "got SHA-256")
	long, e := onlyEntry(func(e *entry) { e.ValueSize++ })
	s.reject("value with the right hash and another length", keyRequest("a").with("value_b64", b64(e.value)), long.inclusion(e), "got 7 bytes")
	s.reject("empty value for a tombstone", keyRequest("k").with("value_b64", ""), l.inclusion(l.entries[22]), "has no value")

	forgeSignature(s, request, l, func(note string) any { return proof.with("ledger.checkpoint", note) })
	forgeSegment(s, request, withSegment, l.entries[3])
	forgeTree(s, request, proof)
	forgeRecords(s)
	forgeEncodings(s, request, proof, "seq", "ledger.proof.0", "record")
	forgeBothForms(s, request, proof, "key")
	forgeSurrogate(s, "the response names", func(l *ledger) object { return l.inclusion(l.entries[0]) })
	s.rule = "JSON: missing fields"
	one, only := onlyEntry(func(*entry) {})
	for _, path := range one.inclusion(only).without("verified").without("segment").paths("") {
		s.reject("missing field "+path, keyRequest("a"), one.inclusion(only).without(path), "document")
	}
}

// forgeSegment adds the forgeries of the segment in a valid proof of e, which is entry 3 of a
// segment with 8 entries.
func forgeSegment(s *suite, request, proof object, e *entry) {
	s.rule = "Inclusion: segment"
	s.reject("wrong hash in the segment's proof", request, proof.with("segment.proof.0", otherHash.String()), "segment: merkle")
	s.reject("malformed root of the segment", request, proof.with("segment.root", "00"), "segment: root")
	s.reject("segment without an ordinal", request, proof.without("segment.ordinal"), "a segment field is missing")
	s.reject("segment id without leading zeros", request, proof.with("segment.id", "0-7"), "segment id")
	s.reject("segment starts after the seq", request, proof.with("segment.id", tlog.SegmentID(4, 11)), "does not cover entry 3")
	s.reject("segment id of another size", request, proof.with("segment.id", tlog.SegmentID(0, 8)), "does not have 8 entries")
	s.reject("segment ends before the seq", request, proof.with("segment", object{"id": tlog.SegmentID(2, 2), "ordinal": 0,
		"entries": 1, "root": e.leaf().String(), "proof": []any{}}), "does not cover entry 3")

	// The following is valid for a verifier with unbounded integers.
	s.rule = "JSON: numbers"
	root, path := e.leaf(), []any{}
	for range 64 {
		root, path = merkle.NodeHash(root, otherHash), append(path, otherHash.String())
	}
	s.reject("segment of 2^64 entries", request, proof.with("segment", object{"id": tlog.SegmentID(0, 1<<64-1), "ordinal": 0,
		"entries": plus2To64(0), "root": root.String(), "proof": path}), "document")
}

// rootWithSibling returns the root above the leaf of e and a right sibling of any length.
func rootWithSibling(e *entry, sibling []byte) merkle.Hash {
	leaf := e.leaf()
	return sha256.Sum256(slices.Concat([]byte{1}, leaf[:], sibling))
}

// forgeTree adds the forgeries of an inclusion path, starting from a valid proof.
func forgeTree(s *suite, request, proof object) {
	s.rule = "Trees"
	s.reject("wrong hash", request, proof.with("ledger.proof.1", otherHash.String()), wrongRoot)
	s.reject("missing hash", request, proof.truncated("ledger.proof"), "got 4 hashes")
	s.reject("65 hashes", request, proof.with("ledger.proof", tooLongPath()), "want at most 64")
	s.reject("extra hash", request, proof.appended("ledger.proof", otherHash.String()), "got 6 hashes")

	// In the following, the path leads to the signed root, but does not fit the signed size.
	resigned := func(name string, l *ledger, size uint64, root merkle.Hash, path []any, reason string) {
		e := l.entries[len(l.entries)-1]
		s.reject(name, keyRequest(e.Key), l.inclusion(e).with("ledger", object{"index": e.Seq, "tree_size": size,
			"root": root.String(), "proof": path, "checkpoint": signNote(checkpointText(origin, size, root), ledgerKey)}), reason)
	}
	one, e := onlyEntry(func(*entry) {})
	resigned("path ends below the root", one, 2, e.leaf(), []any{}, "got 0 hashes")
	resigned("path continues above the root", one, 1, merkle.NodeHash(otherHash, e.leaf()), []any{otherHash.String()}, "got 1 hashes")
	resigned("leaf hash without its prefix", one, 1, sha256.Sum256(e.encode()), []any{}, wrongRoot)
	two := new(ledger).put("a", "b")
	resigned("index equals the size", two, 1, two.entries[1].leaf(), []any{}, "out of range")

	s.rule = "JSON: hashes"
	for _, n := range []int{31, 33} {
		sibling := make([]byte, n)
		resigned(fmt.Sprintf("signed path with a hash of %d bytes", n), one, 2, rootWithSibling(e, sibling),
			[]any{hex.EncodeToString(sibling)}, "lower-case hex")
	}
}

// forgeRecords adds invalid records that a signed ledger contains.
func forgeRecords(s *suite) {
	s.rule = "Records"
	rewrite := func(f func([]byte) []byte) func(*entry) { return func(e *entry) { e.rewrite = f } }
	for _, c := range []struct {
		name   string
		change func(*entry)
		reason string
	}{
		{"format version 0", rewrite(func(b []byte) []byte { b[0] = 0; return b }), "record of version 0"},
		{"format version 2", rewrite(func(b []byte) []byte { b[0] = 2; return b }), "record of version 2"},
		{"op 0", func(e *entry) { e.Op = 0 }, "op 0"},
		{"op 4", func(e *entry) { e.Op = 4 }, "op 4"},
		{"trailing byte", rewrite(func(b []byte) []byte { return append(b, 0) }), "inconsistent field lengths"},
		{"missing byte", rewrite(func(b []byte) []byte { return b[:len(b)-1] }), "inconsistent field lengths"},
		{"only 3 bytes", rewrite(func(b []byte) []byte { return b[:3] }), "invalid record length"},
		{"key length beyond the record", rewrite(func(b []byte) []byte { b[18] = 1; return b }), "inconsistent field lengths"},
		{"empty key", func(e *entry) { e.Key = nil }, "key of 0 bytes"},
		{"key of 4,097 bytes", func(e *entry) { e.Key = []byte(strings.Repeat("k", 4097)) }, "key of 4097 bytes"},
		{"value hash of zeros", func(e *entry) { e.ValueHash = merkle.Hash{} }, "no value hash"},
		{"empty value with another hash", func(e *entry) { e.ValueSize = 0 }, "does not match an empty value"},
		{"delete with a value", func(e *entry) { e.Op = tlog.OpDelete }, "delete with a value"},
		{"delete with a value hash", func(e *entry) { e.Op, e.ValueSize = tlog.OpDelete, 0 }, "does not match an empty value"},
	} {
		l, e := onlyEntry(c.change)
		s.reject("record: "+c.name, keyRequest(e.Key), l.inclusion(e), c.reason)
	}
	l, e := onlyEntry(rewrite(func(b []byte) []byte { return append(b, make([]byte, tlog.MaxRecordBytes)...) }))
	s.reject("record: longer than any valid one", keyRequest(e.Key), l.inclusion(e), "record: too long")
}
