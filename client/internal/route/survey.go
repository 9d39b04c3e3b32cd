package route

import (
	"math"
	"time"
)

const (
	// Interval is the time between two surveys of a client that makes calls.
	Interval = time.Second
	// Limit bounds a survey.
	Limit = time.Second
	// awaitAgain is how long no survey waits for an endpoint that was slow or dead. It is still probed, and is back if it answers early.
	awaitAgain = 10 * time.Second
	// Nobody stands for no endpoint.
	Nobody = -1
)

// Due says whether a request calls for a survey, and whether it should wait for the result: an endpoint that was never measured may suit
// it better than all that were.
func (t *Table) Due(w Want, now time.Time) (due, first bool) {
	unknown, ideal := false, w.Kind == Any
	for at := range t.endpoints {
		e := &t.endpoints[at]
		unknown = unknown || !e.measured && e.missed.IsZero()
		ideal = ideal || t.standing(at, w, now) == fit && t.rank(at, w) == 0
	}
	first = unknown && !ideal
	return first || !within(Interval, t.surveyed, now), first
}

// Survey is one probe of all endpoints at once, for one request.
type Survey struct {
	t       *Table
	want    Want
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
func (t *Table) Begin(w Want, suspect int, now time.Time) *Survey {
	t.surveyed = now
	if suspect != Nobody {
		t.surveyed = time.Time{} // this survey ends with its request, perhaps too early to tell: the next request makes another
	}
	return &Survey{t: t, want: w, suspect: suspect, began: now, probes: make([]probe, len(t.endpoints))}
}

// Answered records an endpoint's answer, after Table.Heard.
func (s *Survey) Answered(at int, v Vitals, now time.Time) {
	s.probes[at] = probe{answered: true, after: now.Sub(s.began)}
	e := &s.t.endpoints[at]
	if !e.measured || v.RoundTrip < e.shortest {
		e.shortest = v.RoundTrip
	}
	e.Vitals, e.measured, e.down = v, true, false
	if v.Ready && v.LeaderRegion != "" && !s.t.Outdated(at) {
		s.t.leaderRegion = v.LeaderRegion
	}
}

// Failed records that a probe has ended without an answer.
func (s *Survey) Failed(at int, now time.Time) {
	s.probes[at].failed = true
	s.t.endpoints[at].down, s.t.endpoints[at].missed = true, now
}

// Patience is how much longer the answers that are missing are worth waiting for; 0 or less ends the survey.
func (s *Survey) Patience(now time.Time) time.Duration {
	best, grace := math.MaxInt, Limit
	for at, p := range s.probes {
		if p.answered && !s.t.regional {
			return 0
		}
		if !p.answered || s.t.standing(at, s.want, now) != fit {
			continue
		}
		// The extra half is for its neighbours, and for a nearer endpoint that has to connect first.
		if rank, until := s.t.rank(at, s.want), min(Limit, p.after+p.after/2); rank < best || rank == best && until < grace {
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
			wait = Limit
		case better && (!e.down || !within(awaitAgain, e.missed, now)):
			wait = max(wait, grace, e.patience())
		default:
			wait = max(wait, grace)
		}
	}
	return wait - now.Sub(s.began)
}

// End records that the endpoints which have not answered are at least as far away as the survey was long.
func (s *Survey) End(now time.Time) {
	took := now.Sub(s.began)
	cut := s.suspect == Nobody && s.Patience(now) > 0 // by a near deadline, which the next request may have too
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
func (s *Survey) Leave() bool {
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
