package verify

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
)

// MaxProofPageBytes limits a proof that spans many segments or a whole page.
const MaxProofPageBytes = 64 << 20

// maxItems limits the array elements of a document, which take far more memory than their text can.
// The largest valid documents have about three million.
const maxItems = 4 << 20

// decodeStrict decodes a JSON document into the struct that to points to. It rejects unknown and
// duplicate fields, invalid UTF-8 and lone surrogates. A verifier that ignored unknown fields could miss
// one that makes the proof incomplete. A null counts as a missing field.
func decodeStrict(data []byte, to any) error {
	if len(data) > MaxProofPageBytes {
		return fmt.Errorf("document has %d bytes, want at most %d", len(data), MaxProofPageBytes)
	}
	open := func() io.Reader { return bytes.NewBuffer(data) } // The library reads a Buffer in place.
	return decodeDocument(open, len(data), to, maxItems)
}

// decodeExact is like decodeStrict for a document that people may also read with other parsers. It
// rejects null, and leaves the limit on its size to the caller.
func decodeExact(document string, to any) error {
	open := func() io.Reader { return strings.NewReader(document) } // A file can be too large to copy.
	if err := decodeDocument(open, len(document), to, maxItems); err != nil {
		return err
	}
	if strings.Contains(document, "null") && surveyTokens(open()).hasNull {
		return errors.New("unexpected null")
	}
	return nil
}

// decodeDocument fills the fields of to that precede an error, so that a caller can see the format of
// a document that it cannot read. Each call of open reads the size bytes of the document from the start.
func decodeDocument(open func() io.Reader, size int, to any, itemLimit int) error {
	// Each element takes at least two bytes, so most documents need no second pass.
	if size > 2*itemLimit && surveyTokens(open()).items > itemLimit {
		return fmt.Errorf("document has more than %d array elements", itemLimit)
	}
	return describeJSONError(json.UnmarshalRead(open(), to, json.RejectUnknownMembers(true)))
}

// A wirePath is a list of hashes. Such lists are most of a proof, and the library would allocate each
// hash separately.
type wirePath []WireHash

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (p *wirePath) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	value, err := d.ReadValue()
	if err != nil {
		return err
	}
	if hashes, ok := splitPlainStrings(string(value)); ok {
		*p = hashes
		return nil
	}
	return json.Unmarshal(value, (*[]WireHash)(p))
}

// splitPlainStrings returns the elements of a valid JSON value, which share its memory. It reports false
// unless the value is an array of strings without commas and escapes.
func splitPlainStrings(value string) (_ []WireHash, ok bool) {
	const quotedHashBytes = 66
	if value[0] != '[' || strings.Contains(value, `\`) {
		return nil, false
	}
	hashes := make([]WireHash, 0, len(value)/quotedHashBytes)
	for item := range strings.SplitSeq(value[1:len(value)-1], ",") {
		text, hasOpening := strings.CutPrefix(strings.TrimSpace(item), `"`)
		text, hasClosing := strings.CutSuffix(text, `"`)
		if !hasOpening || !hasClosing {
			return nil, false
		}
		hashes = append(hashes, WireHash(text))
	}
	return hashes, true
}

// A tokenSurvey describes a document up to its first syntax error.
type tokenSurvey struct {
	items   int // array elements
	hasNull bool
}

// surveyTokens reads in without storing it. A hook of the decoder would double the cost of every document.
func surveyTokens(in io.Reader) (s tokenSurvey) {
	// Finding duplicate names would take memory, and decoding rejects them anyway.
	d := jsontext.NewDecoder(in, jsontext.AllowDuplicateNames(true))
	for {
		parent, _ := d.StackIndex(d.StackDepth())
		token, err := d.ReadToken()
		if err != nil {
			return s
		}
		if parent == '[' && token.Kind() != ']' {
			s.items++
		}
		s.hasNull = s.hasNull || token.Kind() == 'n'
	}
}

// describeJSONError rewords the library's errors, which name Go types and vary between runs. err may be nil.
func describeJSONError(err error) error {
	var at jsontext.Pointer
	var cause error
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		at, cause = syntax.JSONPointer, syntax.Err
	} else if meaning, ok := errors.AsType[*json.SemanticError](err); ok {
		at, cause = meaning.JSONPointer, fmt.Errorf("expected %s", describeType(meaning.GoType))
	} else {
		return err
	}

	if errors.Is(err, json.ErrUnknownName) || errors.Is(err, jsontext.ErrDuplicateName) {
		return fmt.Errorf("unknown or duplicate field %.40q", at.LastToken())
	}
	return fmt.Errorf("invalid JSON at %.80q: %w", at, cause)
}

// describeType returns the JSON that a field of type t requires. t may be nil.
func describeType(t reflect.Type) string {
	if t == nil {
		return "another value"
	}
	switch t.Kind() {
	case reflect.Uint64:
		return "an unsigned 64-bit integer"
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "a string"
	case reflect.Slice:
		return "an array"
	}
	return "an object"
}
