package vectors

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf16"
)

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
	// The former key is still trusted, so only the stored statement limits its origin.
	endorsed := plain.with("checkpoint", l.signedBy(failoverKey)).appended("keys", object{"key": failoverKey.verifier}).
		appended("given_keys", failoverKey.verifier).with("key_changes", []any{signNote(failover(l.prefix(7)), failoverKey)})
	s.accept("state: trusted former key up to its end", request(endorsed), l.prefix(7).checkpoint(),
		l.prefix(7).trustResult(first, first, failoverKey).with("pin", l.trustResult(failoverKey)["checkpoint"])).trusting()
	s.reject("state: trusted former key beyond its end", request(endorsed), l.checkpoint(), "a failover ended that origin at 7").trusting()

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
		{"key of another algorithm", plain.appended("keys", object{"key": second.withAlgorithm(2).verifier}), "not a verifier key"},
		{"expiry without a fraction", plain.with("keys.0.until", "2027-07-01T00:00:00Z"), "invalid expiry"},
		{"expiry before 1970", plain.with("keys", []any{object{"key": first.verifier}, object{"key": second.verifier, "until": "1969-12-31T23:59:59.999999Z"}}), "invalid expiry"},
		{"invalid expiry", plain.with("keys.0.until", "next year"), "invalid expiry"},
		{"given_keys without keys", plain.without("keys"), "given_keys without keys"},
		{"other given_keys without keys", plain.without("keys").with("given_keys.0", otherKey.verifier), "given_keys without keys"},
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
