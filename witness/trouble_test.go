package witness

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// For a different root at the same size, tlog-witness specifies status 409, whereas litewitness
// returns 422.
func TestForkOfTheSameSize(t *testing.T) {
	for _, conflict := range []*response{{status: http.StatusConflict}, {status: http.StatusConflict, kind: sizeType, body: "50\n"}} {
		p := newSimulation(t, 1, 1)
		p.round(50)
		p.log, p.r = newLog(t, 40), newScheduler(p.r.policy)
		p.responses = func(_ int, to *request) *response {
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

// A witness that reported a fork and then fails in another way is still considered forked.
func TestForkOutlastsOtherTroubles(t *testing.T) {
	p := newSimulation(t, 1, 1)
	p.round(50)
	p.log = newLog(t, 40)
	p.round(60)
	for _, a := range []*response{{problem: timedOut}, {status: http.StatusNotFound}, {status: http.StatusOK, body: "<html>"}} {
		p.responses = func(int, *request) *response { return a }
		p.pass(5 * time.Minute)
		if s := &p.r.states[0]; s.trouble != Forked || !strings.Contains(s.detail, "the 50 entries") {
			t.Errorf("after %+v: %s: %s", a, s.trouble, s.detail)
		}
	}
}

// A re-elected leader keeps both its own cosignatures and those collected by another leader in
// between.
func TestCosignaturesOfTwoLeaders(t *testing.T) {
	p := newSimulation(t, 2, 2)
	p.all[1].log = ""
	p.round(5)
	published := p.log.signed(t, 5)
	published.Note += p.all[1].cosign(p.r.text, 1)
	for range 2 {
		if err := p.r.setTarget(published, p.now); err != nil {
			t.Fatal(err)
		}
		p.expect("")
		if published.Note = p.r.cosignedNote(); strings.Count(published.Note, "— ") != 3 {
			t.Fatalf("want three signatures:\n%s", published.Note)
		}
	}
}

// A former leader sees from the published checkpoint that a fault has ended. An older cosignature
// does not end it.
func TestTroubleEndsUnderAnotherLeader(t *testing.T) {
	p := newSimulation(t, 1, 1)
	p.round(5)
	p.all[0].log = ""
	p.round(7)
	if p.r.recordCosigners(origin, Set(0).With(0), 5); p.troubles() != "refuses" {
		t.Errorf("after an older cosignature: %q", p.troubles())
	}
	if p.r.recordCosigners(origin, Set(0).With(0), 7); p.troubles() != "" || p.r.states[0].detail != "" {
		t.Errorf("%+v", p.r.states[0])
	}
}

// To its witnesses, a restored ledger with a new origin is a different log.
func TestNewOriginForgetsSizes(t *testing.T) {
	p := newSimulation(t, 1, 1)
	p.round(50)
	if err := p.r.setTarget(p.log.signed(t, 60), p.now); err != nil {
		t.Fatal(err)
	}
	earlier := p.r.dueRequests(p.now)[0]
	key, err := sign.NewKey(origin+"/restored", strings.NewReader(strings.Repeat("x", 32)))
	if err != nil {
		t.Fatal(err)
	}
	p.log.key, p.all[0].log, p.all[0].size = key, key.Verifier(), 0
	p.round(42)
	p.r.handleResponse(&earlier, &response{status: http.StatusOK, body: p.all[0].cosign(earlier.text, 1)}, p.now)
	p.step()
	p.expect("")
}
