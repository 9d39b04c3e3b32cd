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

// TimeLayout is how the contract writes times.
const TimeLayout = "2006-01-02T15:04:05.000000Z"

// Key is a key as it may stand on a terminal: as it is when all of it prints, quoted otherwise. A key is somebody's
// bytes, and could move the cursor or set the title.
func Key(key string) string {
	odd := func(r rune) bool { return !strconv.IsPrint(r) || r == '"' || r == utf8.RuneError }
	if key == "" || strings.ContainsFunc(key, odd) {
		return strconv.Quote(key)
	}
	return key
}

// JSONKey is a key in the contract's JSON.
type JSONKey struct {
	Key    *string `json:"key,omitempty"`
	KeyB64 *string `json:"key_b64,omitempty"`
}

// KeyJSON is the key as text, or in base64 where it is no UTF-8.
func KeyJSON(key string) JSONKey {
	if utf8.ValidString(key) {
		return JSONKey{Key: &key}
	}
	encoded := base64.StdEncoding.EncodeToString([]byte(key))
	return JSONKey{KeyB64: &encoded}
}

// Line is a line of text with what could move the cursor quoted.
func Line(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return text
}

// Printer writes lines until one fails, and keeps that error.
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

// OrDash fills an empty cell of a table.
func OrDash(text string) string {
	if text == "" {
		return "-"
	}
	return text
}

// Count is a number with its noun.
func Count(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// Indexes is a range of log entries.
func Indexes(first, last uint64) string {
	if first > last {
		return "no entries"
	}
	return fmt.Sprintf("entries %d to %d", first, last)
}

// Size is a number of bytes for people.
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

// Address is a member's address as it may stand in a table; empty until the member has told it.
func Address(text string) string {
	if text == "" {
		return "-"
	}
	return Key(text)
}

// Seconds is a duration with as many digits as a reader wants: 400µs, 82ms, 2.5s, 1m30s.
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
