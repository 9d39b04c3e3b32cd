package vectors

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"
)

// The time at which the trust vectors are evaluated, and expiry times around it.
const (
	now     = "2027-06-01T00:00:00.000000Z"
	past    = "2027-05-01T00:00:00.000000Z"
	future  = "2027-07-01T00:00:00.000000Z"
	further = "2027-08-01T00:00:00.000000Z"
)

var (
	secondKey   = newSigner(origin, "second")
	thirdKey    = newSigner(origin, "third")
	failoverKey = newSigner(origin+"/5fd4a1b2", "failover")
)

// keyChange returns the text of a key change. Each key is a line without its first word.
func keyChange(after int, reason string, keys ...string) string {
	name, _, _ := strings.Cut(keys[0], "+")
	return fmt.Sprintf("scribe ledger keys, version 1\norigin %s\nafter %d\ncluster 5fd4a1b2\nreason %s\nkey %s\n",
		name, after, reason, strings.Join(keys, "\nkey "))
}

func (k *signer) until(expiry string) string { return k.verifier + " until " + expiry }

// failover returns the text of the statement that ends the origin at t.
func failover(t *tree) string {
	return keyChange(1, fmt.Sprintf("restored\nformer %s %d\nends %s", origin, t.size(), t.root()), failoverKey.verifier)
}

// signedBy returns the checkpoint of t under the origin of k.
func (t *tree) signedBy(k *signer) string {
	return signNote(checkpointText(k.name, t.size(), t.root()), k)
}

func (t *tree) trustResult(by *signer, trusted ...*signer) object {
	keys := listOf(trusted, func(k *signer) string { return k.verifier })
	slices.SortFunc(keys, func(a, b any) int { return strings.Compare(a.(string), b.(string)) })
	return t.result(object{"trusted": keys}).with("checkpoint.origin", by.name)
}

func trustRequest(changes ...any) object {
	return object{"now": now, "changes": append([]any{}, changes...)}
}

func trustVectors(s *suite) {
	l := sample()
	accept := func(name string, by *signer, trusted []*signer, changes ...any) *vector {
		return s.accept(name, trustRequest(changes...), l.signedBy(by), l.trustResult(by, trusted...))
	}
	reject := func(name string, by *signer, changes ...any) *vector {
		return s.reject(name, trustRequest(changes...), l.signedBy(by), untrusted)
	}
	first, second, third := ledgerKey, secondKey, thirdKey
	replace := keyChange(1, "replaced", second.verifier)
	rotation := signNote(replace, first, second)
	overlap := func(expiry string) string {
		return signNote(keyChange(1, "replaced", second.verifier, first.until(expiry)), first, second)
	}
	again := func(keys ...string) string {
		return signNote(keyChange(2, "replaced", append([]string{third.verifier}, keys...)...), second, third)
	}
	s.rule = "Keys: rotation"
	accept("no changes", first, []*signer{first})
	accept("founding change", first, []*signer{first}, signNote(keyChange(0, "founded", first.verifier), first))
	accept("rotation", second, []*signer{second}, rotation)
	accept("two rotations", third, []*signer{third}, rotation, again())
	accept("old key during the overlap", first, []*signer{first, second}, overlap(future))
	accept("new key after the overlap", second, []*signer{second}, overlap(past))
	accept("rotation from before the given key", second, []*signer{second}, overlap(future)).trusting(second)
	accept("malformed changes are ignored", second, []*signer{second}, "", "text\n\n— a b\n", rotation)
	accept("unendorsed changes are ignored", first, []*signer{first}, signNote(replace, second))
	reject("retired key", first, rotation)
	reject("retired key that was also given", first, rotation).trusting(first, second)
	reject("old key after the overlap", first, overlap(past))
	reject("old key at its expiry", first, overlap(now))
	reject("no change leads to the key", second)
	reject("change is not signed by the old key", second, signNote(replace, second))
	reject("change is not signed by the new key", second, signNote(replace, first))
	reject("change is signed by an unknown key", second, signNote(replace, otherKey, second))
	reject("change has an invalid signature of the old key", second, signNote(replace, second)+first.line("other"))
	reject("change has an invalid signature of the new key", second, signNote(replace, first)+second.line("other"))
	reject("change keeps its signer without an expiry", second, signNote(keyChange(1, "replaced", second.verifier, first.verifier), first, second))
	takeover := signNote(keyChange(2, "replaced", third.verifier), first, third)
	reject("change is signed by an expiring key", third, overlap(future), takeover)
	reject("change is signed by a retired key", third, rotation, takeover)
	reject("second rotation without the first", third, again())
	reject("expiring key that a change omits", first, overlap(future), again())
	reject("expiry moved later", first, overlap(past), again(first.until(further)))
	reject("expiry removed", first, overlap(past), again(first.verifier))
	reject("expiry moved earlier", first, overlap(future), again(first.until(past)))
	reject("expiring key that was never trusted", otherKey, signNote(keyChange(1, "replaced", second.verifier, otherKey.until(future)), first, second))
	reject("rotation to another origin", failoverKey, signNote(keyChange(1, "replaced", failoverKey.verifier), first, failoverKey))
	reject("key of another origin in a change", witnessKey, signNote(keyChange(1, "replaced", second.verifier, witnessKey.verifier), first, second))
	for _, c := range []struct{ name, old, new string }{
		{"another version", "version 1", "version 2"},
		{"an unknown line", "\nkey ", "\nscope reads\nkey "},
		{"an unknown reason", "replaced", "borrowed"},
		{"a leading zero", "after 1", "after 01"},
	} {
		reject("change with "+c.name, second, signNote(replaceOnce(replace, c.old, c.new), first, second))
	}

	s.rule = "Keys: lost key, restore"
	reject("lost key", second, signNote(keyChange(1, "lost", second.verifier), second))
	restore := keyChange(1, fmt.Sprintf("restored\nformer %s 7", origin), failoverKey.verifier)
	reject("restore", failoverKey, signNote(restore, first, failoverKey))
	accept("restore with the new key given", failoverKey, []*signer{failoverKey}, signNote(restore, failoverKey)).trusting(failoverKey)

	s.rule = "Keys: failover"
	end := l.prefix(7)
	statement := signNote(failover(end), first, failoverKey)
	accept("failover", failoverKey, []*signer{failoverKey}, statement)
	s.accept("former origin up to its end", trustRequest(statement), end.checkpoint(), end.trustResult(first, failoverKey))
	s.reject("former origin beyond its end", trustRequest(statement), l.prefix(8).checkpoint(), "a failover ended that origin at 7")
	reject("failover is not signed by the former key", failoverKey, signNote(failover(end), failoverKey))
	reject("failover is signed by an expiring key", failoverKey, overlap(future), statement)
	reject("failover is signed by the key of another origin", failoverKey, signNote(failover(end), witnessKey, failoverKey)).trusting(first, witnessKey)

	stateVectors(s, l, overlap)
}

// stateVectors adds the vectors for state files. overlap returns a rotation to secondKey.
func stateVectors(s *suite, l *ledger, overlap func(expiry string) string) {
	first, second := ledgerKey, secondKey
	plain := object{"format": 2, "checkpoint": l.checkpoint(), "keys": []any{object{"key": first.verifier}}, "given_keys": []any{first.verifier}}
	rotated := func(expiry string) object {
		return plain.with("checkpoint", l.signedBy(second)).with("key_changes", []any{overlap(expiry)}).
			with("keys", []any{object{"key": second.verifier}, object{"key": first.verifier, "until": expiry}})
	}
	request := func(state any) object {
		text, ok := state.(string)
		if !ok {
			text = encodeJSON(state, "  ")
		}
		return trustRequest().with("state_b64", b64(text))
	}
	accept := func(name string, state any, by *signer, trusted ...*signer) *vector {
		want := l.trustResult(by, trusted...)
		return s.accept("state: "+name, request(state), l.signedBy(by), want.with("pin", want["checkpoint"]))
	}
	s.rule = "Trust state"
	text := encodeJSON(plain, "  ")
	crlf := strings.ReplaceAll(text, "\n", "\r\n")
	accept("format 2", plain, first, first)
	accept("with audit", plain.with("audit", object{"checkpoint": l.checkpoint(), "last_time": firstTime}), first, first)
	accept("CRLF and a byte-order mark", "\ufeff"+crlf, first, first)
	accept("UTF-16LE", encodeUTF16(binary.LittleEndian, crlf), first, first)
	accept("UTF-16BE", encodeUTF16(binary.BigEndian, text), first, first)
	accept("without keys", plain.without("keys").without("given_keys"), first, first)
	accept("rotated, with the first key given", rotated(future), second, first, second)
	accept("rotated, with no key given", rotated(past), second, second).trusting()
	accept("rotated, with the new key given", rotated(future), second, second).trusting(second)
	s.rule = "Trust state: earlier formats"
	accept("bare checkpoint", l.checkpoint(), first, first)
	accept("bare checkpoint with CRLF", strings.ReplaceAll(l.checkpoint(), "\n", "\r\n"), first, first)
	formatOne := plain.with("format", 1).with("keys", []any{first.verifier}).with("last_time", firstTime)
	accept("format 1", formatOne, first, first)

	s.rule = "Keys"
	s.reject("state: retired key given again", request(rotated(past)), l.checkpoint(), untrusted)
	s.reject("state: retired key given with another", request(rotated(past)), l.checkpoint(), untrusted).trusting(first, second)
	s.reject("state: stored key is not given", request(plain), l.checkpoint(), untrusted).trusting(otherKey)
	s.reject("state: successor of a key that is not given", request(rotated(past)), l.signedBy(second), untrusted).trusting(otherKey)
	ended := plain.with("checkpoint", l.signedBy(failoverKey)).with("keys", []any{object{"key": failoverKey.verifier}}).
		with("key_changes", []any{signNote(failover(l.prefix(7)), first, failoverKey)})
	accept("after a failover", ended, failoverKey, failoverKey)
	s.reject("state: former origin beyond its end", request(ended), l.checkpoint(), "a failover ended that origin at 7")

	s.rule = "Trust state"
	for _, c := range []struct {
		name   string
		state  any
		reason string
	}{
		{"empty file", "", "fewer than three lines"},
		{"truncated", text[:len(text)/2], "unexpected end"},
		{"text after the document", text + "{}", "after top-level value"},
		{"format 3", plain.with("format", 3), "format 3 is unknown"},
		{"no format", plain.without("format"), "format 0 is unknown"},
		{"unknown field", plain.with("revoked", true), "unknown field"},
		{"unknown field of a key", plain.with("keys.0.revoked", true), "unknown field"},
		{"no checkpoint", plain.without("checkpoint"), "fewer than three lines"},
		{"invalid checkpoint", plain.with("checkpoint", origin+"\n23\nroot\n"), "invalid checkpoint root"},
		{"invalid key", plain.appended("keys", object{"key": origin}), "not a verifier key"},
		{"key with a wrong id", plain.appended("keys", object{"key": replaceOnce(second.verifier, fmt.Sprintf("%x", second.id), "00000000")}), "not a verifier key"},
		{"invalid expiry", plain.with("keys.0.until", "next year"), "invalid expiry"},
		{"given_keys without keys", plain.without("keys"), "given_keys without keys"},
		{"invalid key change", plain.with("key_changes", []any{"text"}), "not a signed note"},
		{"format 1 with a checkpoint of another key", formatOne.with("checkpoint", l.signedBy(otherKey)), "not signed by a key"},
	} {
		s.reject("state: "+c.name, request(c.state), l.checkpoint(), c.reason)
	}
}

func encodeUTF16(order binary.AppendByteOrder, text string) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}
