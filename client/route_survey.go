package client

import (
	"math"
	"time"
)

const (
	// surveyInterval is the time between two surveys of a client that makes calls.
	surveyInterval = time.Second
	// surveyTimeout bounds a survey.
	surveyTimeout = time.Second
	// awaitAgain is how long no survey waits for an endpoint that was slow or dead. It is still probed, and is back if it answers early.
	awaitAgain = 10 * time.Second
	// noEndpoint stands for no endpoint.
	noEndpoint = -1
)

// Due says whether a request calls for a survey, and whether it should wait for the result: an endpoint that was never measured may suit
// it better than all that were.
func (t *routeTable) Due(w requestClass, now time.Time) (due, first bool) {
	unknown, ideal := false, w.Kind == kindAny
	for at := range t.endpoints {
		e := &t.endpoints[at]
		unknown = unknown || !e.measured && e.missed.IsZero()
		ideal = ideal || t.standing(at, w, now) == fit && t.rank(at, w) == 0
	}
	first = unknown && !ideal
	return first || !within(surveyInterval, t.surveyed, now), first
}

// latencySurvey is one probe of all endpoints at once, for one request.
type latencySurvey struct {
	t       *routeTable
	want    requestClass
	suspect int
	began   time.Time
	probes  []probe
}

type probe struct {
	answered, failed bool
	after            time.Duration // from the beginning of the survey to the answer
}

func (p probe) pending() bool { return !p.answered && !p.failed }

// Begin begins a survey. suspect is the endpoint at which the request waits already, or Nobody.
func (t *routeTable) Begin(w requestClass, suspect int, now time.Time) *latencySurvey {
	t.surveyed = now
	if suspect != noEndpoint {
		t.surveyed = time.Time{} // this survey ends with its request, perhaps too early to tell: the next request makes another
	}
	return &latencySurvey{t: t, want: w, suspect: suspect, began: now, probes: make([]probe, len(t.endpoints))}
}

// Answered records an endpoint's answer, after Table.Heard.
func (s *latencySurvey) Answered(at int, v endpointVitals, now time.Time) {
	s.probes[at] = probe{answered: true, after: now.Sub(s.began)}
	e := &s.t.endpoints[at]
	if !e.measured || v.RoundTrip < e.shortest {
		e.shortest = v.RoundTrip
	}
	e.endpointVitals, e.measured, e.down = v, true, false
	if v.Ready && v.LeaderRegion != "" && !s.t.Outdated(at) {
		s.t.leaderRegion = v.LeaderRegion
	}
}

// Failed records that a probe has ended without an answer.
func (s *latencySurvey) Failed(at int, now time.Time) {
	s.probes[at].failed = true
	s.t.endpoints[at].down, s.t.endpoints[at].missed = true, now
}

// Patience is how much longer the answers that are missing are worth waiting for; 0 or less ends the survey.
func (s *latencySurvey) Patience(now time.Time) time.Duration {
	best, grace := math.MaxInt, surveyTimeout
	for at, p := range s.probes {
		if p.answered && !s.t.regional {
			return 0
		}
		if !p.answered || s.t.standing(at, s.want, now) != fit {
			continue
		}
		// The extra half is for its neighbours, and for a nearer endpoint that has to connect first.
		if rank, until := s.t.rank(at, s.want), min(surveyTimeout, p.after+p.after/2); rank < best || rank == best && until < grace {
			best, grace = rank, until
		}
	}
	var wait time.Duration
	for at, p := range s.probes {
		e := &s.t.endpoints[at]
		better := best > 0 && (!e.measured || s.t.rank(at, s.want) < best)
		switch {
		case !p.pending():
		case at == s.suspect:
			wait = surveyTimeout
		case better && (!e.down || !within(awaitAgain, e.missed, now)):
			wait = max(wait, grace, e.patience())
		default:
			wait = max(wait, grace)
		}
	}
	return wait - now.Sub(s.began)
}

// End records that the endpoints which have not answered are at least as far away as the survey was long.
func (s *latencySurvey) End(now time.Time) {
	took := now.Sub(s.began)
	cut := s.suspect == noEndpoint && s.Patience(now) > 0 // by a near deadline, which the next request may have too
	for at, p := range s.probes {
		if e := &s.t.endpoints[at]; p.pending() {
			e.RoundTrip = max(e.RoundTrip, took)
			if took >= e.patience() || cut && !e.measured {
				e.down, e.missed = true, now
			}
		}
	}
}

// Leave says that the request should give up the suspect: that is silent or cannot serve it, and another endpoint can. A probe that has
// failed is no reason, as a node that has closed its port still finishes its requests.
func (s *latencySurvey) Leave() bool {
	serves := func(at int) bool {
		return s.probes[at].answered && !s.t.Outdated(at) && s.t.endpoints[at].serves(s.want)
	}
	if s.probes[s.suspect].failed || serves(s.suspect) {
		return false
	}
	for at := range s.probes {
		if serves(at) {
			return true
		}
	}
	return false
}
