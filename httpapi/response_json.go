package httpapi

import (
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
)

// Receipts, problems and entries are on the hot path, so they are encoded by hand. Other responses
// use encoding/json.

// appendReceipt appends the receipt for one put or delete. It includes every input to the leaf hash
// that the client does not already know.
func appendReceipt(dst []byte, rc *ledger.Receipt, principal string, key []byte, size int, isEncrypted bool) []byte {
	dst = append(dst, `{"seq":`...)
	dst = strconv.AppendUint(dst, rc.FirstSeq, 10)
	dst = append(dst, `,"time":"`...)
	dst = jsonenc.AppendTime(dst, rc.Time)
	dst = append(dst, `","leaf_hash":`...)
	dst = jsonenc.AppendHash(dst, rc.LeafHash)
	dst = append(dst, ',')
	dst = jsonenc.AppendBytesField(dst, "key", key)
	dst = append(dst, `,"size":`...)
	dst = strconv.AppendInt(dst, int64(size), 10)
	dst = appendPrincipal(dst, principal)
	if isEncrypted {
		dst = append(dst, `,"encrypted":true`...)
	}
	return append(dst, "}\n"...)
}

// appendPrincipal appends the principal field, unless the entry was written to an unprotected
// ledger.
func appendPrincipal(dst []byte, principal string) []byte {
	if principal == "" {
		return dst
	}
	dst = append(dst, `,"principal":`...)
	return jsonenc.AppendString(dst, principal)
}

// appendEntryHead appends the fields that precede an entry's value:
// {"seq":…,"time":…,"op":…,"key":…
func appendEntryHead(dst []byte, e *ledger.Entry) []byte {
	dst = append(dst, `{"seq":`...)
	dst = strconv.AppendUint(dst, e.Seq, 10)
	dst = append(dst, `,"time":"`...)
	dst = jsonenc.AppendTime(dst, e.Time)
	dst = append(dst, `","op":"`...)
	dst = append(dst, e.Op.String()...)
	dst = append(dst, `",`...)
	return jsonenc.AppendBytesField(dst, "key", e.Key)
}

// appendEntryTail appends the fields that follow an entry's value, and closes the object. The
// content type is part of the hashed record, and was validated as UTF-8 when it was written.
func appendEntryTail(dst []byte, e *ledger.Entry, contentType string) []byte {
	dst = append(dst, `,"size":`...)
	dst = strconv.AppendUint(dst, e.ValueSize, 10)
	if contentType != "" {
		dst = append(dst, `,"content_type":`...)
		dst = jsonenc.AppendString(dst, contentType)
	}
	dst = appendPrincipal(dst, e.Principal)
	if e.Batch.Count > 0 {
		dst = strconv.AppendUint(append(dst, `,"batch":{"first_seq":`...), e.Batch.FirstSeq, 10)
		dst = append(strconv.AppendUint(append(dst, `,"count":`...), e.Batch.Count, 10), '}')
	}
	dst = append(dst, `,"leaf_hash":`...)
	dst = jsonenc.AppendHash(dst, e.Leaf)
	return append(dst, '}')
}
