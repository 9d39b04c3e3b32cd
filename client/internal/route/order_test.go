package route

import (
	"slices"
	"testing"
	"time"
)

func TestOrder(t *testing.T) {
	const eu, us, ap = 0, 1, 2
	now := time.Unix(1, 0)
	for name, c := range map[string]struct {
		preferred []string
		then      func(*Table)
		request   Want
		want      []int
	}{
		"a read goes to the nearest":     {request: Want{Kind: Read}, want: []int{us, eu, ap}},
		"a write goes to the leader":     {request: Want{Kind: Write}, want: []int{eu, us, ap}},
		"a preferred region beats those": {preferred: []string{"ap"}, request: Want{Kind: Read}, want: []int{ap, us, eu}},
		"one that is too old comes last": {request: Want{Kind: StaleRead, MaxStaleness: time.Second}, want: []int{eu, ap, us}},
		"a fail-over outdates the leader": {then: func(t *Table) { t.Heard(us, "us", 1); t.Heard(ap, "ap", 1) },
			request: Want{Kind: Write}, want: []int{us, ap, eu}},
	} {
		table := New(3, c.preferred)
		survey := table.Begin(c.request, Nobody, now)
		for at, v := range []Vitals{
			eu: {Region: "eu", RoundTrip: 80 * time.Millisecond, Leads: true},
			us: {Region: "us", RoundTrip: time.Millisecond, Staleness: 2 * time.Second},
			ap: {Region: "ap", RoundTrip: 150 * time.Millisecond},
		} {
			v.Ready, v.LeaderRegion = true, "eu"
			table.Heard(at, v.Region, 0)
			survey.Answered(at, v, now)
		}
		if c.then != nil {
			c.then(table)
		}
		if got := table.Order(c.request, 0, now); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestASilentEndpointIsAwaitedOnce(t *testing.T) {
	table, read, now := New(2, []string{"us"}), Want{Kind: Read}, time.Unix(1, 0)
	survey := table.Begin(read, Nobody, now)
	table.Heard(0, "eu", 0)
	survey.Answered(0, Vitals{Region: "eu", Ready: true}, now)
	survey.End(now.Add(Limit / 2))
	if _, first := table.Due(read, now.Add(Limit/2)); first {
		t.Error("the next request waits for a survey again")
	}
}
