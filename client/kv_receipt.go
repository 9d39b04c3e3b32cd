package client

import (
	"encoding/json"
	"strings"
	"unicode/utf8"
)

// A receiptResponse is the response to a write that has a request of its own.
type receiptResponse struct {
	wireReceipt
	*writeProofs
}

// decode is like json.Unmarshal. Nine tenths of a proven receipt are its proofs, which would cost
// encoding/json an eighth of the write's CPU time. If they have the exact form in which a node writes them,
// decode therefore cuts them off, and leaves only the other fields to encoding/json.
func (r *receiptResponse) decode(body []byte) error {
	head, proof, ok := cutProof(string(body))
	if !ok {
		return json.Unmarshal(body, r)
	}
	head, consistency := cutConsistency(head)
	// If head is an object that lacks only its end, the fields that followed it were that object's.
	if json.Unmarshal([]byte(head+"}"), r) != nil {
		return json.Unmarshal(body, r)
	}
	r.Proof = proof
	if consistency != nil {
		r.Consistency = consistency
	}
	return nil
}

// cutProof cuts off the field "proof" and the end of the object. It reports false unless that field is
// the last of several, and its only escapes are line breaks.
func cutProof(body string) (head, proof string, ok bool) {
	head, rest, hasProof := strings.Cut(body, `,"proof":"`)
	escaped, isLast := strings.CutSuffix(rest, "\"}\n")
	if !strings.HasPrefix(head, `{"`) || !hasProof || !isLast || !isStringContent(escaped) {
		return "", "", false
	}
	proof = strings.ReplaceAll(escaped, `\n`, "\n")
	return head, proof, !strings.Contains(proof, `\`)
}

// cutConsistency cuts off the field "consistency", if fields ends with it and it has only strings
// without escapes. Otherwise, it returns fields and nil.
func cutConsistency(fields string) (head string, hashes []wireHash) {
	head, rest, hasField := strings.Cut(fields, `,"consistency":["`)
	list, isLast := strings.CutSuffix(rest, `"]`)
	if !hasField || !isLast || strings.Contains(list, `\`) {
		return fields, nil
	}
	hashes = make([]wireHash, 0, strings.Count(list, ",")+1)
	for hash := range strings.SplitSeq(list, `","`) {
		if !isStringContent(hash) {
			return fields, nil
		}
		hashes = append(hashes, wireHash(hash))
	}
	return head, hashes
}

// isStringContent reports whether text can be between the quotes of a JSON string, apart from its escapes.
func isStringContent(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] == '"' {
			return false
		}
	}
	return utf8.ValidString(text)
}
