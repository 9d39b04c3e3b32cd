package bulk

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

// maxTextBytes is the longest value that is written as text. Escapes could take a longer one beyond MaxRecordBytes.
const maxTextBytes = MaxRecordBytes / 8

const askForKey = "say what the keys of rows are made of, such as --key 'orders/{id}'"

// parseEntry reads an entry as the API lists it, or as an export has it. The ledger's own records of segments are not wanted.
func parseEntry(object []byte) (rec Record, wanted bool, err error) {
	fields, err := entryFields(gjson.ParseBytes(object))
	if err != nil {
		return rec, false, err
	}
	switch op := fields["op"].String(); op {
	case "segment":
		return rec, false, nil
	case "", "put", "delete":
		rec.Delete = op == "delete"
	default:
		return rec, false, fmt.Errorf("the op is %s, not put or delete", excerpt(op))
	}
	if fields["key"].IsObject() || fields["key"].IsArray() || fields["key"].Raw == "null" {
		return rec, false, errors.New("the key is neither text nor a number")
	}
	if rec.Key, err = bytesField(fields, "key"); err != nil || rec.Delete {
		return rec, true, err
	}
	value, err := bytesField(fields, "value")
	rec.Value, rec.ContentType = []byte(value), fields["content_type"].String()
	if v := fields["value"]; v.Exists() && v.Type != gjson.String && rec.ContentType == "" {
		rec.ContentType = "application/json"
	}
	return rec, true, err
}

// entryFields returns the fields of an entry, and refuses any whose content would be lost. What a ledger has added to an entry with a
// seq is not content: the next ledger gives it anew.
func entryFields(object gjson.Result) (map[string]gjson.Result, error) {
	fields := make(map[string]gjson.Result)
	for typed, value := range object.ForEach {
		switch name := strings.ToLower(typed.Str); name {
		case "op", "key", "key_b64", "value", "value_b64", "content_type":
			if fields[name].Exists() {
				return nil, fmt.Errorf("two fields are named %q", name)
			}
			fields[name] = value
		case "seq", "time", "size", "principal", "leaf_hash":
			if object.Get("seq").Type == gjson.Number {
				continue
			}
			fallthrough
		default:
			return nil, fmt.Errorf("this is no entry of key and value, as it has the field %s; %s", excerpt(typed.Str), askForKey)
		}
	}
	return fields, nil
}

// bytesField reads a field or its twin in base64. A table may have both columns, with one cell empty.
func bytesField(fields map[string]gjson.Result, name string) (string, error) {
	plain, coded := fields[name], fields[name+"_b64"]
	switch {
	case !plain.Exists() && !coded.Exists():
		return "", fmt.Errorf("the entry has no %q", name)
	case textOf(coded) == "":
		return textOf(plain), nil
	case textOf(plain) != "":
		return "", fmt.Errorf("the entry has both %s and %[1]s_b64", name)
	}
	b, err := base64.StdEncoding.DecodeString(coded.Str)
	if err != nil || coded.Type != gjson.String {
		return "", fmt.Errorf("%s_b64 is not base64", name)
	}
	return string(b), nil
}

// textOf is the content of a string, and any other value as it is written.
func textOf(v gjson.Result) string {
	if v.Type == gjson.String {
		return v.Str
	}
	return v.Raw
}

// fieldFor returns the name of the field that can hold some bytes: name, or its twin in base64.
func fieldFor(name string, content []byte) string {
	if len(content) <= maxTextBytes && utf8.Valid(content) {
		return name
	}
	return name + "_b64"
}

// appendEntry appends a record as parseEntry reads it.
func appendEntry(b []byte, rec Record) []byte {
	b = appendBytesField(append(b, '{'), "key", []byte(rec.Key))
	b = appendBytesField(b, "value", rec.Value)
	if rec.ContentType != "" {
		b = appendField(b, "content_type", rec.ContentType)
	}
	return append(b, '}')
}

func appendBytesField(b []byte, name string, content []byte) []byte {
	if field := fieldFor(name, content); field != name {
		return appendField(b, field, base64.StdEncoding.EncodeToString(content))
	}
	return appendField(b, name, string(content))
}
