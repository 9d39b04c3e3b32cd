package main

import (
	"errors"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/sim/mutations"
)

// TestListNamesAll checks that -list prints the whole catalogue within the table width.
func TestListNamesAll(t *testing.T) {
	var out, errs strings.Builder
	if err := run([]string{"-list"}, &out, &errs); err != nil || errs.Len() > 0 {
		t.Fatalf("%v\n%s", err, errs.String())
	}
	for _, m := range mutations.All() {
		if strings.Count(out.String(), "\n    "+m.Name+" ") != 1 {
			t.Errorf("%s has no line of its own", m.Name)
		}
	}
	for _, b := range mutations.Bugs() {
		if first, _, _ := strings.Cut(b.What, " "); !strings.Contains(out.String(), ". "+first) {
			t.Errorf("bug %d is missing", b.Number)
		}
	}
	for line := range strings.Lines(out.String()) {
		if len([]rune(line)) > width+1 {
			t.Errorf("a line of %d characters: %s", len(line), line)
		}
	}
}

func TestOutcomeNamesTheKillers(t *testing.T) {
	m := &mutations.Mutation{Name: "m", Tests: []string{"./raft"}}
	for _, c := range []struct {
		v    verdict
		want string
	}{
		{verdict{seeds: 18, seed: 18, message: "n1 and n2: election safety"}, "killed by seed 18 (election safety)"},
		{verdict{seeds: 3, seed: 3, message: "panic: x", tests: []string{"TestA"}}, "killed by seed 3 (panic), TestA"},
		{verdict{seeds: 150, tests: []string{"TestA"}}, "killed by TestA; by none of 150 seeds"},
		{verdict{tests: []string{"TestA", "TestB", "TestC", "TestD", "TestE"}}, "killed by TestA, TestB, TestC and 2 more"},
		{verdict{seeds: 150}, "SURVIVES"},
		{verdict{err: errors.New("no")}, "CANNOT BE EVALUATED"},
	} {
		c.v.mutation = m
		if got := c.v.describeOutcome(); got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
