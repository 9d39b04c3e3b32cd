package config

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
)

// applyFile applies the settings in the TOML document data.
func (l *loader) applyFile(name string, data []byte) error {
	if len(data) > maxFileBytes {
		return &Error{Source: name,
			Problem: fmt.Sprintf("the file is too large: the limit is %d MiB; check --config or SCRIBE_CONFIG", maxFileBytes>>20)}
	}
	plain := replacePastedSpaces(plaintext.Decode(data))
	if err := checkBounds(name, plain); err != nil {
		return err
	}
	data = []byte(plain)
	var document map[string]any
	if err := toml.Unmarshal(data, &document); err != nil {
		return syntaxError(name, plain, err)
	}
	lines := keyLines(data)
	at := func(key string) origin {
		if line, ok := lines[key]; ok {
			return origin{name + ":" + strconv.Itoa(line), key}
		}
		return origin{name, key}
	}
	found := make(map[string]any)
	flattenTable("", document, found)
	// Process the keys in file order, so that the first error is the one reported.
	keys := slices.SortedFunc(maps.Keys(found), func(a, b string) int {
		if lines[a] != lines[b] {
			return lines[a] - lines[b]
		}
		return strings.Compare(a, b)
	})
	for _, key := range keys {
		err := l.applyKey(key, found[key], at(key))
		if invalid := (*Error)(nil); errors.As(err, &invalid) {
			invalid.Problem += lookalikeHint(lineOf(plain, lines[key]))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// applyKey applies one value of a TOML document.
func (l *loader) applyKey(key string, value any, o origin) error {
	f := l.byKey[key]
	if f == nil {
		if _, table := value.(map[string]any); table && l.isSection(key) {
			return nil
		}
		return l.unknownKey(key, o)
	}
	if !f.to.acceptsType(value) {
		return l.wrongType(f, value, textOf(value), o)
	}
	return l.set(f, textOf(value), o)
}

// textOf converts a TOML value to the form of variables and flags.
func textOf(value any) string {
	if list, ok := joinArray(value); ok {
		return list
	}
	return fmt.Sprint(value)
}

// lineOf returns the line of text with the given 1-based number, or "" if there is none.
func lineOf(text string, number int) string {
	if lines := strings.Split(text, "\n"); number >= 1 && number <= len(lines) {
		return lines[number-1]
	}
	return ""
}

// joinArray converts an array of strings or integers to the comma-separated form of variables and
// flags.
func joinArray(toml any) (text string, ok bool) {
	array, ok := toml.([]any)
	items := make([]string, len(array))
	for i, v := range array {
		items[i] = fmt.Sprint(v)
		if (!isString(v) && !isInteger(v)) || items[i] == "" || strings.Contains(items[i], ",") {
			return "", false
		}
	}
	return strings.Join(items, ","), ok
}

// flattenTable copies each value of table to the map into, under the value's dotted key. It
// includes empty tables, so that unknown sections are reported.
func flattenTable(prefix string, table map[string]any, into map[string]any) {
	for name, v := range table {
		key := prefix + name
		if sub, ok := v.(map[string]any); ok && len(sub) > 0 {
			flattenTable(key+".", sub, into)
			continue
		}
		into[key] = v
	}
}

func (l *loader) isSection(key string) bool {
	return slices.ContainsFunc(l.fields, func(f field) bool { return strings.HasPrefix(f.key, key+".") })
}

func (l *loader) unknownKey(key string, o origin) error {
	if l.isSection(key) {
		return &Error{Source: o.source, Key: key, Problem: "is a section, so it must be a table: [" + key + "]"}
	}
	return &Error{Source: o.source, Key: key,
		Problem: "unknown key; the closest match is " + closestMatch(key, slices.Collect(maps.Keys(l.byKey)))}
}

func syntaxError(name, text string, err error) error {
	var decode *toml.DecodeError
	if !errors.As(err, &decode) {
		return &Error{Source: name, Problem: "invalid TOML: " + err.Error()}
	}
	line, column := decode.Position()
	hint := ""
	// The hints do not apply to a line that is valid on its own, such as a duplicate key. A line
	// inside a multi-line string has not been checked against the bounds yet.
	source := lineOf(text, line)
	if checkBounds(name, source) == nil && toml.Unmarshal([]byte(source), new(any)) != nil {
		hint = syntaxHint(source)
	}
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) {
		hint = "; the file is neither UTF-8 text nor UTF-16 with a byte-order mark: save it as UTF-8"
	}
	return &Error{Source: fmt.Sprintf("%s:%d:%d", name, line, column), Key: strings.Join(decode.Key(), "."),
		Problem: "invalid TOML: " + leadByte.ReplaceAllString(strings.TrimPrefix(decode.Error(), "toml: "), "non-ASCII character") + hint}
}

// leadByte matches the decoder's description of a multibyte character, which names only the
// character's first byte.
var leadByte = regexp.MustCompile(`(character )?U\+00[C-F][0-9A-F] '.'`)

// keyLines returns the line number of every key in a valid TOML document. The decoder reports
// positions only for syntax errors, not for keys that the schema rejects.
func keyLines(data []byte) map[string]int {
	lines := make(map[string]int)
	var p unstable.Parser
	p.Reset(data)
	prefix := ""
	for p.NextExpression() {
		e := p.Expression()
		switch e.Kind {
		case unstable.Table, unstable.ArrayTable:
			key := recordKeyLine(&p, "", e, lines)
			prefix = key + "."
		case unstable.KeyValue:
			recordValueLines(&p, prefix, e, lines)
		}
	}
	return lines
}

func recordValueLines(p *unstable.Parser, prefix string, e *unstable.Node, lines map[string]int) {
	key := recordKeyLine(p, prefix, e, lines)
	if v := e.Value(); v.Kind == unstable.InlineTable {
		for items := v.Children(); items.Next(); {
			recordValueLines(p, key+".", items.Node(), lines)
		}
	}
}

func recordKeyLine(p *unstable.Parser, prefix string, e *unstable.Node, lines map[string]int) string {
	var parts []string
	line := 0
	for it := e.Key(); it.Next(); {
		if n := it.Node(); line == 0 {
			// Parser.Shape gives the same line, but takes seconds for the keys of a long file.
			line = 1 + bytes.Count(p.Data()[:n.Raw.Offset], []byte("\n"))
		}
		parts = append(parts, string(it.Node().Data))
	}
	key := prefix + strings.Join(parts, ".")
	lines[key] = line
	return key
}
