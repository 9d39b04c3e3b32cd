package opfield

import (
	"bytes"
	"encoding/json"
	"strings"
)

// Decode decodes the next operation of d into v, without the nulls that count as omitted. It
// rejects unknown fields, and keeps the bytes of every value.
func Decode(d *json.Decoder, v any) error {
	var object json.RawMessage
	if err := d.Decode(&object); err != nil {
		return err
	}
	object, err := removeOmittedNulls(object)
	if err != nil {
		return err
	}
	strict := json.NewDecoder(bytes.NewReader(object))
	strict.DisallowUnknownFields()
	return strict.Decode(v)
}

// removeOmittedNulls applies OmittedNulls to a valid JSON value.
func removeOmittedNulls(object []byte) ([]byte, error) {
	if object[0] != '{' || !bytes.Contains(object, []byte("null")) {
		return object, nil
	}
	var header struct {
		Op string `json:"op"`
	}
	if err := json.Unmarshal(object, &header); err != nil {
		return nil, err
	}
	members, err := splitMembers(object)
	if err != nil {
		return nil, err
	}
	var seen Set
	for _, m := range members {
		seen |= m.field
	}
	var kept [][]byte
	for _, m := range members {
		isOmitted := m.isNull && OmittedNulls(header.Op, seen, m.field) != 0
		if !isOmitted {
			kept = append(kept, m.text)
		}
	}
	out := append([]byte{'{'}, bytes.Join(kept, []byte{','})...)
	return append(out, '}'), nil
}

// A member is a name and a value in a JSON object.
type member struct {
	text   []byte
	field  Set
	isNull bool
}

// splitMembers returns the members of object in order. Like encoding/json, it ignores the case of
// their names.
func splitMembers(object []byte) ([]member, error) {
	d := json.NewDecoder(bytes.NewReader(object))
	if _, err := d.Token(); err != nil {
		return nil, err
	}
	var members []member
	for d.More() {
		start := d.InputOffset()
		token, err := d.Token()
		if err != nil {
			return nil, err
		}
		name, _ := token.(string)
		var value json.RawMessage
		if err := d.Decode(&value); err != nil {
			return nil, err
		}
		members = append(members, member{
			text:   bytes.TrimLeft(object[start:d.InputOffset()], ", \t\r\n"),
			field:  Lookup([]byte(strings.ToLower(name))),
			isNull: string(value) == "null",
		})
	}
	return members, nil
}
