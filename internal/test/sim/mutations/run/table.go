package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/test/sim/mutations"
)

// width is the column at which the table wraps.
const width = 120

// printTable prints the selected bugs, each followed by its mutations: the name, the faulty
// behavior, and the text that outcome returns for the mutation's index.
func printTable(out io.Writer, o *options, chosen []mutations.Mutation, outcome func(i int) string) {
	names := 0
	for i := range chosen {
		names = max(names, len(chosen[i].Name))
	}
	for _, b := range mutations.Bugs() {
		injected := slices.ContainsFunc(chosen, func(m mutations.Mutation) bool { return m.Bug == b.Number })
		if !injected && (b.NotApplicable == "" || !o.includesBug(b.Number) || len(o.only) > 0) {
			continue
		}
		printWrapped(out, fmt.Sprintf("\n%2d. ", b.Number), 4, b.What)
		if b.NotApplicable != "" {
			printWrapped(out, "    ", 4, "no mutation: "+b.NotApplicable)
		}
		for i := range chosen {
			if m := &chosen[i]; m.Bug == b.Number {
				printWrapped(out, fmt.Sprintf("    %-*s  ", names, m.Name), names+6, m.What)
				printWrapped(out, strings.Repeat(" ", names+6), names+6, outcome(i))
			}
		}
	}
}

// printWrapped prints text after a prefix, wrapping it with the given indent.
func printWrapped(out io.Writer, prefix string, indent int, text string) {
	fmt.Fprint(out, prefix)
	column := indent
	for i, word := range strings.Fields(text) {
		switch length := utf8.RuneCountInString(word); {
		case i == 0:
			column += length
		case column+1+length > width:
			fmt.Fprint(out, "\n", strings.Repeat(" ", indent))
			column = indent + length
		default:
			fmt.Fprint(out, " ")
			column += 1 + length
		}
		fmt.Fprint(out, word)
	}
	fmt.Fprintln(out)
}

// describeExpected describes what is expected to kill a mutation.
func describeExpected(m *mutations.Mutation) string {
	tests := "the tests of " + strings.Join(m.Tests, ", ")
	if m.SkipSim != "" {
		return "to be killed by " + tests + "; not by the simulator: " + m.SkipSim
	}
	return "to be killed by the simulator or " + tests
}

// maxTests limits the number of tests that the table lists per mutation.
const maxTests = 3

// describeOutcome describes what killed the mutant.
func (v *verdict) describeOutcome() string {
	switch {
	case v.err != nil:
		return "CANNOT BE EVALUATED"
	case v.survived():
		return "SURVIVES"
	}
	var killers []string
	if v.seed != 0 {
		killers = append(killers, fmt.Sprintf("seed %d (%s)", v.seed, classifyFailure(v.message)))
	}
	killers = append(killers, v.tests[:min(len(v.tests), maxTests)]...)
	out := "killed by " + strings.Join(killers, ", ")
	if more := len(v.tests) - maxTests; more > 0 {
		out += fmt.Sprintf(" and %d more", more)
	}
	if v.seed == 0 && v.seeds > 0 {
		out += fmt.Sprintf("; by none of %d seeds", v.seeds)
	}
	return out
}

// checkers maps phrases of the simulator's messages to the check that failed. The first match wins.
var checkers = []struct{ says, name string }{
	{"election safety", "election safety"},
	{"leader append-only", "leader append-only"},
	{"log matching", "log matching"},
	{"leader completeness", "leader completeness"},
	{"state machine safety", "state machine safety"},
	{"answered a linearizable read", "stale read"},
	{"is not linearizable", "linearizability"},
	{"has taken effect twice", "a write took effect twice"},
	{"was acknowledged as entry", "an acknowledged write is lost"},
	{"was rejected as not applied", "a rejected write was applied"},
	{"was abandoned as not applied", "a rejected write was applied"},
	{"which does not match the ledger", "a wrong read"},
	{"got seq", "an old seq"},
	{"with root", "roots differ"},
	{", roots ", "roots differ"},
	{"regressed from", "state regresses"},
	{"cannot start", "a node cannot start"},
	{"failed without an injected fault", "a node fails"},
	{"the healed cluster does not", "the healed cluster does not recover"},
	{"after the heal", "the healed cluster does not recover"},
	{"cannot read it from its log", "an applied entry is not in the log"},
	{"panic: ", "panic"},
}

func classifyFailure(says string) string {
	i := slices.IndexFunc(checkers, func(c struct{ says, name string }) bool { return strings.Contains(says, c.says) })
	if i < 0 {
		return says
	}
	return checkers[i].name
}

// summarize prints the kill counts and returns an error unless all mutants were killed.
func summarize(out io.Writer, verdicts []verdict, took time.Duration) error {
	var simulated, tested, both int
	var errs []error
	for i := range verdicts {
		v := &verdicts[i]
		switch {
		case v.err != nil || v.survived():
			errs = append(errs, errors.New(v.String()))
		case v.seed != 0 && len(v.tests) > 0:
			both++
		case v.seed != 0:
			simulated++
		default:
			tested++
		}
	}
	fmt.Fprintf(out, "\n%d mutants in %.0f s: %d killed by simulator and tests, %d by the simulator alone, %d by tests alone, %d "+
		"not killed\n", len(verdicts), took.Seconds(), both, simulated, tested, len(errs))
	return errors.Join(errs...)
}
