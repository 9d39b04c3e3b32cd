package vectors

import (
	"encoding/base64"
	"fmt"
	"math/big"
	"slices"
	"strings"
)

// plus2To64 returns n + 2^64, which a parser that overflows reads as n.
func plus2To64(n uint64) *big.Int {
	sum := new(big.Int).SetUint64(n)
	return sum.SetBit(sum, 64, 1)
}

// forgeEncodings adds forgeries that encode a number, a hash or base64 of a valid proof in another
// way. A lenient parser reads the same values from most of them. Each argument is a path.
func forgeEncodings(s *suite, request, proof object, number, hash string, padded ...string) {
	s.rule = "JSON: numbers"
	n := proof.at(number).(uint64)
	for _, text := range []string{fmt.Sprint(n, ".0"), fmt.Sprint(n, "e0"), fmt.Sprintf(`"%d"`, n), fmt.Sprint("0", n), fmt.Sprint("-", n), plus2To64(n).String()} {
		s.reject(number+" is "+text, request, proof.withText(number, text), "document")
	}
	s.rule = "JSON: hashes"
	digits := proof.at(hash).(string)
	s.reject(hash+" in upper case", request, proof.with(hash, strings.ToUpper(digits)), "lower-case hex")
	s.reject(hash+" with 65 digits", request, proof.with(hash, digits+"0"), "lower-case hex")
	s.reject(hash+" with 66 digits", request, proof.with(hash, digits+"00"), "lower-case hex")
	s.reject(hash+" with a newline", request, proof.with(hash, digits+"\n"), "lower-case hex")
	s.rule = "JSON: base64"
	for _, path := range padded {
		text := proof.at(path).(string)
		s.reject(path+" without padding", request, proof.with(path, strings.TrimRight(text, "=")), "base64")
		s.reject(path+" with stray bits", request, proof.with(path, withStrayBits(text)), "base64")
		s.reject(path+" with a line break", request, proof.with(path, text[:4]+"\n"+text[4:]), "base64")
		if url := base64.URLEncoding.EncodeToString(must(base64.StdEncoding.DecodeString(text))); url != text {
			s.reject(path+" in the URL alphabet", request, proof.with(path, url), "base64")
		}
	}
	s.rule = "JSON"
	s.reject("text after the document", request, encodeJSON(proof, "")+"{}", "document")
}

// forgeBothForms adds a forgery that sends a field as text and as base64.
func forgeBothForms(s *suite, request, proof object, name string) {
	s.rule = "JSON: text or base64"
	s.reject(name+" and "+name+"_b64", request, proof.with(name+"_b64", b64(proof[name].(string))), "document: "+name)
}

// forgeSurrogate adds a forgery that sends a binary key as a lone surrogate, which a lenient encoder
// converts to that key. prove returns the proof of the ledger's first entry.
func forgeSurrogate(s *suite, reason string, prove func(*ledger) object) {
	s.rule = "JSON: text or base64"
	const key = "\xed\xa0\x80"
	proof := prove(new(ledger).put(key).seal()).without("key_b64")
	s.reject("key is a lone surrogate", keyRequest(key), proof.withText("key", `"\ud800"`), reason)
}

// forgeFields adds, for each object of a valid proof, forgeries with an unknown and a duplicate
// field, and for each field below the path under, a forgery without it unless it is optional.
func forgeFields(s *suite, prefix string, request, proof object, under string, optional ...string) {
	seen := make(map[string]bool)
	for _, path := range proof.paths(under) {
		parent, name := splitPath(path)
		if !seen[parent] {
			seen[parent] = true
			s.rule = "JSON: unknown and duplicate fields"
			s.reject(prefix+"unknown field "+parent+"more", request, proof.with(parent+"more", true), "unknown or duplicate")
			value := strings.TrimSpace(encodeJSON(proof.at(path), ""))
			s.reject(prefix+"duplicate field "+path, request, proof.withText(path, fmt.Sprintf("%s,%q:%[1]s", value, name)), "unknown or duplicate")
		}
		if !slices.Contains(optional, path) {
			s.rule = "JSON: missing fields"
			reason := "missing"
			if name == "leaves" || path == "tail.records" {
				reason = " 0 " + name
			}
			s.reject(prefix+"missing field "+path, request, proof.without(path), reason)
		}
	}
}
