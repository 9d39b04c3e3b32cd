package access

import (
	"testing"
	"time"
)

func TestReplayOnlyLengthensARetention(t *testing.T) {
	now := time.Date(2031, 1, 1, 0, 0, 0, 0, time.UTC)
	fixed := func(months int) Retention { return Retention{Months: months} }
	shrinking := func(next int) Retention { return Retention{Months: 12, NextMonths: next, NextAt: now.Add(time.Hour)} }
	for name, c := range map[string]struct{ restored, saved, want Retention }{
		"longer":                {fixed(1), fixed(84), fixed(84)},
		"shorter":               {fixed(84), fixed(1), fixed(84)},
		"removed":               {fixed(1), fixed(0), fixed(0)},
		"added":                 {fixed(0), fixed(1), fixed(0)},
		"a new shortening":      {fixed(12), shrinking(1), fixed(12)},
		"the same shortening":   {shrinking(1), shrinking(1), shrinking(1)},
		"a canceled shortening": {shrinking(1), fixed(12), fixed(12)},
		"a milder shortening":   {shrinking(1), fixed(6), shrinking(6)},
		"a harsher shortening":  {shrinking(6), shrinking(1), shrinking(6)},
		"an elapsed shortening": {Retention{Months: 12, NextMonths: 1, NextAt: now.Add(-time.Hour)}, fixed(6), fixed(6)},
	} {
		got, err := c.restored.With(RetentionRequest{IsReplay: true, Months: c.saved.Months, NextMonths: c.saved.NextMonths, Now: now})
		if err != nil || got != c.want {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}
