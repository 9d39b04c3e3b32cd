package vectors

import (
	"fmt"
	"strings"
)

// portable returns the tlog-proof of e.
func (l *ledger) portable(e *entry) string {
	text := fmt.Sprintf("c2sp.org/tlog-proof@v1\nextra %s\nindex %d\n", e.base64(), l.indexOf(e))
	for _, h := range l.pathOf(e) {
		text += b64(h[:]) + "\n"
	}
	return text + "\n" + l.checkpoint()
}

func portableVectors(s *suite) {
	s.rule = "Portable"
	accept := func(name string, l *ledger, e *entry) {
		s.accept(name, nil, l.portable(e), l.result(object{"record": e.describe()}))
	}
	l, h := sample(), huge()
	one, only := onlyEntry(func(*entry) {})
	accept("only entry", one, only)
	accept("tombstone", l, l.entries[5])
	accept("binary key", l, l.entries[7])
	accept("index beyond 2^53", h, h.entries[0])
	e := l.entries[3]
	text, want := l.portable(e), l.result(object{"record": e.describe()})
	s.accept("with its value", object{"value_b64": b64(e.value)}, text, want)
	s.accept("cosigned", nil, text+witnessKey.line(l.unsigned()), want)

	hash, altered := b64(l.pathOf(e)[0][:]), *e
	altered.Principal = "eve"
	s.reject("another value", object{"value_b64": b64("value 4")}, text, "got SHA-256")
	s.reject("segment record", nil, l.portable(l.entries[8]), "not a put or delete")
	misplaced, m := onlyEntry(func(e *entry) { e.Seq = 1 })
	s.reject("record is at another index than its seq", nil, misplaced.portable(m), "proof is for leaf 0")
	invalid, i := onlyEntry(func(e *entry) { e.Op = 4 })
	s.reject("invalid record", nil, invalid.portable(i), "op 4")
	for _, c := range []struct{ name, old, new, reason string }{
		{"index is not the seq", "index 3", "index 2", "proof is for leaf 2"},
		{"altered record", e.base64(), altered.base64(), wrongRoot},
		{"wrong hash", hash, b64(otherHash[:]), wrongRoot},
		{"missing hash", hash + "\n", "", "got 4 hashes"},
		{"extra hash", "\n\n", "\n" + hash + "\n\n", "got 6 hashes"},
		{"another version of the format", "@v1", "@v2", "format"},
		{"another format", "tlog-proof@", "tlog-other@", "does not begin with"},
		{"malformed checkpoint", "\n23\n", "\n023\n", "invalid checkpoint size"},
		{"no extra line", "extra " + e.base64() + "\n", "", "has no record"},
		{"no index line", "index 3\n", "", "expected an index line"},
		{"index with a leading zero", "index 3", "index 03", "expected an index line"},
		{"index with a sign", "index 3", "index +3", "expected an index line"},
		{"index plus 2^64", "index 3", fmt.Sprint("index ", plus2To64(3)), "expected an index line"},
		{"record with stray bits", e.base64(), withStrayBits(e.base64()), "invalid extra data"},
		{"hash with stray bits", hash, withStrayBits(hash), "invalid hash"},
		{"hash of 3 bytes", hash, "AAAA", "invalid hash"},
		{"hash without padding", hash, strings.TrimRight(hash, "="), "invalid hash"},
	} {
		s.reject(c.name, nil, replaceOnce(text, c.old, c.new), c.reason).TooOld = c.new == "@v2"
	}
	for _, n := range []int{31, 33} {
		sibling := make([]byte, n)
		note := signNote(checkpointText(origin, 2, rootWithSibling(only, sibling)), ledgerKey)
		s.reject(fmt.Sprintf("signed path with a hash of %d bytes", n), nil,
			replaceOnce(one.portable(only), "\n"+one.checkpoint(), b64(sibling)+"\n\n"+note), "invalid hash")
	}
	keyChainVectors(s, nil, l, want, func(note string, _ *signer) any { return replaceOnce(text, l.checkpoint(), note) })
	markInconclusive(forgeSignature(s, nil, l, func(note string) any { return replaceOnce(text, l.checkpoint(), note) }))
}
