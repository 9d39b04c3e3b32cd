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

// value is the typed place of one setting. A set that fails leaves the place as it was.
type value interface {
	set(text string) bool  // false: text is not what want describes
	text() string          // canonical; set(text()) changes nothing
	want() string          // what is right, to follow "must be"
	accepts(toml any) bool // whether this type of TOML value may stand here
}

// Types of TOML values as go-toml decodes them into any.

func isString(v any) bool  { _, ok := v.(string); return ok }
func isInteger(v any) bool { _, ok := v.(int64); return ok }
func isBoolean(v any) bool { _, ok := v.(bool); return ok }

// isList takes an array of texts, and one text with commas.
func isList(v any) bool {
	_, ok := joined(v)
	return ok && !slices.ContainsFunc(v.([]any), isInteger) || isString(v)
}

type textValue struct {
	p        *string
	required bool
	what     string
}

func (v textValue) set(s string) bool {
	if (v.required && s == "") || strings.ContainsRune(s, 0) {
		return false
	}
	*v.p = s
	return true
}
func (v textValue) text() string       { return *v.p }
func (v textValue) want() string       { return v.what }
func (v textValue) accepts(t any) bool { return isString(t) }

// prefixValue is a prefix of keys that ends with a slash.
type prefixValue struct{ p *string }

func (v prefixValue) set(s string) bool {
	if !strings.HasSuffix(s, "/") || len(s) > maxPrefixBytes || !utf8.ValidString(s) || strings.ContainsRune(s, 0) {
		return false
	}
	*v.p = s
	return true
}
func (v prefixValue) text() string { return *v.p }
func (v prefixValue) want() string {
	return "a prefix of keys such as \"scribe/audit/\", with a slash at its end"
}
func (v prefixValue) accepts(t any) bool { return isString(t) }

const maxPrefixBytes = 512 // as package access has it

// originValue is the origin of checkpoints, or empty.
type originValue struct{ p *string }

func (v originValue) set(s string) bool {
	if s != "" && sign.CheckOrigin(s) != nil {
		return false
	}
	*v.p = s
	return true
}
func (v originValue) text() string       { return *v.p }
func (v originValue) want() string       { return "one word such as example.com/ledger, without a +" }
func (v originValue) accepts(t any) bool { return isString(t) }

type choiceValue struct {
	p       *string
	choices []string
}

func (v choiceValue) set(s string) bool {
	for _, c := range v.choices {
		if strings.EqualFold(s, c) || c == "warn" && strings.EqualFold(s, "warning") {
			*v.p = c
			return true
		}
	}
	return false
}
func (v choiceValue) text() string       { return *v.p }
func (v choiceValue) accepts(t any) bool { return isString(t) }
func (v choiceValue) want() string {
	last := len(v.choices) - 1
	text := strings.Join(v.choices[:last], ", ") + " or " + v.choices[last]
	if v.choices[0] == "" {
		text = "empty" + text
	}
	return text
}

// listValue is a list of texts without commas.
type listValue struct{ p *[]string }

func (v listValue) set(s string) bool {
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
func (v listValue) text() string       { return strings.Join(*v.p, ",") }
func (v listValue) want() string       { return "a list such as \"logs/,users/\", without empty items" }
func (v listValue) accepts(t any) bool { return isList(t) }

type boolValue struct{ p *bool }

func (v boolValue) set(s string) bool {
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
func (v boolValue) text() string       { return strconv.FormatBool(*v.p) }
func (v boolValue) want() string       { return "true or false" }
func (v boolValue) accepts(t any) bool { return isBoolean(t) }

type idValue struct{ p *uint64 }

func (v idValue) set(s string) bool {
	id, ok := parseID(s)
	if ok {
		*v.p = id
	}
	return ok
}
func (v idValue) text() string       { return strconv.FormatUint(*v.p, 10) }
func (v idValue) want() string       { return "a whole number, 1 or more" }
func (v idValue) accepts(t any) bool { return isInteger(t) }

func parseID(s string) (uint64, bool) {
	id, err := strconv.ParseUint(s, 10, 64)
	return id, err == nil && id >= 1
}

// idsValue is a list of nodes: 2,3.
type idsValue struct{ p *[]uint64 }

func (v idsValue) set(s string) bool {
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

func (v idsValue) text() string {
	items := make([]string, len(*v.p))
	for i, id := range *v.p {
		items[i] = strconv.FormatUint(id, 10)
	}
	return strings.Join(items, ",")
}
func (v idsValue) want() string { return "node ids such as 2,3, each once" }
func (v idsValue) accepts(t any) bool {
	_, array := joined(t)
	return array || isString(t) || isInteger(t)
}

type countValue struct {
	p        *int
	min, max int
}

func (v countValue) set(s string) bool {
	n, err := strconv.Atoi(s)
	if err != nil || n < v.min || n > v.max {
		return false
	}
	*v.p = n
	return true
}
func (v countValue) text() string       { return strconv.Itoa(*v.p) }
func (v countValue) want() string       { return fmt.Sprintf("a whole number from %d to %d", v.min, v.max) }
func (v countValue) accepts(t any) bool { return isInteger(t) }

type sizeValue struct {
	p        *int64
	min, max int64
}

func (v sizeValue) set(s string) bool {
	n, err := ParseSize(s)
	if err != nil || n < v.min || n > v.max {
		return false
	}
	*v.p = n
	return true
}
func (v sizeValue) text() string       { return FormatSize(*v.p) }
func (v sizeValue) accepts(t any) bool { return isInteger(t) || isString(t) }
func (v sizeValue) want() string {
	if v.max == math.MaxInt64 {
		return fmt.Sprintf("a number of bytes or a size such as \"64MiB\", at least %s", FormatSize(v.min))
	}
	return fmt.Sprintf("a number of bytes or a size such as \"64MiB\", from %s to %s",
		FormatSize(v.min), FormatSize(v.max))
}

// cutValue is a size whose limit was higher once. What a configuration says up to taken is still taken, as it stands; the
// program uses max then, and says so.
type cutValue struct {
	sizeValue
	taken int64
}

func (v cutValue) set(s string) bool {
	v.max = v.taken
	return v.sizeValue.set(s)
}

type durationValue struct {
	p        *time.Duration
	min, max time.Duration
}

func (v durationValue) set(s string) bool {
	d, ok := parseDuration(s)
	if !ok || d < v.min || d > v.max {
		return false
	}
	*v.p = d
	return true
}
func (v durationValue) text() string       { return formatDuration(*v.p) }
func (v durationValue) accepts(t any) bool { return isString(t) || isInteger(t) }
func (v durationValue) want() string {
	return fmt.Sprintf("a duration such as \"1m30s\", from %s to %s", formatDuration(v.min), formatDuration(v.max))
}
