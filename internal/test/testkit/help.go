package testkit

import (
	"strings"
	"testing"
	"unicode/utf8"
)

// CheckFitsTerminal fails for each line of a program's help that has more than 100 columns.
func CheckFitsTerminal(t testing.TB, program, help string) {
	t.Helper()

	// Package flag indents a description with spaces and a tab, to column 8.
	expanded := strings.ReplaceAll(help, "    \t", "        ")
	for line := range strings.SplitSeq(expanded, "\n") {
		if utf8.RuneCountInString(line) > 100 {
			t.Errorf("the help of %s has a line of more than 100 columns: %s", program, line)
		}
	}
}
