package audit

import (
	"context"
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// notedFeed is a feed that presents the given checkpoint.
type notedFeed struct {
	*memoryFeed
	note string
}

func (f notedFeed) Checkpoint(context.Context) (string, error) { return f.note, nil }

// TestRejectedCheckpoints checks the finding for each checkpoint that must not be accepted, and that
// the state keeps the previous one.
func TestRejectedCheckpoints(t *testing.T) {
	f := filledFeed(t)
	signed := func(size uint64, root merkle.Hash) string {
		note, err := sign.Checkpoint(&tlog.Checkpoint{Origin: f.key.Origin(), Size: size, Root: root}, f.key)
		testkit.NoError(t, err)
		return note
	}
	honest := signed(20, merkle.RootOf(f.leafTree[:20]))
	needsWitness := func(string, []string) error { return errors.New("no witness has cosigned") }

	for name, tt := range map[string]struct {
		audited  uint64 // entries, in an earlier step
		note     string
		options  Options
		unproven uint64
		kind     Kind
		problem  string
		isFork   bool
	}{
		"no checkpoint":         {audited: 10, note: "hello\n", kind: KindCheckpoint, problem: "checkpoint"},
		"against the policy":    {audited: 10, note: honest, options: Options{Policy: needsWitness}, kind: KindCheckpoint, problem: "no witness"},
		"empty with a root":     {note: signed(0, merkle.Hash{1}), kind: KindHistory, problem: "it has no entries but has root"},
		"same size, other root": {audited: 10, note: signed(10, merkle.Hash{1}), kind: KindHistory, problem: "previously had root", isFork: true},
		"no proof":              {audited: 10, note: honest, unproven: 10, kind: KindHistory, problem: "there is no valid proof"},
	} {
		t.Run(name, func(t *testing.T) {
			f.t, f.size, f.unproven = t, tt.audited, tt.unproven
			var state *State
			if tt.audited > 0 {
				requireClean(t, f.resume(&state, Options{}))
			}

			a := f.auditor(state, tt.options)
			r, err := a.Feed(t.Context(), notedFeed{f, tt.note})
			testkit.NoError(t, err)

			wantFinding(t, r, tt.kind, tt.problem)
			pin, fork := a.State().Pin, r.Findings[0].Fork
			if (fork != nil) != tt.isFork || pin.Size != tt.audited {
				t.Errorf("the pin has %d entries, and the evidence of a fork is %v", pin.Size, fork)
			}
		})
	}
}
