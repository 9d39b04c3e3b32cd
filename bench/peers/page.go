package main

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

const (
	// pageKeys is the number of keys in a range page.
	pageKeys = 100
	// rangeKeys is the number of keys under the range and watch rows. At 100 versions each, they
	// take a quarter of etcd's quota.
	rangeKeys = 10_000
)

// sortedKeys returns the first n keys in ascending order.
func sortedKeys(n int) [][]byte {
	keys := make([][]byte, n)
	for i := range keys {
		keys[i] = appendKey(nil, i)
	}
	slices.SortFunc(keys, bytes.Compare)
	return keys
}

// bounds returns the key range of the page that starts at the given rank. A request names the end
// as well as a limit, because etcd counts all keys up to the end even if a limit is set.
func (l *load) bounds(first int) (start, end []byte) {
	return l.sorted[first], l.sorted[first+pageKeys]
}

// checkJSONPage returns the reason why body is not Scribe's page from the given rank, or "".
func (l *load) checkJSONPage(body []byte, first int) string {
	for _, want := range l.sorted[first : first+pageKeys] {
		key, rest, ok := l.cutJSONEntry(body)
		if !ok || !bytes.Equal(key, want) {
			return fmt.Sprintf("expected key %s with its value: %.300q", want, body)
		}
		body = rest
	}
	if bytes.Contains(body, keyField) {
		return fmt.Sprintf("more than %d keys: %.300q", pageKeys, body)
	}
	return ""
}

var keyField = []byte(`"key":"`)

// cutJSONEntry returns the key of the first entry in text, and the text after its value. It reports
// whether the value was written for that key.
func (l *load) cutJSONEntry(text []byte) (key, rest []byte, ok bool) {
	if _, rest, _ = bytes.Cut(text, keyField); len(rest) < keyBytes {
		return nil, nil, false
	}
	key, rest = rest[:keyBytes], rest[keyBytes:]
	if value, isText := bytes.CutPrefix(rest, []byte(`","value":"`)); isText { // only short values
		return key, value, bytes.HasPrefix(value, key)
	}
	var room [2 * keyBytes]byte
	head := base64.StdEncoding.AppendEncode(room[:0], key[:keyBytes/3*3])
	value, ok := bytes.CutPrefix(rest, []byte(`","value_b64":"`))
	end := base64.StdEncoding.EncodedLen(l.valueSize())
	if !ok || len(value) <= end {
		return nil, nil, false
	}
	return key, value[end:], bytes.HasPrefix(value, head) && value[end] == '"'
}

// checkProtoPage returns the reason why message is not etcd's RangeResponse from the given rank, or
// "".
func (l *load) checkProtoPage(message []byte, first int) string {
	const kvsField, keyField, valueField = 2, 1, 5
	for _, want := range l.sorted[first : first+pageKeys] {
		var kv []byte
		kv, message = cutProtoField(message, kvsField)
		key, rest := cutProtoField(kv, keyField)
		value, _ := cutProtoField(rest, valueField)
		if !bytes.Equal(key, want) || len(value) != l.valueSize() || !bytes.HasPrefix(value, want) {
			return fmt.Sprintf("expected key %s with its value: %.300q", want, kv)
		}
	}
	if kv, _ := cutProtoField(message, kvsField); kv != nil {
		return fmt.Sprintf("more than %d keys: %.300q", pageKeys, kv)
	}
	return ""
}

// cutProtoField returns the first length-delimited field with the given number, or nil, and the
// rest of the message.
func cutProtoField(message []byte, want protowire.Number) (field, rest []byte) {
	for {
		number, kind, n := protowire.ConsumeField(message)
		if n < 0 {
			return nil, nil
		}
		if number == want && kind == protowire.BytesType {
			field, _ = protowire.ConsumeBytes(message[protowire.SizeTag(number):])
			return field, message[n:]
		}
		message = message[n:]
	}
}
