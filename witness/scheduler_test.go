package witness

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// simulation drives a scheduler against fake witnesses with a fake clock and no network.
type simulation struct {
	t   *testing.T
	r   *scheduler
	log *log
	all []*fakeWitness
	now time.Time
	// responses, if set, overrides a witness's response. Returning nil uses the real one.
	responses func(i int, to *request) *response
	changes   []string
}

func newSimulation(t *testing.T, threshold, witnesses int) *simulation {
	p := &simulation{t: t, log: newLog(t, 0), now: time.Unix(1_800_000_000, 0)}
	for i := range witnesses {
		w := newFakeWitness(p.log, fmt.Sprintf("witness.example/%d", i+1))
		w.now = func() time.Time { return p.now }
		p.all = append(p.all, w)
	}
	p.r = newScheduler(policyOf(t, threshold, func(int) string { return "http://127.0.0.1:1/" }, p.all...))
	return p
}

// round requests cosignatures for a checkpoint without advancing the clock.
func (p *simulation) round(size uint64) {
	p.t.Helper()
	if err := p.r.setTarget(p.log.signed(p.t, size), p.now); err != nil {
		p.t.Fatal(err)
	}
	p.step()
}

// step sends the due requests. It fails if a witness is queried repeatedly without backoff.
func (p *simulation) step() {
	p.t.Helper()
	for range 3 * len(p.all) * (maxSteps + 1) {
		due := p.r.dueRequests(p.now)
		if len(due) == 0 {
			return
		}
		for i := range due {
			a := &due[i]
			got := (*response)(nil)
			if p.responses != nil {
				got = p.responses(a.witness, a)
			}
			if got == nil {
				proof, err := p.log.proof(a.old, a.size)
				if err != nil {
					p.t.Fatal(err)
				}
				status, kind, body := p.all[a.witness].add(a.encodeBody(proof))
				got = &response{status: status, kind: kind, body: body}
			}
			if p.r.handleResponse(a, got, p.now) {
				s := &p.r.states[a.witness]
				p.changes = append(p.changes, fmt.Sprintf("w%d %s", a.witness+1, s.trouble))
			}
		}
	}
	p.t.Fatal("a witness is asked without a pause")
}

// pass advances the clock, sending requests as they become due.
func (p *simulation) pass(d time.Duration) {
	p.t.Helper()
	for end := p.now.Add(d); p.now.Before(end); p.now = p.now.Add(250 * time.Millisecond) {
		p.step()
	}
}

func (p *simulation) expect(lacks string) {
	p.t.Helper()
	if got := p.r.policy.Lacks(p.r.signed); got != lacks {
		p.t.Fatalf("the policy lacks %q, want %q", got, lacks)
	}
	signed, err := p.r.policy.Open(p.r.cosignedNote(), p.log.key.Verifier())
	if (err == nil) != (lacks == "") {
		p.t.Fatalf("the note is read as %+v, %v:\n%s", signed, err, p.r.cosignedNote())
	}
}

func (p *simulation) troubles() string {
	var out []string
	for i := range p.r.states {
		out = append(out, string(p.r.states[i].trouble))
	}
	return strings.Join(out, ",")
}

func TestEachWitnessGetsWhatItLacks(t *testing.T) {
	p := newSimulation(t, 2, 3)
	p.round(5)
	p.expect("")
	p.responses = func(i int, _ *request) *response {
		if i == 1 {
			return &response{problem: "the request timed out"}
		}
		return nil
	}
	p.round(9)
	p.expect("")
	p.responses = nil
	p.now = p.now.Add(minBackoff)
	p.round(20)
	p.expect("")
	for i, want := range []string{"old 9\n", "old 5\n", "old 9\n"} {
		requests := p.all[i].requests
		if last := requests[len(requests)-1]; !strings.HasPrefix(last, want) {
			t.Errorf("witness %d was sent %.10q at last, want %q", i+1, last, want)
		}
		if p.all[i].size != 20 {
			t.Errorf("witness %d has %d entries", i+1, p.all[i].size)
		}
	}
	if len(p.changes) != 0 {
		t.Errorf("a single missing response was reported as a fault: %q", p.changes)
	}
}

// A new leader knows nothing about the witnesses and queries each at most twice.
func TestNewSchedulerLearnsSizes(t *testing.T) {
	p := newSimulation(t, 2, 2)
	p.round(5)
	p.r = newScheduler(p.r.policy)
	p.round(8)
	p.expect("")
	if n := p.all[0].asked; n != 3 {
		t.Errorf("a witness was asked %d times for two checkpoints", n)
	}
	// A witness that has already cosigned this checkpoint signs it again without a proof.
	p.r = newScheduler(p.r.policy)
	p.round(8)
	p.expect("")
}

func TestCosignaturesOfTheNoteCount(t *testing.T) {
	p := newSimulation(t, 2, 2)
	p.round(5)
	signed := p.log.signed(t, 5)
	signed.Note = p.r.cosignedNote()
	p.r = newScheduler(p.r.policy)
	if err := p.r.setTarget(signed, p.now); err != nil || len(p.r.dueRequests(p.now)) != 0 || p.r.cosignedNote() != signed.Note {
		t.Errorf("%v, and it asks again for:\n%s", err, p.r.cosignedNote())
	}
	p.round(7)
	if last := p.all[0].requests[1]; !strings.HasPrefix(last, "old 5\n") {
		t.Errorf("the witness's state from the note was lost: %.10q", last)
	}
}

// A restored ledger first has fewer entries than the witness has seen, and then different ones.
func TestRestoredLedger(t *testing.T) {
	p := newSimulation(t, 1, 2)
	p.round(50)
	p.log = newLog(t, 40) // same key, different entries from index 40
	p.r = newScheduler(p.r.policy)
	p.round(42)
	p.expect("g has 0 of 1")
	if got := p.troubles(); got != "," {
		t.Errorf("fault reported immediately: %q; a checkpoint may still be in flight to this member", got)
	}
	p.pass(20 * time.Second)
	if got := p.troubles(); got != "ahead,ahead" || !strings.Contains(p.r.states[0].detail, "50 entries of this ledger, which has signed 42") {
		t.Errorf("%q: %s", got, p.r.states[0].detail)
	}
	asked := p.all[0].asked
	p.pass(10 * time.Minute)
	if n := p.all[0].asked - asked; n > 11 {
		t.Errorf("a witness that is ahead was asked %d times in 10 minutes", n)
	}
	p.round(60)
	if got := p.troubles(); got != "forked,forked" || !strings.Contains(p.r.states[0].detail, "the 50 entries") {
		t.Errorf("%q: %s", got, p.r.states[0].detail)
	}
	asked = p.all[0].asked
	for size := range uint64(100) {
		p.now = p.now.Add(time.Second)
		p.round(61 + size)
	}
	if n := p.all[0].asked - asked; n > 3 {
		t.Errorf("a witness that has another history was asked %d times in 100 rounds", n)
	}
	p.expect("g has 0 of 1")
	if want := []string{"w1 ahead", "w2 ahead", "w1 forked", "w2 forked"}; strings.Join(p.changes, ",") != strings.Join(want, ",") {
		t.Errorf("logged changes = %q, want %q", p.changes, want)
	}
}

// Another member has signed a larger checkpoint, which this one learns about shortly afterward.
func TestMemberThatLags(t *testing.T) {
	p := newSimulation(t, 1, 1)
	p.round(50)
	p.r = newScheduler(p.r.policy)
	p.round(42)
	p.now = p.now.Add(300 * time.Millisecond)
	p.round(51) // without waiting for the backoff
	p.expect("")
	if len(p.changes) != 0 {
		t.Errorf("%q", p.changes)
	}
	p.round(45) // an older checkpoint cannot be cosigned, which is not a fault
	p.pass(time.Minute)
	if p.expect("g has 0 of 1"); len(p.changes) != 0 || p.all[0].asked != 3 {
		t.Errorf("%q, asked %d times", p.changes, p.all[0].asked)
	}
}

func TestInvalidResponses(t *testing.T) {
	other := newFakeWitness(newLog(t, 0), "witness.example/other")
	for name, c := range map[string]struct {
		response func(p *simulation, to *request) *response
		fault    Trouble
		words    string
	}{
		"another key": {func(p *simulation, to *request) *response {
			return &response{status: 200, body: other.cosign(to.text, p.now.Unix())}
		}, Wrong, "no signature by the witness's key"},
		"another size": {func(p *simulation, to *request) *response {
			smaller := p.log.signed(t, 4)
			text, _ := smaller.Text()
			return &response{status: 200, body: p.all[0].cosign(text, p.now.Unix())}
		}, Wrong, "does not verify"},
		"another origin": {func(p *simulation, to *request) *response {
			return &response{status: 200, body: p.all[0].cosign(strings.Replace(to.text, origin, "example.com/other", 1), p.now.Unix())}
		}, Wrong, "does not verify"},
		"without a time": {func(p *simulation, to *request) *response {
			return &response{status: 200, body: p.all[0].cosign(to.text, 0)}
		}, Wrong, "does not verify"},
		"a future time": {func(p *simulation, to *request) *response {
			return &response{status: 200, body: p.all[0].cosign(to.text, p.now.Add(time.Hour).Unix())}
		}, Wrong, "one of the two clocks"},
		"no signature":   {func(*simulation, *request) *response { return &response{status: 200, body: "welcome!"} }, Wrong, "no signature"},
		"nothing":        {func(*simulation, *request) *response { return &response{status: 200} }, Wrong, "no signature"},
		"no such log":    {func(*simulation, *request) *response { return &response{status: 404} }, Refuses, "does not know this ledger"},
		"no such key":    {func(*simulation, *request) *response { return &response{status: 403} }, Refuses, "knows no key"},
		"bad request":    {func(*simulation, *request) *response { return &response{status: 400} }, Wrong, "status 400"},
		"no proof asked": {func(*simulation, *request) *response { return &response{status: 422} }, Wrong, "status 422"},
		"a redirect":     {func(*simulation, *request) *response { return &response{status: 308} }, Wrong, "redirects"},
		"no size":        {func(*simulation, *request) *response { return &response{status: 409, kind: sizeType, body: "many\n"} }, Wrong, "status 409"},
		"a size as HTML": {func(*simulation, *request) *response { return &response{status: 409, kind: "text/html", body: "3\n"} }, Wrong, "status 409"},
		"the same size":  {func(*simulation, *request) *response { return &response{status: 409, kind: sizeType, body: "0\n"} }, Wrong, "accepts no checkpoint"},
		"any size": {func(p *simulation, to *request) *response {
			return &response{status: 409, kind: sizeType, body: fmt.Sprintf("%d\n", (to.old+1)%5)}
		}, Wrong, "accepts no checkpoint"},
		"busy":        {func(*simulation, *request) *response { return &response{status: 503} }, "", "status 503"},
		"no response": {func(*simulation, *request) *response { return &response{problem: "the request timed out"} }, "", "timed out"},
	} {
		t.Run(name, func(t *testing.T) {
			p := newSimulation(t, 1, 2)
			p.responses = func(i int, to *request) *response {
				if i == 0 {
					return c.response(p, to)
				}
				return nil
			}
			p.round(5)
			p.expect("") // satisfied by the other witness
			if p.r.signed.Has(0) || strings.Count(p.r.cosignedNote(), "witness.example") != 1 {
				t.Errorf("the response was accepted:\n%s", p.r.cosignedNote())
			}
			s := &p.r.states[0]
			if s.trouble != c.fault || !strings.Contains(s.detail, c.words) {
				t.Errorf("%q: %s", s.trouble, s.detail)
			}
			if !s.next.After(p.now) {
				t.Error("no backoff after the failure")
			}
			p.responses = nil
			p.pass(5 * time.Second)
			if s := &p.r.states[0]; s.trouble != "" || s.detail != "" || !p.r.signed.Has(0) {
				t.Errorf("a witness that behaves again is still %q: %s", s.trouble, s.detail)
			}
		})
	}
}

func TestFailingWitnessBacksOff(t *testing.T) {
	p := newSimulation(t, 1, 2)
	p.responses = func(i int, _ *request) *response {
		if i == 0 {
			p.all[0].asked++
			return &response{status: http.StatusServiceUnavailable}
		}
		return nil
	}
	for size := range uint64(300) {
		p.round(size + 1)
		p.expect("")
		p.now = p.now.Add(time.Second)
	}
	if n := p.all[0].asked; n < 8 || n > 11 {
		t.Errorf("a witness that fails was asked %d times in 5 minutes", n)
	}
	if p.all[1].asked != 300 || p.troubles() != "silent," {
		t.Errorf("the other was asked %d times, troubles %q", p.all[1].asked, p.troubles())
	}

	p = newSimulation(t, 1, 1)
	p.responses = func(int, *request) *response { return &response{status: 429, retryAfter: time.Hour} }
	p.round(1)
	if got := p.r.states[0].next.Sub(p.now); got != maxRetryAfter {
		t.Errorf("a witness that asks for an hour gets %v", got)
	}
}

// A late response for an older checkpoint updates the witness's size but is not a cosignature of
// the newer one.
func TestLateResponse(t *testing.T) {
	p := newSimulation(t, 1, 1)
	if err := p.r.setTarget(p.log.signed(t, 3), p.now); err != nil {
		t.Fatal(err)
	}
	late := p.r.dueRequests(p.now)[0]
	p.round(5)
	if p.all[0].asked != 0 {
		t.Fatal("two requests to one witness at a time")
	}
	status, kind, body := p.all[0].add(late.encodeBody(nil))
	p.r.handleResponse(&late, &response{status: status, kind: kind, body: body}, p.now)
	p.expect("g has 0 of 1")
	p.step()
	p.expect("")
	if last := p.all[0].requests[1]; !strings.HasPrefix(last, "old 3\n") {
		t.Errorf("%.10q", last)
	}
}
