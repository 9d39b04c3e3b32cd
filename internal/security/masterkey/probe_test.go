package masterkey

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestPeriodicProbeChangesNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kms := new(fakeKMS)
		s := kms.startSource(t, Options{MayProbe: true}, 1, 2)
		keys := s.Keys()
		for _, failing := range []int32{1, 2} {
			kms.denied.Store(failing)
			advance(defaultKMSInterval)
			wantError(t, s.Problem(), "has failed a probe")
			if s.Keys() != keys || s.IsFirstKeyFailing() != (failing == 1) {
				t.Errorf("while key %d fails: %v, %t", failing, s.Keys(), s.IsFirstKeyFailing())
			}
			kms.denied.Store(0)
			advance(probeRetryInterval)
			testkit.NoError(t, s.Problem())
		}
	})
}

func TestRequestedProbesAreLimited(t *testing.T) {
	for mayProbe, want := range map[bool]int32{true: 1 + 10, false: 1} {
		synctest.Test(t, func(t *testing.T) {
			kms := new(fakeKMS)
			s := kms.startSource(t, Options{MayProbe: mayProbe}, 1)
			for range 100 {
				go s.Probe(t.Context())
				go s.Probe(t.Context())
				advance(probeReuseTime / 10)
			}
			if got := kms.calls.Load(); got != want || s.CanProbe() != mayProbe {
				t.Errorf("MayProbe %t: %d calls, want %d", mayProbe, got, want)
			}
		})
	}
}

func TestProbeOutlastsItsCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		kms := new(fakeKMS)
		s := kms.startSource(t, Options{MayProbe: true}, 1)
		kms.hanging.Store(1)
		ctx, cancel := context.WithTimeout(t.Context(), Timeout/2)
		defer cancel()
		if s.Probe(ctx) || s.Problem() != nil {
			t.Errorf("a slow probe has a result: %v", s.Problem())
		}
		if !s.Probe(t.Context()) || kms.calls.Load() != 2 {
			t.Errorf("the second caller has not joined the probe: %d calls", kms.calls.Load())
		}
		wantError(t, s.Problem(), "no response within 20s")

		// A reload ends the retry, which hangs too.
		advance(probeRetryInterval)
		kms.hanging.Store(0)
		testkit.NoError(t, s.Reload())
		advance(Timeout)
		testkit.NoError(t, s.Problem())
	})
}

func TestCommandIsNotProbedPeriodicallyByDefault(t *testing.T) {
	s := &Source{opts: Options{Command: []string{"true"}}}
	if s.scheduleProbe(false) != nil || s.scheduleProbe(true) == nil {
		t.Error("only a failed probe must be repeated")
	}
}

func TestProbeComparesKeys(t *testing.T) {
	deliver := func(fills string) delivery {
		text := ""
		for _, fill := range []byte(fills) {
			text += keyText(fill) + "\n"
		}
		return decryptKeys(t.Context(), text, nil)
	}
	loaded := deliver("ab").keys
	for fills, isGood := range map[string]bool{"ab": true, "ba": true, "cab": true, "a": false, "b": false, "c": false, "": false} {
		if got := evaluateProbe(deliver(fills), loaded); (got == nil) != isGood {
			t.Errorf("keys %q: %v", fills, got)
		}
	}
}
