package datafile

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// maxTextBytes is the longest value that is written as text. Escaping a longer one could exceed
// MaxRecordBytes.
const maxTextBytes = MaxRecordBytes / 8

const keyHint = "specify how to build keys from rows, such as --key 'orders/{id}'"

// parseEntry parses an entry in the format of the API or of an export. wanted is false for the
// ledger's own entries, and for erased values.
func (r *reader) parseEntry(object []byte, line int) (rec Record, wanted bool, err error) {
	fields, err := r.entryFields(gjson.ParseBytes(object))
	if err != nil {
		return rec, false, err
	}
	if by := fields["principal"].Str; system.IsPrincipal(by) || by == system.FilterPrincipal || fields["erased"].Bool() {
		return rec, false, nil
	}
	switch op := fields["op"].String(); op {
	case "segment":
		return rec, false, nil
	case "", "put", "delete":
		rec.Delete = op == "delete"
	default:
		return rec, false, fmt.Errorf("the op is %s, not put or delete", quoteExcerpt(op))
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
	if err != nil {
		return rec, true, err
	}
	rec.Subject, err = r.entrySubject(fields, line)
	return rec, true, err
}

// entrySubject returns the subject that an entry names, if any. In a table, which may hold values
// with and without subjects, the cell can be empty.
func (r *reader) entrySubject(fields map[string]gjson.Result, line int) (string, error) {
	switch subject := fields["subject"]; {
	case subject.Str != "" || subject.Type == gjson.Number:
		return textOf(subject), nil
	case r.Subject != nil:
	case subject.Exists() && r.isTable:
		r.notef("line %d: values with an empty subject are not encrypted and cannot be erased", line)
	case subject.Exists() || fields["subject_id"].Exists():
		return "", errors.New("the subject is not a name; omit it to store a value that cannot be erased")
	}
	return "", nil
}

// entryFields returns the fields of an entry and returns an error for any field that the import
// would drop. It ignores the metadata of an entry that has a seq, since the destination ledger
// assigns its own.
func (r *reader) entryFields(object gjson.Result) (map[string]gjson.Result, error) {
	fields := make(map[string]gjson.Result)
	for typed, value := range object.ForEach {
		switch name := strings.ToLower(typed.Str); name {
		case "op", "key", "key_b64", "value", "value_b64", "content_type", "subject":
			if fields[name].Exists() {
				return nil, fmt.Errorf("two fields are named %q", name)
			}
			fields[name] = value
		case "seq", "time", "size", "principal", "leaf_hash", "subject_id", "salt", "erased", "expired", "batch", "completeness", "amount", "balance":
			// A user's own rows may well have a seq and an amount, but not a leaf hash.
			isDerived := name == "batch" || name == "amount" || name == "balance"
			if object.Get("seq").Type == gjson.Number && (!isDerived || object.Get("leaf_hash").Exists()) {
				fields[name] = value
				continue
			}
			fallthrough
		default:
			if r.Subject != nil && slices.ContainsFunc(r.Subject.names, func(field string) bool { return sameName(typed.Str, field) }) {
				continue
			}
			return nil, fmt.Errorf("not a key-value entry, because it has the field %s; %s", quoteExcerpt(typed.Str), keyHint)
		}
	}
	return fields, nil
}

// bytesField reads a field or its base64 variant. A table may have both columns if one cell is
// empty.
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

// textOf returns the content of a string, or the raw JSON of any other value.
func textOf(v gjson.Result) string {
	if v.Type == gjson.String {
		return v.Str
	}
	return v.Raw
}

// fieldFor returns the field name to use for content: name or its base64 variant.
func fieldFor(name string, content []byte) string {
	if len(content) <= maxTextBytes && utf8.Valid(content) {
		return name
	}
	return name + "_b64"
}

// appendEntry appends a record in the format that parseEntry reads.
func appendEntry(b []byte, rec Record) []byte {
	b = appendBytesField(append(b, '{'), "key", []byte(rec.Key))
	b = appendBytesField(b, "value", rec.Value)
	if rec.ContentType != "" {
		b = appendField(b, "content_type", rec.ContentType)
	}
	if rec.Subject != "" {
		b = appendField(b, "subject", rec.Subject)
	}
	return append(b, '}')
}

func appendBytesField(b []byte, name string, content []byte) []byte {
	if field := fieldFor(name, content); field != name {
		return appendField(b, field, base64.StdEncoding.EncodeToString(content))
	}
	return appendField(b, name, string(content))
}
