package client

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
		then      func(*routeTable)
		request   requestClass
		want      []int
	}{
		"a read goes to the nearest":     {request: requestClass{Kind: kindRead}, want: []int{us, eu, ap}},
		"a write goes to the leader":     {request: requestClass{Kind: kindWrite}, want: []int{eu, us, ap}},
		"a preferred region beats those": {preferred: []string{"ap"}, request: requestClass{Kind: kindRead}, want: []int{ap, us, eu}},
		"one that is too old comes last": {request: requestClass{Kind: kindStaleRead, MaxStaleness: time.Second}, want: []int{eu, ap, us}},
		"a failover outdates the leader": {then: func(t *routeTable) { t.recordHeaders(us, "us", 1); t.recordHeaders(ap, "ap", 1) },
			request: requestClass{Kind: kindWrite}, want: []int{us, ap, eu}},
	} {
		table := newRouteTable(3, c.preferred)
		survey := table.startSurvey(c.request, noEndpoint, now)
		for at, v := range []endpointVitals{
			eu: {Region: "eu", RoundTrip: 80 * time.Millisecond, Leads: true},
			us: {Region: "us", RoundTrip: time.Millisecond, Staleness: 2 * time.Second},
			ap: {Region: "ap", RoundTrip: 150 * time.Millisecond},
		} {
			v.Ready, v.LeaderRegion = true, "eu"
			table.recordHeaders(at, v.Region, 0)
			survey.recordResponse(at, v, now)
		}
		if c.then != nil {
			c.then(table)
		}
		if got := table.orderFor(c.request, 0, now); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestASilentEndpointIsAwaitedOnce(t *testing.T) {
	table, read, now := newRouteTable(2, []string{"us"}), requestClass{Kind: kindRead}, time.Unix(1, 0)
	survey := table.startSurvey(read, noEndpoint, now)
	table.recordHeaders(0, "eu", 0)
	survey.recordResponse(0, endpointVitals{Region: "eu", Ready: true}, now)
	survey.finish(now.Add(surveyTimeout / 2))
	if _, first := table.isSurveyDue(read, now.Add(surveyTimeout/2)); first {
		t.Error("the next request waits for a survey again")
	}
}
