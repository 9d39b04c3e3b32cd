package writeplan

import (
	"testing"
	"time"
)

func TestResendDecision(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		name                     string
		age, retention, idleTime time.Duration
		windowAge                time.Duration // 0 if the window is not full
		needsLookup, isForgotten bool          // isForgotten applies if the lookup finds nothing
	}{
		{"prompt", s, 600 * s, 0, s, false, false},
		{"retained until the deadline", 567 * s, 600 * s, 0, s, false, false},
		{"expires by the deadline", 568 * s, 600 * s, 0, s, true, false},
		{"retained at the lookup", 597 * s, 600 * s, 0, s, true, false},
		{"expires within the margin", 598 * s, 600 * s, 0, s, true, true},
		{"nothing was evicted", 700 * s, 600 * s, 0, 0, true, false},
		{"the window predates the first attempt", 700 * s, 600 * s, 0, 703 * s, true, false},
		{"the window begins within the margin", 700 * s, 600 * s, 0, 702 * s, true, true},
		{"idle since before the expiry", 700 * s, 600 * s, 103 * s, 200 * s, true, false},
		{"idle only since the expiry", 700 * s, 600 * s, 102 * s, 200 * s, true, true},
		{"future timestamps", s, 600 * s, -3600 * s, s, true, true},
		{"future timestamps and an older window", s, 600 * s, -3600 * s, 4 * s, true, false},
		{"no retention", s, 0, 10 * s, s, true, true},
		{"no retention and an older window", s, 0, 0, 4 * s, true, false},
	} {
		f := resendFacts{age: c.age, retention: c.retention, timeLeft: 30 * s, idleTime: c.idleTime,
			isWindowFull: c.windowAge > 0, windowAge: c.windowAge}
		if needsLookup := !f.isRetainedUntilApplied(); needsLookup != c.needsLookup {
			t.Errorf("%s: needsLookup is %v", c.name, needsLookup)
		}
		if isForgotten := f.mayHaveForgotten(); isForgotten != c.isForgotten {
			t.Errorf("%s: isForgotten is %v", c.name, isForgotten)
		}
	}
}

func TestStreamAfterIdleOutageNeedsNoMargin(t *testing.T) {
	const s = time.Second
	f := resendFacts{age: 700 * s, retention: 600 * s, isWindowFull: true, windowAge: 701 * s, wasRetained: true}
	if f.mayHaveForgotten() {
		t.Error("the window predates the first attempt")
	}

	f.windowAge = 699 * s
	if !f.mayHaveForgotten() {
		t.Error("the window begins after the first attempt")
	}
}
