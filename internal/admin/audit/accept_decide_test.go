package audit

import (
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

func TestDecideAcceptance(t *testing.T) {
	at := func(size uint64) tlog.Checkpoint { return tlog.Checkpoint{Origin: "ledger", Size: size} }
	restored := tlog.Checkpoint{Origin: "ledger/restored", Size: 5}
	const signature, policy, pinProof, history = stepSignature, stepPolicy, stepPinProof, stepHistory
	type steps = []acceptanceStep
	type facts = acceptanceFacts

	// The previous checkpoint has 10 entries, and the pin has 20.
	for _, tt := range []struct {
		name    string
		facts   facts
		failing acceptanceStep
		want    acceptanceVerdict
		wantRun steps
	}{
		{"newer", facts{seen: at(30)}, "", accepted, steps{signature, policy, history}},
		{"the pin", facts{seen: at(20)}, "", accepted, steps{signature, policy, history}},
		{"unsigned", facts{seen: at(30)}, signature, rejected, steps{signature}},
		{"not cosigned", facts{seen: at(30)}, policy, rejected, steps{signature, policy}},
		{"fork", facts{seen: at(30)}, history, rejected, steps{signature, policy, history}},

		{"older, from a source that may lag", facts{seen: at(9), mayLag: true}, signature, behind, nil},
		{"older, from a source that must not", facts{seen: at(9)}, history, rejected, steps{signature, policy, history}},
		{"smaller, of another origin", facts{seen: restored, mayLag: true}, history, rejected, steps{signature, policy, history}},

		{"archive before the pin", facts{seen: at(10)}, "", behind, steps{signature}},
		{"server before the pin", facts{seen: at(19), isFeed: true}, "", accepted, steps{signature, policy, pinProof, history}},
		{"server before the pin, with a retired key", facts{seen: at(19), isFeed: true}, signature, behind, steps{signature}},
		{"server that forks from the pin", facts{seen: at(10), isFeed: true}, pinProof, rejected, steps{signature, policy, pinProof}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := tt.facts
			f.previous, f.pin, f.hasPassed = at(10), at(20), make(map[acceptanceStep]bool)

			var run steps
			verdict, step := decideAcceptance(&f)
			for verdict == undecided {
				run = append(run, step)
				f.hasPassed[step] = step != tt.failing
				verdict, step = decideAcceptance(&f)
			}

			if verdict != tt.want || !slices.Equal(run, tt.wantRun) {
				t.Errorf("got %q after %q, want %q after %q", verdict, run, tt.want, tt.wantRun)
			}
		})
	}
}
