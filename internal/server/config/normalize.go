package config

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
)

// expandValue adds the default unit to a bare duration and expands ~ in a path.
func (l *loader) expandValue(f *field, text string, o origin) (string, error) {
	switch v := f.to.(type) {
	case durationValue:
		number, unit := cutNumber(strings.TrimSpace(text))
		if number == "" || number == "0" || unit != "" {
			break
		}
		if f.unitHint != "" {
			return "", o.newError(fmt.Sprintf("%.20s needs a unit, such as \"%.20[1]s%s\"; it must be %s", number, f.unitHint, v.describeValid()))
		}
		return number + "s", nil
	case textValue:
		if v.isPath {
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

// expandHome expands a leading ~ in path, unless the path exists as written. Earlier versions
// created a directory named ~, and a node that ignored that directory would start an empty ledger.
func (l *loader) expandHome(path string, o origin) (string, error) {
	if path != "~" && !strings.HasPrefix(path, "~/") {
		return path, nil
	}
	// With "/." appended the read always fails, and the error shows whether the path exists.
	if _, err := l.readFile(path + "/."); !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return "./" + path, nil
	}
	if l.home == "" {
		return "", o.newError("starts with ~, but HOME is not set; use the full path")
	}
	return l.home + path[1:], nil
}

// wrongType returns the error for a TOML value of the wrong type. It may modify the field, which is
// harmless because Load fails.
func (l *loader) wrongType(f *field, found any, text string, o origin) error {
	err := l.invalidValue(f, text, o)
	switch found.(type) {
	case string:
		if f.to.setText(text) {
			err.Problem += ", without quotes: " + lastPart(f.key) + " = " + f.to.formatText()
		}
	case []any:
		if !f.to.acceptsType([]any{}) {
			err.Problem += ", not an array"
		}
	case map[string]any:
		err.Problem += ", not a table"
	default:
		_, fraction := found.(float64)
		switch {
		case fraction && f.to.acceptsType(int64(0)):
			err.Problem += ", without a decimal point or an exponent"
		case f.to.acceptsType(""):
			err.Problem += ", in quotes"
		}
	}
	return err
}

// syntaxHint suggests the likely cause of a TOML syntax error. It never quotes the line, which may
// contain a secret.
func syntaxHint(line string) string {
	_, value, _ := strings.Cut(line, "=")
	value = strings.TrimSpace(value)
	switch {
	case strings.IndexAny(value, "“”„‘’") == 0:
		return `; use straight quotes: "`
	case lookalikeHint(line) != "":
		return lookalikeHint(line)
	case strings.HasPrefix(value, `"`) && strings.Contains(value, `\`):
		return "; put a path with backslashes in single quotes"
	case regexp.MustCompile(`^(?i:true|false|yes|no)\s*(#|$)`).MatchString(value):
		return "; a boolean is true or false, in lower case"
	case value != "" && strings.IndexAny(value, `"'[{#`) != 0:
		return "; a string, or a number with a unit, must be in quotes"
	}
	return ""
}

// objectPrefixValue is a prefix for object names, without surrounding slashes. The store adds the
// separator.
type objectPrefixValue struct{ textValue }

func (v objectPrefixValue) setText(s string) bool { return v.textValue.setText(strings.Trim(s, "/")) }
