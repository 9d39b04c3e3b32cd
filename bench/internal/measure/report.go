package measure

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

type number interface {
	~int | ~int64 | ~uint32 | ~float64
}

// Percentile sorts values and returns the one that p percent of them precede, or 0 if there is
// none.
func Percentile[T number](values []T, p int) T {
	if len(values) == 0 {
		return 0
	}
	slices.Sort(values)
	return values[min(len(values)*p/100, len(values)-1)]
}

// Median returns the middle value, the mean of the two middle values, or 0 if there is none.
func Median[T number](values []T) T { return MedianOf(values, func(v T) T { return v }) }

// MedianOf returns the Median of one figure of the samples.
func MedianOf[S any, T number](samples []S, figure func(S) T) T {
	v := make([]T, max(len(samples), 1))
	for i, s := range samples {
		v[i] = figure(s)
	}
	slices.Sort(v)
	return (v[(len(v)-1)/2] + v[len(v)/2]) / 2
}

// A Table prints a Markdown table, one row at a time.
type Table struct{ w io.Writer }

// NewTable prints the header of a table.
func NewTable(w io.Writer, columns ...string) Table {
	fmt.Fprintf(w, "\n| %s |\n|%s\n", strings.Join(columns, " | "), strings.Repeat("---|", len(columns)))
	return Table{w}
}

// Row prints a row. It formats a float64 with Number, and a duration in milliseconds.
func (t Table) Row(cells ...any) {
	for _, cell := range cells {
		switch v := cell.(type) {
		case float64:
			cell = Number(v)
		case time.Duration:
			cell = fmt.Sprintf("%.2f ms", 1e3*v.Seconds())
		}
		fmt.Fprintf(t.w, "| %v ", cell)
	}
	fmt.Fprintln(t.w, "|")
}

// Ratio formats a/b for a table, or a dash if b is 0.
func Ratio[T number](a, b T) string {
	if b == 0 {
		return "–"
	}
	return fmt.Sprintf("%.2f", float64(a)/float64(b))
}

// Number formats a figure for a table, with three significant digits or as an integer with commas.
func Number(v float64) string {
	if v < 999.5 {
		return fmt.Sprintf("%.3g", v)
	}
	s := fmt.Sprintf("%.0f", v)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
