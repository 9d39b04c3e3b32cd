package config

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/sign"
)

// value parses, formats and stores one setting. A failed setText leaves the setting unchanged.
type value interface {
	setText(text string) bool  // reports whether text is valid
	formatText() string        // canonical; setText(formatText()) changes nothing
	describeValid() string     // describes the valid values, to follow "must be"
	acceptsType(toml any) bool // reports whether this TOML type is allowed
}

// Predicates for the types that go-toml decodes into any.

func isString(v any) bool  { _, ok := v.(string); return ok }
func isInteger(v any) bool { _, ok := v.(int64); return ok }
func isBoolean(v any) bool { _, ok := v.(bool); return ok }

// isList reports whether v is an array of strings or a single comma-separated string.
func isList(v any) bool {
	_, ok := joinArray(v)
	return (ok && !slices.ContainsFunc(v.([]any), isInteger)) || isString(v)
}

type textValue struct {
	p           *string
	required    bool
	description string
	isPath      bool // a leading ~ is expanded
}

// pathValue returns the value of an optional path to the given kind of object, such as "a file".
func pathValue(p *string, kind string) textValue {
	return textValue{p: p, isPath: true, description: "the path of " + kind}
}

func (v textValue) setText(s string) bool {
	if (v.required && s == "") || strings.ContainsRune(s, 0) {
		return false
	}
	*v.p = s
	return true
}
func (v textValue) formatText() string     { return *v.p }
func (v textValue) describeValid() string  { return v.description }
func (v textValue) acceptsType(t any) bool { return isString(t) }

// prefixValue is a key prefix that ends with a slash.
type prefixValue struct{ p *string }

func (v prefixValue) setText(s string) bool {
	if !strings.HasSuffix(s, "/") || len(s) > maxPrefixBytes || !utf8.ValidString(s) || strings.ContainsRune(s, 0) {
		return false
	}
	*v.p = s
	return true
}
func (v prefixValue) formatText() string { return *v.p }
func (v prefixValue) describeValid() string {
	return "a key prefix that ends with a slash, such as \"scribe/audit/\""
}
func (v prefixValue) acceptsType(t any) bool { return isString(t) }

const maxPrefixBytes = 512 // matches package access

// originValue is the origin of checkpoints, or empty.
type originValue struct{ p *string }

func (v originValue) setText(s string) bool {
	if s != "" && sign.CheckOrigin(s) != nil {
		return false
	}
	*v.p = s
	return true
}
func (v originValue) formatText() string { return *v.p }
func (v originValue) describeValid() string {
	return "one word such as example.com/ledger, without a +"
}
func (v originValue) acceptsType(t any) bool { return isString(t) }

type choiceValue struct {
	p       *string
	choices []string
}

func (v choiceValue) setText(s string) bool {
	for _, c := range v.choices {
		if strings.EqualFold(s, c) || (c == "warn" && strings.EqualFold(s, "warning")) {
			*v.p = c
			return true
		}
	}
	return false
}
func (v choiceValue) formatText() string     { return *v.p }
func (v choiceValue) acceptsType(t any) bool { return isString(t) }
func (v choiceValue) describeValid() string {
	last := len(v.choices) - 1
	text := strings.Join(v.choices[:last], ", ") + " or " + v.choices[last]
	if v.choices[0] == "" {
		text = "empty" + text
	}
	return text
}

// listValue is a list of strings that contain no commas.
type listValue struct{ p *[]string }

func (v listValue) setText(s string) bool {
	var list []string
	if s != "" {
		list = strings.Split(s, ",")
	}
	if slices.Contains(list, "") || strings.ContainsRune(s, 0) {
		return false
	}
	*v.p = list
	return true
}
func (v listValue) formatText() string { return strings.Join(*v.p, ",") }
func (v listValue) describeValid() string {
	return "a list such as \"logs/,users/\", without empty items"
}
func (v listValue) acceptsType(t any) bool { return isList(t) }

type boolValue struct{ p *bool }

func (v boolValue) setText(s string) bool {
	switch strings.ToLower(s) {
	case "true", "t", "1", "yes", "on":
		*v.p = true
	case "false", "f", "0", "no", "off":
		*v.p = false
	default:
		return false
	}
	return true
}
func (v boolValue) formatText() string     { return strconv.FormatBool(*v.p) }
func (v boolValue) describeValid() string  { return "true or false" }
func (v boolValue) acceptsType(t any) bool { return isBoolean(t) }

type idValue struct{ p *uint64 }

func (v idValue) setText(s string) bool {
	id, ok := parseID(s)
	if ok {
		*v.p = id
	}
	return ok
}
func (v idValue) formatText() string     { return strconv.FormatUint(*v.p, 10) }
func (v idValue) describeValid() string  { return "a whole number, 1 or more" }
func (v idValue) acceptsType(t any) bool { return isInteger(t) }

func parseID(s string) (uint64, bool) {
	id, err := strconv.ParseUint(s, 10, 64)
	return id, err == nil && id >= 1
}

// idsValue is a list of node IDs: 2,3.
type idsValue struct{ p *[]uint64 }

func (v idsValue) setText(s string) bool {
	var ids []uint64
	for item := range strings.SplitSeq(s, ",") {
		if strings.TrimSpace(s) == "" {
			break
		}
		id, ok := parseID(strings.TrimSpace(item))
		if !ok || slices.Contains(ids, id) {
			return false
		}
		ids = append(ids, id)
	}
	slices.Sort(ids)
	*v.p = ids
	return true
}

func (v idsValue) formatText() string {
	items := make([]string, len(*v.p))
	for i, id := range *v.p {
		items[i] = strconv.FormatUint(id, 10)
	}
	return strings.Join(items, ",")
}
func (v idsValue) describeValid() string { return "node ids such as 2,3, each once" }
func (v idsValue) acceptsType(t any) bool {
	_, array := joinArray(t)
	return array || isString(t) || isInteger(t)
}

type countValue struct {
	p        *int
	min, max int
}

func (v countValue) setText(s string) bool {
	n, err := strconv.Atoi(s)
	if err != nil || n < v.min || n > v.max {
		return false
	}
	*v.p = n
	return true
}
func (v countValue) formatText() string { return strconv.Itoa(*v.p) }
func (v countValue) describeValid() string {
	return fmt.Sprintf("a whole number from %d to %d", v.min, v.max)
}
func (v countValue) acceptsType(t any) bool { return isInteger(t) }

type sizeValue struct {
	p        *int64
	min, max int64
}

func (v sizeValue) setText(s string) bool {
	n, err := ParseSize(s)
	if err != nil || n < v.min || n > v.max {
		return false
	}
	*v.p = n
	return true
}
func (v sizeValue) formatText() string     { return FormatSize(*v.p) }
func (v sizeValue) acceptsType(t any) bool { return isInteger(t) || isString(t) }
func (v sizeValue) describeValid() string {
	if v.max == math.MaxInt64 {
		return fmt.Sprintf("a number of bytes or a size such as \"64MiB\", at least %s", FormatSize(v.min))
	}
	return fmt.Sprintf("a number of bytes or a size such as \"64MiB\", from %s to %s",
		FormatSize(v.min), FormatSize(v.max))
}

type durationValue struct {
	p        *time.Duration
	min, max time.Duration
}

func (v durationValue) setText(s string) bool {
	d, ok := parseDuration(s)
	if !ok || d < v.min || d > v.max {
		return false
	}
	*v.p = d
	return true
}
func (v durationValue) formatText() string     { return formatDuration(*v.p) }
func (v durationValue) acceptsType(t any) bool { return isString(t) || isInteger(t) }
func (v durationValue) describeValid() string {
	return fmt.Sprintf("a duration such as \"1m30s\", from %s to %s", formatDuration(v.min), formatDuration(v.max))
}
