package tracing

import (
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/server/config"
)

// variables reads the environment, and keeps the first error. An empty variable counts as unset. No
// error quotes a value, because a secret can be pasted into any variable.
type variables struct{ err error }

func getenv(name string) string { return strings.TrimSpace(os.Getenv(name)) }

// reject records the problem of a variable, unless an earlier one has been recorded.
func (v *variables) reject(name, format string, args ...any) {
	if v.err == nil {
		v.err = &config.Error{Source: "environment", Key: name, Problem: fmt.Sprintf(format, args...)}
	}
}

// exporterName returns the name of the variable that holds a setting of the exporter: the one for
// traces if it is set, and otherwise the one for all signals.
func exporterName(setting string) string {
	forTraces := "OTEL_EXPORTER_OTLP_TRACES_" + setting
	if getenv(forTraces) != "" {
		return forTraces
	}
	return "OTEL_EXPORTER_OTLP_" + setting
}

// readChoice returns one of choices, whatever its case. The first one is the default.
func (v *variables) readChoice(name string, choices ...string) string {
	value := strings.ToLower(getenv(name))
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
	value := getenv(name)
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

// checkList checks each item of a list such as "a=1,b=two%20words". An empty item is allowed.
func (v *variables) checkList(name string, valid *regexp.Regexp) {
	for i, item := range strings.Split(getenv(name), ",") {
		item = strings.TrimSpace(item)
		if item != "" && !valid.MatchString(item) {
			v.reject(name, "item %d is not name=value; separate items with commas, write a comma in a value as %%2C and "+
				"a percent sign as %%25, and omit control characters", i+1)
		}
		// A protobuf with other text cannot be encoded, so every export would fail.
		if decoded, _ := url.PathUnescape(item); !utf8.ValidString(decoded) {
			v.reject(name, "item %d must be UTF-8 text", i+1)
		}
	}
}
