package writeplan

import (
	"strings"
	"testing"
)

func TestWherePlanEnds(t *testing.T) {
	for _, c := range []struct {
		name    string
		given   string // see newPlan and parseCommand
		chain   string // commands, separated by "|"
		covered int
	}{
		{name: "commands for different keys share a plan",
			chain: "put new for bob | put profile | put other", covered: 3},
		{name: "puts that inherit the same stored subject share a plan",
			chain: "put profile | delete profile | put profile", covered: 3},
		{name: "puts that name their subjects share a plan",
			chain: "put new for bob | put new for carol", covered: 2},

		{name: "a put waits for a command that names its key's subject",
			chain: "put new for bob | put other | put new | put other", covered: 2},
		{name: "a put waits for a command that opts out for its key",
			chain: "put profile no-subject | put profile", covered: 1},

		{name: "a rejected put does not hold up the later commands",
			chain: "put new | put erased | put other", covered: 3},
		{name: "a rejected command with several ops does, because its caller may split it",
			chain: "put new | put erased; put other | put other", covered: 2},
		{name: "a rejected command with a condition waits for the earlier writes",
			chain: "put new | put erased if-absent | put other", covered: 1},
		{name: "it does not wait if no earlier command is proposed",
			chain: "put missing | put erased if-absent | put other", covered: 3},
		{name: "an accepted command with a condition does not wait",
			chain: "put new | put profile if-absent", covered: 2},
	} {
		chain := strings.Split(c.chain, " | ")
		plan := newPlan(t, c.given, len(chain))
		for _, ops := range chain {
			cmd := parseCommand(c.given, ops)
			if !plan.CanAdd(cmd) {
				break
			}
			plan.Decide(cmd, lookUpFacts(c.given, cmd))
		}
		if len(plan.Writes) != c.covered {
			t.Errorf("%s: the plan covers %d commands, want %d", c.name, len(plan.Writes), c.covered)
		}
	}
}
