package clock

import (
	"bytes"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func second(n int) Reading {
	return Reading{Elapsed: time.Duration(n) * time.Second, Wall: time.Unix(1_800_000_000+int64(n), 0)}
}

// response returns a response from a leader whose clock is an hour ahead.
func response(asked int, size uint64) *FreshnessMessage {
	return &FreshnessMessage{Kind: KindFreshnessResponse, FreshnessQuery: FreshnessQuery{1, second(asked)}, At: second(asked + 3600).Wall, Size: size, Note: "note"}
}

func TestClockStepNeverLowersStaleness(t *testing.T) {
	var k FreshnessTracker
	k.MarkReached(response(10, 5))
	for step, want := range map[time.Duration]time.Duration{0: 2 * time.Second, -time.Hour: 2 * time.Second, time.Minute: 62 * time.Second} {
		now := second(12)
		now.Wall = now.Wall.Add(step)
		if a := k.Age(5, now); !a.Within(want) || a.Within(want-1) {
			t.Errorf("after a step of %v: %v", step, a)
		}
	}
}

func TestResponseTakesEffectOnceApplied(t *testing.T) {
	var k FreshnessTracker
	if k.AddResponse(response(99, 1), 2); k.HasPending() {
		t.Fatal("kept a response addressed to another incarnation")
	}
	k.AddResponse(response(10, 5), 1)
	k.AddResponse(response(11, 9), 1)
	k.AddResponse(response(9, 3), 1)
	if a := k.Age(4, second(12)); k.Next(4) != nil || a.Known || a.Behind != 5 {
		t.Fatal(a)
	}
	k.MarkReached(k.Next(8))
	if got := k.Age(8, second(12)).String(); got != "up to 2.000s old and at least 1 entries behind" {
		t.Fatal(got)
	}
}

func TestSignedTimeNeedsItsCheckpointAndKeys(t *testing.T) {
	var k FreshnessTracker
	m := response(10, 9)
	k.StoreNote(m, sign.Time{Checkpoint: tlog.Checkpoint{Size: 5}, At: m.At.Add(-3 * time.Second)}, 1)
	now := second(11)
	if s := k.Signed(5, 1, now); s.Age.AtMost != 4*time.Second || k.Signed(4, 1, now).Note != "" || k.Signed(5, 2, now).Note != "" {
		t.Fatal(s)
	}
}

func TestThinningOverestimatesStaleness(t *testing.T) {
	var k FreshnessTracker
	for i := range 3 * maxFreshnessMarks {
		k.AddResponse(response(i, uint64(i)), 1)
		k.MarkReached(response(i, uint64(i)))
	}
	at, ok := k.LastWithin(5001)
	if !ok || at.After(response(5001, 0).At) || len(k.marks) > maxFreshnessMarks || len(k.waiting) > maxWaiting {
		t.Fatal(at, len(k.marks), len(k.waiting))
	}
}

func FuzzParse(f *testing.F) {
	f.Add(response(1, 2).Encode())
	f.Add((&FreshnessMessage{Kind: KindFreshnessQuery}).Encode())
	f.Add([]byte{KindSignature, 'n'})
	f.Fuzz(func(t *testing.T, b []byte) {
		if m, err := ParseFreshnessMessage(b); err == nil && !bytes.Equal(m.Encode(), b) {
			t.Fatalf("%x reads as %+v", b, m)
		}
	})
}
