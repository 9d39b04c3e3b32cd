package client

import (
	"math"
	"time"
)

const (
	// surveyInterval is the time between surveys while a client makes calls. A survey probes all
	// endpoints to measure their latency and health.
	surveyInterval = time.Second
	// surveyTimeout limits the duration of a survey.
	surveyTimeout = time.Second
	// awaitAgain is the time after which surveys again wait for an endpoint that was slow or down.
	// Until then, the endpoint is still probed, and recovers if it responds early enough.
	awaitAgain = 10 * time.Second
	// noEndpoint is an invalid endpoint index.
	noEndpoint = -1
)

// isSurveyDue reports whether a request should start a survey, and whether the request should wait
// for the result. It should wait if an unmeasured endpoint may suit it better than all measured
// endpoints.
func (t *routeTable) isSurveyDue(w requestClass, now time.Time) (due, first bool) {
	unknown, ideal := false, w.Kind == kindAny
	for at := range t.endpoints {
		e := &t.endpoints[at]
		unknown = unknown || !e.measured && e.missed.IsZero()
		ideal = ideal || t.availabilityOf(at, w, now) == fit && t.regionRank(at, w) == 0
	}
	first = unknown && !ideal
	return first || !happenedWithin(surveyInterval, t.surveyed, now), first
}

// A latencySurvey probes all endpoints concurrently on behalf of one request.
type latencySurvey struct {
	t       *routeTable
	class   requestClass
	suspect int
	began   time.Time
	probes  []probe
}

type probe struct {
	answered, failed bool
	after            time.Duration // from the start of the survey to the response
}

func (p probe) isPending() bool { return !p.answered && !p.failed }

// startSurvey starts a survey. suspect is the endpoint that the request is already waiting for, or
// noEndpoint.
func (t *routeTable) startSurvey(w requestClass, suspect int, now time.Time) *latencySurvey {
	t.surveyed = now
	if suspect != noEndpoint {
		// This survey ends with its request, possibly too early, so the next request starts
		// another.
		t.surveyed = time.Time{}
	}
	return &latencySurvey{t: t, class: w, suspect: suspect, began: now, probes: make([]probe, len(t.endpoints))}
}

// recordResponse records an endpoint's response. The caller has already called recordHeaders.
func (s *latencySurvey) recordResponse(at int, v endpointVitals, now time.Time) {
	s.probes[at] = probe{answered: true, after: now.Sub(s.began)}
	e := &s.t.endpoints[at]
	if !e.measured || v.RoundTrip < e.shortest {
		e.shortest = v.RoundTrip
	}
	e.endpointVitals, e.measured, e.down = v, true, false
	if v.Ready && v.LeaderRegion != "" && !s.t.isOutdated(at) {
		s.t.leaderRegion = v.LeaderRegion
	}
}

// recordFailure records that a probe ended without a response.
func (s *latencySurvey) recordFailure(at int, now time.Time) {
	s.probes[at].failed = true
	s.t.endpoints[at].down, s.t.endpoints[at].missed = true, now
}

// remainingWait returns how much longer to wait for outstanding responses. The survey ends when it
// is not positive.
func (s *latencySurvey) remainingWait(now time.Time) time.Duration {
	best, grace := math.MaxInt, surveyTimeout
	for at, p := range s.probes {
		if p.answered && !s.t.regional {
			return 0
		}
		if !p.answered || s.t.availabilityOf(at, s.class, now) != fit {
			continue
		}
		// Wait half as long again as this response took. That leaves time for neighbouring
		// endpoints, and for a nearer one that must connect first.
		if rank, until := s.t.regionRank(at, s.class), min(surveyTimeout, p.after+p.after/2); rank < best || rank == best && until < grace {
			best, grace = rank, until
		}
	}
	var wait time.Duration
	for at, p := range s.probes {
		e := &s.t.endpoints[at]
		better := best > 0 && (!e.measured || s.t.regionRank(at, s.class) < best)
		switch {
		case !p.isPending():
		case at == s.suspect:
			wait = surveyTimeout
		case better && (!e.down || !happenedWithin(awaitAgain, e.missed, now)):
			wait = max(wait, grace, e.slowThreshold())
		default:
			wait = max(wait, grace)
		}
	}
	return wait - now.Sub(s.began)
}

// finish ends the survey. For each endpoint that has not responded, it records a round trip of at
// least the survey's duration.
func (s *latencySurvey) finish(now time.Time) {
	took := now.Sub(s.began)
	// cut means that a deadline ended the survey early. The next request may have as short a
	// deadline.
	cut := s.suspect == noEndpoint && s.remainingWait(now) > 0
	for at, p := range s.probes {
		if e := &s.t.endpoints[at]; p.isPending() {
			e.RoundTrip = max(e.RoundTrip, took)
			if took >= e.slowThreshold() || cut && !e.measured {
				e.down, e.missed = true, now
			}
		}
	}
}

// shouldAbandon reports whether the request should abandon the suspect endpoint. That is the case
// if the suspect is silent or unable to serve the request, and another endpoint can serve it. A
// failed probe is not sufficient: a node that has closed its port still finishes its requests.
func (s *latencySurvey) shouldAbandon() bool {
	serves := func(at int) bool {
		return s.probes[at].answered && !s.t.isOutdated(at) && s.t.endpoints[at].canServe(s.class)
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
