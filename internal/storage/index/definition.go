package index

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// Limits of definitions.
const (
	MaxIndexes     = 32
	MaxFields      = 8
	MaxNameBytes   = 64
	MaxPathBytes   = 256
	MaxPrefixBytes = 1024
)

// A Definition describes an index. It is immutable once it is shared.
type Definition struct {
	ID     uint32 // never reused in a ledger
	Name   string
	Prefix string // of the documents' keys
	Fields []Field
	// Clear is the Supplement.Clear that a request to add or rebuild the index asks for. It is not
	// part of the definition's entry, and is 0 in a Table.
	Clear int
}

// A Field is an indexed field. Create it with NewField.
type Field struct {
	Path  string // member names or array indexes, separated by dots
	Type  Type
	steps jsonfilter.Path
}

// NewField validates a field.
func NewField(path string, t Type) (Field, error) {
	steps, ok := jsonfilter.ParsePath(path)
	switch {
	case !ok || len(path) > MaxPathBytes || !utf8.ValidString(path) || strings.ContainsFunc(path, unicode.IsControl):
		return Field{}, fmt.Errorf("invalid field %.80q: use names separated by dots, such as customer.id, in at most %d bytes",
			path, MaxPathBytes)
	case t != Text && t != Number && t != Time:
		return Field{}, fmt.Errorf("field %s has the unknown type %.40q: use text, number or time", path, t)
	}
	return Field{Path: path, Type: t, steps: steps}, nil
}

// foreignPath matches a subscript, a wildcard or the whole value in JSONPath or a filter.
var foreignPath = lazy.Regexp(`\[(\d*|\*|['"].*)\]|(^|\.)\*($|\.)|^\$$`)

// ParseField is like NewField, for a path that a person has typed. It removes a leading "$." and
// rejects all other JSONPath syntax. Such syntax would otherwise be taken as a member's name, which
// would permanently add an index that finds nothing.
func ParseField(path string, t Type) (Field, error) {
	if path = strings.TrimPrefix(path, "$."); foreignPath().MatchString(path) {
		return Field{}, fmt.Errorf("invalid field %.80q: write items.sku for every element of an array, or items.0.sku for the first", path)
	}
	return NewField(path, t)
}

// CheckName returns an error unless name can name an index.
func CheckName(name string) error {
	isInvalid := func(r rune) bool {
		return r >= utf8.RuneSelf || (!unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-", r))
	}
	if name == "" || len(name) > MaxNameBytes || strings.ContainsFunc(name, isInvalid) || strings.IndexAny(name, "._-") == 0 {
		return fmt.Errorf("invalid index name %.80q: use up to %d letters, digits and . _ -, starting with a letter or digit",
			name, MaxNameBytes)
	}
	return nil
}

// Validate checks the definition against the limits.
func (d *Definition) Validate() error {
	switch {
	case len(d.Fields) == 0 || len(d.Fields) > MaxFields:
		return fmt.Errorf("an index must have 1 to %d fields, got %d", MaxFields, len(d.Fields))
	case len(d.Prefix) > MaxPrefixBytes:
		return fmt.Errorf("the prefix of an index can have at most %d bytes, got %d", MaxPrefixBytes, len(d.Prefix))
	case d.Clear < 0 || d.Clear > len(d.Fields):
		return fmt.Errorf("cannot index %d of %d fields in clear", d.Clear, len(d.Fields))
	case system.IsKey([]byte(d.Prefix)):
		return errors.New("the prefix is reserved for index entries")
	}
	for i, f := range d.Fields {
		if slices.ContainsFunc(d.Fields[:i], func(g Field) bool { return g.Path == f.Path }) {
			return fmt.Errorf("field %s is given twice", f.Path)
		}
	}
	return CheckName(d.Name)
}

// Covers reports whether a put of key is a document of the index.
func (d *Definition) Covers(key []byte) bool {
	return len(key) >= len(d.Prefix) && string(key[:len(d.Prefix)]) == d.Prefix && !system.IsKey(key)
}

// DefinitionType is the content type of a definition's entry.
const DefinitionType = "application/json"

var pathEscaper = strings.NewReplacer(`"`, `\"`, `\`, `\\`)

// Encode returns the value of the definition's entry. Every member must compute the same bytes, so
// they do not depend on a JSON library.
func (d *Definition) Encode(ready bool) []byte {
	b := fmt.Appendf(nil, `{"id":%d,"name":"%s","prefix_b64":"%s","fields":[`, d.ID, d.Name,
		base64.StdEncoding.EncodeToString([]byte(d.Prefix)))
	for i, f := range d.Fields {
		if i > 0 {
			b = append(b, ',')
		}
		b = fmt.Appendf(b, `{"path":"%s","type":"%s"}`, pathEscaper.Replace(f.Path), f.Type)
	}
	return fmt.Appendf(b, `],"ready":%t}`, ready)
}

// ParseDefinition reverses Encode. It rejects any other spelling.
func ParseDefinition(value []byte) (d *Definition, ready bool, err error) {
	var w struct {
		ID     uint32
		Name   string
		Prefix []byte `json:"prefix_b64"`
		Fields []Field
		Ready  bool
	}
	if err := json.Unmarshal(value, &w); err != nil {
		return nil, false, fmt.Errorf("invalid index definition: %w", err)
	}
	d = &Definition{ID: w.ID, Name: w.Name, Prefix: string(w.Prefix), Fields: w.Fields}
	for i, f := range d.Fields {
		if d.Fields[i], err = NewField(f.Path, f.Type); err != nil {
			return nil, false, err
		}
	}
	if err = d.Validate(); err == nil && !bytes.Equal(d.Encode(w.Ready), value) {
		err = errors.New("the index definition is not in its canonical form")
	}
	return d, w.Ready, err
}
