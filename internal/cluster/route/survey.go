package route

import (
	"math"
	"time"
)

const (
	// surveyInterval is the time between surveys while a client makes calls. A survey probes all
	// endpoints to measure their latency and health.
	surveyInterval = time.Second
	// SurveyTimeout limits the duration of a survey.
	SurveyTimeout = time.Second
	// awaitAgain is the time after which surveys again wait for an endpoint that was slow or down.
	// Until then, the endpoint is still probed, and recovers if it responds early enough.
	awaitAgain = 10 * time.Second
	// NoEndpoint is an invalid endpoint index.
	NoEndpoint = -1
)

// IsSurveyDue reports whether a request should start a survey, and whether the request should wait
// for the result. It should wait if an unmeasured endpoint may suit it better than all measured
// endpoints.
func (t *Table) IsSurveyDue(w Class, now time.Time) (due, first bool) {
	unknown, ideal := false, w.Kind == Any
	for at := range t.endpoints {
		e := &t.endpoints[at]
		unknown = unknown || (!e.measured && e.missed.IsZero())
		ideal = ideal || (t.availabilityOf(at, w, now) == fit && t.regionRank(at, w) == 0)
	}
	first = unknown && !ideal
	return first || !happenedWithin(surveyInterval, t.surveyed, now), first
}

// A Survey probes all endpoints concurrently on behalf of one request.
type Survey struct {
	t       *Table
	class   Class
	suspect int
	began   time.Time
	probes  []probe
}

type probe struct {
	answered, failed bool
	after            time.Duration // from the start of the survey to the response
}

func (p probe) isPending() bool { return !p.answered && !p.failed }

// StartSurvey starts a survey. suspect is the endpoint that the request is already waiting for, or
// NoEndpoint.
func (t *Table) StartSurvey(w Class, suspect int, now time.Time) *Survey {
	t.surveyed = now
	if suspect != NoEndpoint {
		// This survey ends with its request, possibly too early, so the next request starts
		// another.
		t.surveyed = time.Time{}
	}
	return &Survey{t: t, class: w, suspect: suspect, began: now, probes: make([]probe, len(t.endpoints))}
}

// RecordResponse records an endpoint's response. The caller has already called RecordHeaders.
func (s *Survey) RecordResponse(at int, v Vitals, now time.Time) {
	s.probes[at] = probe{answered: true, after: now.Sub(s.began)}
	e := &s.t.endpoints[at]
	if !e.measured || v.RoundTrip < e.shortest {
		e.shortest = v.RoundTrip
	}
	e.Vitals, e.measured, e.down = v, true, false
	if v.Ready && v.LeaderRegion != "" && !s.t.IsOutdated(at) {
		s.t.leaderRegion = v.LeaderRegion
	}
}

// RecordFailure records that a probe ended without a response.
func (s *Survey) RecordFailure(at int, now time.Time) {
	s.probes[at].failed = true
	s.t.endpoints[at].down, s.t.endpoints[at].missed = true, now
}

// RemainingWait returns how much longer to wait for outstanding responses. The survey ends when it
// is not positive.
func (s *Survey) RemainingWait(now time.Time) time.Duration {
	best, grace := math.MaxInt, SurveyTimeout
	for at, p := range s.probes {
		if p.answered && !s.t.regional {
			return 0
		}
		if !p.answered || s.t.availabilityOf(at, s.class, now) != fit {
			continue
		}
		// Wait half as long again as this response took. That leaves time for neighbouring
		// endpoints, and for a nearer one that must connect first.
		if rank, until := s.t.regionRank(at, s.class), min(SurveyTimeout, p.after+p.after/2); rank < best || (rank == best && until < grace) {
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
			wait = SurveyTimeout
		case better && (!e.down || !happenedWithin(awaitAgain, e.missed, now)):
			wait = max(wait, grace, e.slowThreshold())
		default:
			wait = max(wait, grace)
		}
	}
	return wait - now.Sub(s.began)
}

// Finish ends the survey. For each endpoint that has not responded, it records a round trip of at
// least the survey's duration.
func (s *Survey) Finish(now time.Time) {
	took := now.Sub(s.began)
	// cut means that a deadline ended the survey early. The next request may have as short a
	// deadline.
	cut := s.suspect == NoEndpoint && s.RemainingWait(now) > 0
	for at, p := range s.probes {
		if e := &s.t.endpoints[at]; p.isPending() {
			e.RoundTrip = max(e.RoundTrip, took)
			if took >= e.slowThreshold() || (cut && !e.measured) {
				e.down, e.missed = true, now
			}
		}
	}
}

// ShouldAbandon reports whether the request should abandon the suspect endpoint. That is the case
// if the suspect is silent or unable to serve the request, and another endpoint can serve it. A
// failed probe is not sufficient: a node that has closed its port still finishes its requests.
func (s *Survey) ShouldAbandon() bool {
	serves := func(at int) bool {
		return s.probes[at].answered && !s.t.IsOutdated(at) && s.t.endpoints[at].canServe(s.class)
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
