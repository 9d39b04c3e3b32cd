package config

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"unicode/utf16"
)

// PlainText undoes what the shells and editors of Windows do to a text: UTF-16, a byte-order mark and CRLF.
func PlainText(b []byte) string {
	text := string(b)
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(b) >= 2 && len(b)%2 == 0 && order.Uint16(b) == '\ufeff' {
			units := make([]uint16, len(b)/2)
			for i := range units {
				units[i] = order.Uint16(b[2*i:])
			}
			text = string(utf16.Decode(units))
		}
	}
	return strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\r\n", "\n")
}

// complete adds to a value what people leave out: the unit of a duration, and the home directory.
func (l *loader) complete(f *field, text string, o origin) (string, error) {
	switch v := f.to.(type) {
	case durationValue:
		number, unit := cutNumber(strings.TrimSpace(text))
		if number == "" || number == "0" || unit != "" {
			break
		}
		if f.unitHint != "" {
			return "", o.refuse(fmt.Sprintf("%.20s needs a unit, such as \"%.20[1]s%s\"; it must be %s", number, f.unitHint, v.want()))
		}
		return number + "s", nil
	case textValue:
		if strings.HasPrefix(v.what, "the path of") {
			return l.expandHome(text, o)
		}
	case bucketValue:
		if path, ok := strings.CutPrefix(text, "dir:"); ok {
			path, err := l.expandHome(path, o)
			return "dir:" + path, err
		}
		return l.expandHome(text, o)
	}
	return text, nil
}

// expandHome replaces the ~ at the start of a path. A path that exists as it is written stays: earlier versions made a folder
// named ~, and a node that passed over it would begin an empty ledger.
func (l *loader) expandHome(path string, o origin) (string, error) {
	if path != "~" && !strings.HasPrefix(path, "~/") {
		return path, nil
	}
	// With "/." the read always fails, and its error tells whether something is there.
	if _, err := l.readFile(path + "/."); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return "./" + path, nil
	}
	if l.home == "" {
		return "", o.refuse("begins with ~, and HOME is not set; give the whole path")
	}
	return l.home + path[1:], nil
}

// wrongType explains a TOML value of a type that the field does not take. It may change the field, as the load fails anyway.
func (l *loader) wrongType(f *field, found any, text string, o origin) error {
	err := l.wrong(f, text, o)
	switch found.(type) {
	case string:
		if f.to.set(text) {
			err.Problem += ", without quotes: " + lastPart(f.key) + " = " + f.to.text()
		}
	case []any:
		if !f.to.accepts([]any{}) {
			err.Problem += ", not an array"
		}
	case map[string]any:
		err.Problem += ", not a table"
	default:
		_, fraction := found.(float64)
		switch {
		case fraction && f.to.accepts(int64(0)):
			err.Problem += ", without a decimal point or an exponent"
		case f.to.accepts("") && !strings.HasSuffix(err.Problem, "in quotes"):
			err.Problem += ", in quotes"
		}
	}
	return err
}

// syntaxHint names the usual causes of a line that is no TOML. It quotes nothing, as the line may hold a secret.
func syntaxHint(line string) string {
	_, value, _ := strings.Cut(line, "=")
	value = strings.TrimSpace(value)
	switch {
	case strings.IndexAny(value, "“”„‘’") == 0:
		return `; quotes must be straight ones: "`
	case strings.HasPrefix(value, `"`) && strings.Contains(value, `\`):
		return "; a path with backslashes goes in single quotes"
	case regexp.MustCompile(`^(?i:true|false|yes|no)\s*(#|$)`).MatchString(value):
		return "; a switch is true or false, in small letters"
	case value != "" && strings.IndexAny(value, `"'[{#`) != 0:
		return "; a text, or a number with a unit, goes in quotes"
	}
	return ""
}

// objectPrefixValue stands before the names of objects. The store adds the slash between them.
type objectPrefixValue struct{ textValue }

func (v objectPrefixValue) set(s string) bool { return v.textValue.set(strings.Trim(s, "/")) }
