package witness

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// tlog-witness has status 409 for another root of the same size, where litewitness answers 422.
func TestForkOfTheSameSize(t *testing.T) {
	for _, conflict := range []*answer{{status: http.StatusConflict}, {status: http.StatusConflict, kind: sizeType, body: "50\n"}} {
		p := newPlay(t, 1, 1)
		p.round(50)
		p.log, p.r = newLog(t, 40), newRoster(p.r.policy)
		p.answers = func(_ int, to *ask) *answer {
			if to.old == to.size {
				return conflict
			}
			return nil
		}
		if p.round(50); p.troubles() != "forked" {
			t.Errorf("%+v: %s: %s", conflict, p.troubles(), p.r.states[0].detail)
		}
	}
}

// A witness that has reported a fork and then fails in another way has not taken its report back.
func TestForkOutlastsOtherTroubles(t *testing.T) {
	p := newPlay(t, 1, 1)
	p.round(50)
	p.log = newLog(t, 40)
	p.round(60)
	for _, a := range []*answer{{problem: late}, {status: http.StatusNotFound}, {status: http.StatusOK, body: "<html>"}} {
		p.answers = func(int, *ask) *answer { return a }
		p.pass(5 * time.Minute)
		if s := &p.r.states[0]; s.trouble != Forked || !strings.Contains(s.detail, "the 50 entries") {
			t.Errorf("after %+v: %s: %s", a, s.trouble, s.detail)
		}
	}
}

// A member that leads again keeps the cosignatures which another leader has gathered meanwhile, and its own.
func TestCosignaturesOfTwoLeaders(t *testing.T) {
	p := newPlay(t, 2, 2)
	p.all[1].log = ""
	p.round(5)
	published := p.log.signed(t, 5)
	published.Note += p.all[1].cosign(p.r.text, 1)
	for range 2 {
		if err := p.r.begin(published, p.now); err != nil {
			t.Fatal(err)
		}
		p.expect("")
		if published.Note = p.r.note(); strings.Count(published.Note, sigPrefix) != 3 {
			t.Fatalf("want three signatures:\n%s", published.Note)
		}
	}
}

// A member that has ceased to lead sees in the published checkpoint that a trouble has ended. An older cosignature ends none.
func TestTroubleEndsUnderAnotherLeader(t *testing.T) {
	p := newPlay(t, 1, 1)
	p.round(5)
	p.all[0].log = ""
	p.round(7)
	if p.r.learn(origin, Set(0).With(0), 5); p.troubles() != "refuses" {
		t.Errorf("after an older cosignature: %q", p.troubles())
	}
	if p.r.learn(origin, Set(0).With(0), 7); p.troubles() != "" || p.r.states[0].detail != "" {
		t.Errorf("%+v", p.r.states[0])
	}
}

// A restored ledger under a new origin is another log to its witnesses.
func TestNewOriginForgetsSizes(t *testing.T) {
	p := newPlay(t, 1, 1)
	p.round(50)
	if err := p.r.begin(p.log.signed(t, 60), p.now); err != nil {
		t.Fatal(err)
	}
	earlier := p.r.due(p.now)[0]
	key, err := sign.NewKey(origin+"/restored", strings.NewReader(strings.Repeat("x", 32)))
	if err != nil {
		t.Fatal(err)
	}
	p.log.key, p.all[0].log, p.all[0].size = key, key.Verifier(), 0
	p.round(42)
	p.r.take(&earlier, &answer{status: http.StatusOK, body: p.all[0].cosign(earlier.text, 1)}, p.now)
	p.step()
	p.expect("")
}
