package tracing

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// variables reads the environment, and keeps the first error. An empty variable counts as unset. No
// error quotes a value, because a secret can be pasted into any variable.
type variables struct {
	environ []string
	err     error
}

// get returns the value of a variable. If it is set twice, the first counts, as for os.Getenv.
func (v *variables) get(name string) string {
	for _, entry := range v.environ {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// reject records the problem of a variable, unless an earlier one has been recorded.
func (v *variables) reject(name, format string, args ...any) {
	if v.err == nil {
		v.err = &config.Error{Source: "environment", Key: name, Problem: fmt.Sprintf(format, args...)}
	}
}

// exporterName returns the name of the variable that holds a setting of the exporter: the one for
// traces if it is set, and otherwise the one for all signals.
func (v *variables) exporterName(setting string) string {
	forTraces := "OTEL_EXPORTER_OTLP_TRACES_" + setting
	if v.get(forTraces) != "" {
		return forTraces
	}
	return "OTEL_EXPORTER_OTLP_" + setting
}

// readChoice returns one of choices, whatever its case. The first one is the default.
func (v *variables) readChoice(name string, choices ...string) string {
	value := strings.ToLower(v.get(name))
	if slices.Contains(choices, value) {
		return value
	}
	if value != "" {
		v.reject(name, "is not supported; use %s", strings.Join(choices, " or "))
	}
	return choices[0]
}

// readInt returns a number between least and most. unit is the plural of what it counts.
func (v *variables) readInt(name, unit string, byDefault, least, most int) int {
	value := v.get(name)
	if value == "" {
		return byDefault
	}
	n, err := strconv.Atoi(value)
	if err != nil || n < least || n > most {
		v.reject(name, "must be a whole number of %s from %d to %d", unit, least, most)
		return byDefault
	}
	return n
}

// readMillis returns a positive duration of at most an hour.
func (v *variables) readMillis(name string, byDefault time.Duration) time.Duration {
	n := v.readInt(name, "milliseconds", int(byDefault.Milliseconds()), 1, int(time.Hour.Milliseconds()))
	return time.Duration(n) * time.Millisecond
}

type pair struct{ name, value string }

// readPairs returns the items of a list such as "a=1,b=two%20words".
func (v *variables) readPairs(name string) []pair {
	list := v.get(name)
	if list == "" {
		return nil
	}

	var pairs []pair
	for i, item := range strings.Split(list, ",") {
		key, encoded, hasValue := strings.Cut(item, "=")
		key = strings.TrimSpace(key)
		if !hasValue || key == "" {
			v.reject(name, "item %d is not name=value; separate items with commas, and write a comma in a value as %%2C", i+1)
			return nil
		}
		value, err := url.PathUnescape(strings.TrimSpace(encoded))
		if err != nil {
			v.reject(name, "item %d has invalid percent-encoding; write a percent sign as %%25", i+1)
			return nil
		}
		if !utf8.ValidString(key) || !utf8.ValidString(value) {
			// A protobuf with such a string cannot be encoded, so every export would fail.
			v.reject(name, "item %d must be UTF-8 text", i+1)
			return nil
		}
		pairs = append(pairs, pair{key, value})
	}
	return pairs
}
