package datafile

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Choice decides whether input of some kind, such as rows of totals, is imported.
type Choice int

const (
	Undecided Choice = iota // such input is an error if it is ambiguous, and otherwise imported with a note
	Drop
	Keep
)

// Lines is a set of line numbers. It implements pflag.Value.
type Lines []lineRange

type lineRange struct{ first, last int }

func (r lineRange) String() string {
	if r.first == r.last {
		return strconv.Itoa(r.first)
	}
	return fmt.Sprintf("%d-%d", r.first, r.last)
}

// Set adds the lines of a list such as "2,7-9".
func (l *Lines) Set(text string) error {
	for item := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(strings.TrimSpace(item), "-")
		if !isRange {
			to = from
		}
		first, _ := strconv.Atoi(from) // 0 is rejected below
		last, _ := strconv.Atoi(to)
		if first < 1 || last < first {
			return fmt.Errorf("%q is neither a line number nor a range such as 7-9", item)
		}
		*l = append(*l, lineRange{first, last})
	}
	return nil
}

func (l Lines) String() string {
	items := make([]string, len(l))
	for i, r := range l {
		items[i] = r.String()
	}
	return strings.Join(items, ",")
}

// Type returns the name of the type in help text.
func (Lines) Type() string { return "lines" }

func (l Lines) has(line int) bool {
	return slices.ContainsFunc(l, func(r lineRange) bool { return r.first <= line && line <= r.last })
}

// A tally counts skipped items and remembers the first few for a note.
type tally struct {
	count int
	first []string
}

func (t *tally) add(item any) {
	t.count++
	if t.count <= 10 {
		t.first = append(t.first, fmt.Sprint(item))
	}
}

func (t tally) String() string {
	list := strings.Join(t.first, ", ")
	if more := t.count - len(t.first); more > 0 {
		return fmt.Sprintf("%s and %d more", list, more)
	}
	return list
}
