package erasure

import (
	"fmt"
	"math"
	"reflect"
	"testing"
)

func TestMergeKeepsExpiryAndErasureApart(t *testing.T) {
	const expired, expiredAfterErasure, nextPeriod = 1<<20 - 2, 1<<20 - 1, 1 << 20
	for _, c := range []struct {
		a, b, want          uint32
		isExpiry, wasErased bool
	}{
		{0, 0, 0, false, false},
		{1, expired - 1, expired - 1, false, true},
		{0, expired, expired, true, false},
		{1, expired, expiredAfterErasure, true, true},
		{expired, nextPeriod, nextPeriod, false, true},
		{expired, nextPeriod + expired, nextPeriod + expired, true, false},
		{expiredAfterErasure, nextPeriod + expired, nextPeriod + expiredAfterErasure, true, true},
	} {
		a, b := Status{Erased: c.a}, Status{Erased: c.b}
		got := a.Merge(b)
		if got != b.Merge(a) || got.Erased != c.want || got.IsExpiry() != c.isExpiry || got.WasErased() != c.wasErased {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
	if SkipReserved(expired-1) != expired-1 || SkipReserved(expired) != nextPeriod || SkipReserved(expiredAfterErasure) != nextPeriod {
		t.Error("keys do not skip exactly the last two generations")
	}
}

func TestLargestRetentionFitsItsSetting(t *testing.T) {
	r := Retention{Holds: make(map[SubjectID]bool), Resumed: ResumeMarker("cluster")}
	for p := range MaxPeriod {
		r.Cuts = append(r.Cuts, Cut{Period: p, Seq: math.MaxUint64, Micros: math.MaxInt64})
	}
	for i := range MaxHeldTenants {
		r.Holds[HoldMarker(fmt.Sprint(i))] = true
	}
	setting := r.Encode()
	decoded, err := DecodeRetention(setting)
	if len(setting) > 1<<20 || err != nil || !reflect.DeepEqual(decoded, r) {
		t.Errorf("%d bytes do not survive: %v", len(setting), err)
	}
	if _, err := DecodeRetention(`{"unknown":1}`); err == nil {
		t.Error("an unknown field was dropped")
	}
}
