package httpapi

import (
	"encoding/base64"
	"encoding/hex"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

// Receipts, problems and entries are on the hot path, so they are encoded by hand. Other responses
// use encoding/json.

// appendString appends s, which must be UTF-8, as a JSON string.
func appendString[T string | []byte](dst []byte, s T) []byte {
	dst = append(dst, '"')
	dst = appendEscaped(dst, s)
	return append(dst, '"')
}

// appendEscaped appends s, escaped for use inside a JSON string. It escapes only what JSON requires
// (RFC 8259 §7) and works byte by byte, so a long string can be split anywhere and appended in
// chunks.
func appendEscaped[T string | []byte](dst []byte, s T) []byte {
	from := 0
	for i := 0; i < len(s); i++ {
		b := s[i]
		if b >= 0x20 && b != '"' && b != '\\' {
			continue
		}
		dst = append(dst, s[from:i]...)
		from = i + 1
		switch b {
		case '"', '\\':
			dst = append(dst, '\\', b)
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\r':
			dst = append(dst, '\\', 'r')
		case '\t':
			dst = append(dst, '\\', 't')
		default:
			dst = append(dst, '\\', 'u', '0', '0', "0123456789abcdef"[b>>4], "0123456789abcdef"[b&15])
		}
	}
	return append(dst, s[from:]...)
}

// appendBytesField appends "name":"…" when b is UTF-8, and "name_b64":"…" when it is not.
func appendBytesField(dst []byte, name string, b []byte) []byte {
	dst = append(dst, '"')
	dst = append(dst, name...)
	if utf8.Valid(b) {
		dst = append(dst, `":`...)
		return appendString(dst, b)
	}
	dst = append(dst, `_b64":"`...)
	dst = base64.StdEncoding.AppendEncode(dst, b)
	return append(dst, '"')
}

func appendHash(dst []byte, h merkle.Hash) []byte {
	dst = append(dst, '"')
	dst = hex.AppendEncode(dst, h[:])
	return append(dst, '"')
}

func appendHashes(dst []byte, hashes []merkle.Hash) []byte {
	dst = append(dst, '[')
	for i, h := range hashes {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendHash(dst, h)
	}
	return append(dst, ']')
}

// appendTime appends an entry's time: RFC 3339 in UTC with six digits, without quotes.
func appendTime(dst []byte, micros int64) []byte {
	t := time.UnixMicro(micros).UTC()
	// package time formats this layout much faster than one with a fraction
	dst = t.AppendFormat(dst, time.RFC3339)
	dst[len(dst)-1] = '.'
	fraction := t.Nanosecond() / 1000
	for unit := 100_000; unit > 0; unit /= 10 {
		dst = append(dst, byte('0'+fraction/unit%10))
	}
	return append(dst, 'Z')
}

// appendReceipt appends the receipt for one put or delete. It includes every input to the leaf hash
// that the client does not already know.
func appendReceipt(dst []byte, rc *ledger.Receipt, principal string, key []byte, size int) []byte {
	dst = append(dst, `{"seq":`...)
	dst = strconv.AppendUint(dst, rc.FirstSeq, 10)
	dst = append(dst, `,"time":"`...)
	dst = appendTime(dst, rc.Time)
	dst = append(dst, `","leaf_hash":`...)
	dst = appendHash(dst, rc.LeafHash)
	dst = append(dst, ',')
	dst = appendBytesField(dst, "key", key)
	dst = append(dst, `,"size":`...)
	dst = strconv.AppendInt(dst, int64(size), 10)
	dst = appendPrincipal(dst, principal)
	return append(dst, "}\n"...)
}

// appendPrincipal appends the principal field, unless the entry was written to an unprotected
// ledger.
func appendPrincipal(dst []byte, principal string) []byte {
	if principal == "" {
		return dst
	}
	dst = append(dst, `,"principal":`...)
	return appendString(dst, principal)
}

// appendEntryHead appends the fields that precede an entry's value:
// {"seq":…,"time":…,"op":…,"key":…
func appendEntryHead(dst []byte, e *ledger.Entry) []byte {
	dst = append(dst, `{"seq":`...)
	dst = strconv.AppendUint(dst, e.Seq, 10)
	dst = append(dst, `,"time":"`...)
	dst = appendTime(dst, e.Time)
	dst = append(dst, `","op":"`...)
	dst = append(dst, e.Op.String()...)
	dst = append(dst, `",`...)
	return appendBytesField(dst, "key", e.Key)
}

// appendEntryTail appends the fields that follow an entry's value, and closes the object. The
// content type is part of the hashed record, and was validated as UTF-8 when it was written.
func appendEntryTail(dst []byte, e *ledger.Entry) []byte {
	dst = append(dst, `,"size":`...)
	dst = strconv.AppendUint(dst, e.ValueSize, 10)
	if e.ContentType != "" {
		dst = append(dst, `,"content_type":`...)
		dst = appendString(dst, e.ContentType)
	}
	dst = appendPrincipal(dst, e.Principal)
	if e.Batch.Count > 0 {
		dst = strconv.AppendUint(append(dst, `,"batch":{"first_seq":`...), e.Batch.FirstSeq, 10)
		dst = append(strconv.AppendUint(append(dst, `,"count":`...), e.Batch.Count, 10), '}')
	}
	dst = append(dst, `,"leaf_hash":`...)
	dst = appendHash(dst, e.Leaf)
	return append(dst, '}')
}
