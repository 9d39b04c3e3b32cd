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
		request   Class
		want      []int
	}{
		"a read goes to the nearest":     {request: Class{Kind: Read}, want: []int{us, eu, ap}},
		"a write goes to the leader":     {request: Class{Kind: Write}, want: []int{eu, us, ap}},
		"a preferred region beats those": {preferred: []string{"ap"}, request: Class{Kind: Read}, want: []int{ap, us, eu}},
		"one that is too old comes last": {request: Class{Kind: StaleRead, MaxStaleness: time.Second}, want: []int{eu, ap, us}},
		"a failover outdates the leader": {then: func(t *Table) { t.RecordHeaders(us, "us", 1); t.RecordHeaders(ap, "ap", 1) },
			request: Class{Kind: Write}, want: []int{us, ap, eu}},
	} {
		table := NewTable(3, c.preferred)
		survey := table.StartSurvey(c.request, NoEndpoint, now)
		for at, v := range []Vitals{
			eu: {Region: "eu", RoundTrip: 80 * time.Millisecond, Leads: true},
			us: {Region: "us", RoundTrip: time.Millisecond, Staleness: 2 * time.Second},
			ap: {Region: "ap", RoundTrip: 150 * time.Millisecond},
		} {
			v.Ready, v.LeaderRegion = true, "eu"
			table.RecordHeaders(at, v.Region, 0)
			survey.RecordResponse(at, v, now)
		}
		if c.then != nil {
			c.then(table)
		}
		if got := table.OrderFor(c.request, 0, now); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestASilentEndpointIsAwaitedOnce(t *testing.T) {
	table, read, now := NewTable(2, []string{"us"}), Class{Kind: Read}, time.Unix(1, 0)
	survey := table.StartSurvey(read, NoEndpoint, now)
	table.RecordHeaders(0, "eu", 0)
	survey.RecordResponse(0, Vitals{Region: "eu", Ready: true}, now)
	survey.Finish(now.Add(SurveyTimeout / 2))
	if _, first := table.IsSurveyDue(read, now.Add(SurveyTimeout/2)); first {
		t.Error("the next request waits for a survey again")
	}
}
