package writeplan

import (
	"testing"

	"github.com/scribe-ledger/scribe/ledger/command"
)

func TestDecideGuard(t *testing.T) {
	subjects := command.Guard{HasSubjects: true}
	erasures := command.Guard{HasErasures: true}
	for _, c := range []struct {
		name  string
		facts guardFacts
		want  command.Guard
	}{
		{"a write that assumes nothing cannot become stale",
			guardFacts{},
			command.Guard{}},
		{"before the first subject, a plain write assumes only that there is none",
			guardFacts{assumed: subjects, size: 9},
			command.Guard{AssumesNoSubjects: true}},
		{"an encrypted write cannot assume that",
			guardFacts{assumed: subjects, size: 9, encrypts: true},
			command.Guard{HasSubjects: true, Size: 9}},
		{"after the first subject, a plain write states which entries it has seen",
			guardFacts{assumed: subjects, size: 9, ledgerHasSubjects: true},
			command.Guard{HasSubjects: true, Size: 9}},
		{"a condition on an encrypted value is guarded against erasures",
			guardFacts{assumed: erasures, size: 9, ledgerHasSubjects: true},
			command.Guard{HasErasures: true, Size: 9}},
	} {
		if got := decideGuard(c.facts); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
