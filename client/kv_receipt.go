package client

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

// maxScannedReceiptBytes limits the receipts that gjson reads, because its validation recurses without
// a limit of its own. A receipt with a portable proof has 2 to 4 KB.
const maxScannedReceiptBytes = 8 << 10

// A receiptResponse is the response to a write that has a request of its own.
type receiptResponse struct {
	wireReceipt
	*writeProofs
}

// decode is like json.Unmarshal. That function would take an eighth of a proven write's CPU time, so it
// gets only the responses that scanReceipt declines.
func (r *receiptResponse) decode(body []byte) error {
	if receipt, consistency, ok := scanReceipt(body); ok {
		r.wireReceipt, r.Consistency = receipt, consistency
		return nil
	}
	return json.Unmarshal(body, r)
}

// scanReceipt decodes the usual form of a receipt. It declines anything for which gjson and
// encoding/json could differ, such as another field, a null or an escaped code point.
func scanReceipt(body []byte) (w wireReceipt, consistency []wireHash, ok bool) {
	isPlain := len(body) <= maxScannedReceiptBytes && utf8.Valid(body) && !bytes.Contains(body, []byte(`\u`))
	if !isPlain || !gjson.ValidBytes(body) {
		return w, nil, false
	}
	document := gjson.ParseBytes(body)
	if !document.IsObject() {
		return w, nil, false
	}
	ok = true
	document.ForEach(func(name, value gjson.Result) bool {
		switch name.Str {
		case "key":
			// The caller knows the key.
		case "seq":
			w.Seq = new(uint64)
			*w.Seq, ok = scanUint(value)
		case "size":
			w.Size, ok = scanUint(value)
		case "time":
			w.Time, ok = scanString(value)
		case "leaf_hash":
			w.LeafHash, ok = scanString(value)
		case "principal":
			w.By, ok = scanString(value)
		case "proof":
			w.Proof, ok = scanString(value)
		case "consistency":
			consistency, ok = scanHashes(value)
		default:
			ok = false
		}
		return ok
	})
	return w, consistency, ok
}

func scanUint(value gjson.Result) (_ uint64, ok bool) {
	n, err := strconv.ParseUint(value.Raw, 10, 64)
	return n, err == nil
}

// scanString returns a copy of a string, so that a receipt that the caller keeps does not hold the
// whole response in memory.
func scanString(value gjson.Result) (_ string, ok bool) {
	return strings.Clone(value.Str), value.Type == gjson.String
}

func scanHashes(value gjson.Result) (hashes []wireHash, ok bool) {
	if !value.IsArray() {
		return nil, false
	}
	hashes, ok = []wireHash{}, true
	value.ForEach(func(_, element gjson.Result) bool {
		hashes = append(hashes, wireHash(element.Str))
		ok = element.Type == gjson.String
		return ok
	})
	return hashes, ok
}
