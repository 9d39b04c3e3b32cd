package witness

import (
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// roster decides which witness is asked for a cosignature, when, and from which size on. One goroutine at a time drives it:
//
//	r.begin(signed, now)
//	for each ask of r.due(now): send it, then r.take(ask, answer, now)
//	r.note() is the checkpoint with the cosignatures that there are
type roster struct {
	policy *Policy
	origin string  // of the log that states and newest are about
	states []state // by witness

	target sign.Signed // the checkpoint that is to be cosigned; its note may have cosignatures already
	text   string      // of target, without signatures; empty for none
	signed Set         // who has cosigned it
	lines  []string    // the cosignatures that target lacks, by witness
	newest uint64      // size of the newest checkpoint that the ledger has signed, as far as is known
}

// newRoster knows nothing of the witnesses yet. They tell by themselves how far they have come.
func newRoster(p *Policy) *roster {
	return &roster{policy: p, states: make([]state, len(p.Witnesses)), lines: make([]string, len(p.Witnesses))}
}

// begin names the checkpoint that is to be cosigned from now on. Requests for the one before go on, and tell how far the witness has come.
func (r *roster) begin(c sign.Signed, now time.Time) error {
	text, err := c.Text()
	if err != nil || c.Note == r.target.Note {
		return err
	}
	signed, err := r.policy.Signers(&c)
	if err != nil {
		return err
	}
	// The same checkpoint comes again once it is published, perhaps with cosignatures that another leader has gathered.
	for i, line := range r.lines {
		if text != r.text || signed.Has(i) {
			r.lines[i] = ""
		} else if line != "" {
			signed = signed.With(i)
		}
	}
	r.learn(c.Origin, signed, c.Size)
	r.target, r.text, r.signed = c, text, signed
	r.newest = max(r.newest, c.Size)
	for i := range r.states {
		if s := &r.states[i]; !s.ahead.IsZero() && s.size <= c.Size {
			s.ahead, s.next = time.Time{}, now // it can be seen now whether the witness has the same entries
		}
	}
	return nil
}

// learn takes note of witnesses that have cosigned a checkpoint of so many entries, whichever member has asked them.
func (r *roster) learn(origin string, signed Set, size uint64) {
	if origin != r.origin { // a ledger that was restored is another log to its witnesses
		r.origin, r.newest = origin, 0
		for i := range r.states {
			r.states[i] = state{asked: r.states[i].asked}
		}
	}
	for i := range r.states {
		switch s := &r.states[i]; {
		case !signed.Has(i) || size < s.size:
		case size < s.sent:
			s.size = size
		case size > s.size || s.failures > 0: // the trouble that this node has seen is over
			*s = state{size: size, asked: s.asked, sent: s.sent}
		}
	}
}

// due returns the requests that are to be sent now. Each is to be taken or dropped before its witness is asked again.
func (r *roster) due(now time.Time) (out []ask) {
	for i := range r.states {
		if s := &r.states[i]; r.wants(i) && !s.asked && !now.Before(s.next) {
			s.asked, s.sent = true, r.target.Size
			out = append(out, ask{witness: i, old: min(s.size, r.target.Size), size: r.target.Size, text: r.text, note: r.target.Note})
		}
	}
	return out
}

// wants says whether a witness is to cosign the checkpoint. One that has cosigned a newer one of this ledger will not.
func (r *roster) wants(i int) bool {
	s := &r.states[i]
	return r.text != "" && !r.signed.Has(i) && r.policy.Witnesses[i].URL != "" && (s.size <= r.target.Size || !s.ahead.IsZero())
}

// awaits says whether a cosignature may be on its way, and when the next witness is due; zero for none.
func (r *roster) awaits() (answer bool, next time.Time) {
	for i := range r.states {
		s := &r.states[i]
		switch {
		case !r.wants(i):
		case s.asked:
			answer = true
		case next.IsZero() || s.next.Before(next):
			next = s.next
		}
	}
	return answer, next
}

// take notes what came of a request. News are a trouble that has begun or ended, which is worth a line in the log.
func (r *roster) take(to *ask, a *answer, now time.Time) (news bool) {
	s := &r.states[to.witness]
	s.asked, s.heard = false, now
	if !strings.HasPrefix(to.text, r.origin+"\n") {
		return false
	}
	was := s.trouble
	c := s.judge(&r.policy.Witnesses[to.witness].Key, to, a, r.newest, now)
	if c.Line != "" && to.text == r.text && !r.signed.Has(to.witness) {
		r.signed = r.signed.With(to.witness)
		r.lines[to.witness] = c.Line
	}
	return s.trouble != was
}

// drop gives back a request that was not sent, for a reason of this node's own.
func (r *roster) drop(to *ask, now time.Time) {
	s := &r.states[to.witness]
	s.asked, s.next = false, now.Add(firstPause)
}

// note returns the checkpoint with all cosignatures that there are.
func (r *roster) note() string { return r.target.Note + strings.Join(r.lines, "") }
