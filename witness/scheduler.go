package witness

import (
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// A scheduler decides which witness to ask for a cosignature, when, and from which size. It is not
// safe for concurrent use. The caller drives it as follows:
//
//	r.setTarget(signed, now)
//	for each req in r.dueRequests(now): send it, then r.handleResponse(req, resp, now)
//	r.cosignedNote() returns the checkpoint with the cosignatures collected so far
type scheduler struct {
	policy *Policy
	origin string         // the log that states and newest refer to
	states []witnessState // indexed by witness

	target sign.Signed // the checkpoint to be cosigned; its note may already have cosignatures
	text   string      // target's text without signatures; empty if there is no target
	signed Set         // witnesses that have cosigned target
	lines  []string    // cosignatures not yet in target's note, indexed by witness
	newest uint64      // size of the latest checkpoint that the ledger is known to have signed
}

// newScheduler returns a scheduler with no knowledge of the witnesses. Their responses reveal their
// sizes.
func newScheduler(p *Policy) *scheduler {
	return &scheduler{policy: p, states: make([]witnessState, len(p.Witnesses)), lines: make([]string, len(p.Witnesses))}
}

// setTarget sets the checkpoint to be cosigned. Requests for the previous one continue, and their
// responses still update the witness's size.
func (r *scheduler) setTarget(c sign.Signed, now time.Time) error {
	text, err := c.Text()
	if err != nil || c.Note == r.target.Note {
		return err
	}
	signed, err := r.policy.Signers(&c)
	if err != nil {
		return err
	}
	// The same checkpoint is passed again once it is published, possibly with cosignatures
	// collected by another leader.
	for i, line := range r.lines {
		if text != r.text || signed.Has(i) {
			r.lines[i] = ""
		} else if line != "" {
			signed = signed.With(i)
		}
	}
	r.recordCosigners(c.Origin, signed, c.Size)
	r.target, r.text, r.signed = c, text, signed
	r.newest = max(r.newest, c.Size)
	for i := range r.states {
		if s := &r.states[i]; !s.ahead.IsZero() && s.size <= c.Size {
			s.ahead, s.next = time.Time{}, now // the witness's entries can now be compared with the ledger's
		}
	}
	return nil
}

// recordCosigners records that the given witnesses have cosigned a checkpoint of size entries,
// whichever member requested it.
func (r *scheduler) recordCosigners(origin string, signed Set, size uint64) {
	if origin != r.origin { // to its witnesses, a restored ledger is a different log
		r.origin, r.newest = origin, 0
		for i := range r.states {
			r.states[i] = witnessState{inFlight: r.states[i].inFlight}
		}
	}
	for i := range r.states {
		switch s := &r.states[i]; {
		case !signed.Has(i) || size < s.size:
		case size < s.sent:
			s.size = size
		case size > s.size || s.failures > 0: // the fault that this node observed has ended
			*s = witnessState{size: size, inFlight: s.inFlight, sent: s.sent}
		}
	}
}

// dueRequests returns the requests to send now. Each must be completed or canceled before its
// witness is queried again.
func (r *scheduler) dueRequests(now time.Time) (out []request) {
	for i := range r.states {
		if s := &r.states[i]; r.needsCosignature(i) && !s.inFlight && !now.Before(s.next) {
			s.inFlight, s.sent = true, r.target.Size
			out = append(out, request{witness: i, old: min(s.size, r.target.Size), size: r.target.Size, text: r.text, note: r.target.Note})
		}
	}
	return out
}

// needsCosignature reports whether witness i should cosign the target. It reports false for a
// witness that has cosigned a newer checkpoint of this ledger, because that witness would not
// cosign the target.
func (r *scheduler) needsCosignature(i int) bool {
	s := &r.states[i]
	return r.text != "" && !r.signed.Has(i) && r.policy.Witnesses[i].URL != "" && (s.size <= r.target.Size || !s.ahead.IsZero())
}

// pendingWork reports whether a needed response is outstanding, and returns when the next request
// is due, or the zero time.
func (r *scheduler) pendingWork() (inFlight bool, next time.Time) {
	for i := range r.states {
		s := &r.states[i]
		switch {
		case !r.needsCosignature(i):
		case s.inFlight:
			inFlight = true
		case next.IsZero() || s.next.Before(next):
			next = s.next
		}
	}
	return inFlight, next
}

// handleResponse records the outcome of a request. It reports whether the witness's fault state
// changed, which should be logged.
func (r *scheduler) handleResponse(to *request, a *response, now time.Time) (changed bool) {
	s := &r.states[to.witness]
	s.inFlight, s.lastContact = false, now
	if !strings.HasPrefix(to.text, r.origin+"\n") {
		return false
	}
	was := s.trouble
	c := s.applyResponse(&r.policy.Witnesses[to.witness].Key, to, a, r.newest, now)
	if c.Line != "" && to.text == r.text && !r.signed.Has(to.witness) {
		r.signed = r.signed.With(to.witness)
		r.lines[to.witness] = c.Line
	}
	return s.trouble != was
}

// cancelRequest releases a request that was not sent because of a local error.
func (r *scheduler) cancelRequest(to *request, now time.Time) {
	s := &r.states[to.witness]
	s.inFlight, s.next = false, now.Add(minBackoff)
}

// cosignedNote returns the target's note with all cosignatures collected so far.
func (r *scheduler) cosignedNote() string { return r.target.Note + strings.Join(r.lines, "") }
