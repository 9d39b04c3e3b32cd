package humanize

import (
	"encoding/base64"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// TimeLayout is the API's time format.
const TimeLayout = "2006-01-02T15:04:05.000000Z"

// Key returns key unchanged if it is printable, and quoted otherwise. Keys are arbitrary bytes that
// could otherwise move the cursor or set the terminal's title.
func Key(key string) string {
	odd := func(r rune) bool { return !strconv.IsPrint(r) || r == '"' || r == utf8.RuneError }
	if key == "" || strings.ContainsFunc(key, odd) {
		return strconv.Quote(key)
	}
	return key
}

// JSONKey is the API's JSON representation of a key.
type JSONKey struct {
	Key    *string `json:"key,omitempty"`
	KeyB64 *string `json:"key_b64,omitempty"`
}

// KeyJSON represents key as text, or as base64 if it is not valid UTF-8.
func KeyJSON(key string) JSONKey {
	if utf8.ValidString(key) {
		return JSONKey{Key: &key}
	}
	encoded := base64.StdEncoding.EncodeToString([]byte(key))
	return JSONKey{KeyB64: &encoded}
}

// Line returns text, quoted if it contains unprintable characters.
func Line(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

// Printer writes formatted text and keeps the first error.
type Printer struct {
	W   io.Writer
	Err error
}

// Printf writes, unless an earlier write has failed.
func (p *Printer) Printf(format string, args ...any) {
	if p.Err == nil {
		_, p.Err = fmt.Fprintf(p.W, format, args...)
	}
}

// OrDash returns text, or "-" if it is empty.
func OrDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// Count returns n followed by the singular or plural noun.
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Nodes lists node ids, as in "node 1, node 3".
func Nodes(ids []uint64) string { return NodesOf(ids, func(id uint64) uint64 { return id }) }

// NodesOf is like Nodes, for the ids of members.
func NodesOf[M any](members []M, id func(M) uint64) string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = fmt.Sprint("node ", id(m))
	}
	return strings.Join(names, ", ")
}

// Indexes describes a range of log entries.
func Indexes(first, last uint64) string {
	if first > last {
		return "no entries"
	}
	return fmt.Sprintf("entries %d to %d", first, last)
}

// Size formats a number of bytes with a binary unit.
func Size(n uint64) string {
	const units = "KMGT"
	if n < 1<<10 {
		return fmt.Sprintf("%d B", n)
	}
	v, unit := float64(n)/(1<<10), 0
	for v >= 1<<10 && unit < len(units)-1 {
		v, unit = v/(1<<10), unit+1
	}
	return fmt.Sprintf("%.1f %ciB", v, units[unit])
}

// Address formats a member's address for a table, or "-" if the member has not announced one yet.
func Address(text string) string {
	if text == "" {
		return "-"
	}
	return Key(text)
}

// Seconds formats a duration with a precision that suits its magnitude: 400µs, 82ms, 2.5s, 1m30s.
func Seconds(s float64) string {
	d, unit := time.Duration(s*float64(time.Second)), time.Second
	switch {
	case d < 10*time.Millisecond:
		unit = 100 * time.Microsecond
	case d < time.Second:
		unit = time.Millisecond
	case d < 10*time.Second:
		unit = 100 * time.Millisecond
	}
	return d.Round(unit).String()
}
