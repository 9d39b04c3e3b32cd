package client

import (
	"bytes"
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// A binaryProver fetches signed answers and state proofs of keys, ranges and histories. The two have the
// same binary encoding, so a read handles both in the same way.
type binaryProver struct {
	answers *answerProver
	states  *stateProver
	own     *ownWrites

	// Concurrent reads of keys share a request only if they have chosen the same proof.
	sharedAnswers, sharedStates keySharers
}

// prove returns a state that satisfies r and is current. choice must be a signed answer or a state proof.
func (bp *binaryProver) prove(
	ctx context.Context, via sender, choice proofChoice, r *stateproof.Request, consistency Consistency,
) (*provenState, error) {
	if choice.proof == signedAnswer {
		return bp.answers.reader(via, choice).ask(ctx, questionOf(r), consistency)
	}
	return bp.states.prove(ctx, via, *r, consistency)
}

// questionOf returns the question for a request with only keys, one range or one history.
func questionOf(r *stateproof.Request) stateproof.Question {
	q := stateproof.Question{
		Kind:     stateproof.AskKeys,
		Values:   r.Values,
		Snapshot: r.WholeLedger,
		AtLeast:  r.AtLeast,
		AsOf:     r.AsOf,
	}
	for _, key := range r.Keys {
		q.Keys = append(q.Keys, stateproof.KeyAt{Key: string(key)})
	}
	for _, x := range r.Ranges {
		q.Kind, q.Span, q.Limit, q.Reverse = stateproof.AskRange, x.Span, x.Limit, x.Reverse
	}
	for _, h := range r.Histories {
		q.Kind, q.Key, q.Limit = stateproof.AskHistory, h.Key, h.Limit
	}
	return q
}

// A provenState is a verified state proof or answer, with its accepted checkpoint.
type provenState struct {
	*stateproof.Proof
	stateproof.Contents
	state  *stateproof.State // nil for an answer
	answer *answer           // nil for a state proof
	proven Proven
}

// position returns a position of any history that has the state, or "". It is not proven.
func (s *provenState) position() string {
	if size, err := seqAfter(s.Position); err == nil && size == s.Size {
		return s.Position
	}
	return ""
}

// contentOf returns the verified value of a put, which has no value if the proof omits it.
func (s *provenState) contentOf(r *tlog.Record) (c content, _ error) {
	v := s.ClaimedValue(r.Seq)
	if v == nil || r.Op != tlog.OpPut {
		return c, nil
	}
	c = content{Value: append([]byte{}, v.Data...), HasValue: true, Subject: v.Subject, Salt: bytes.Clone(v.Salt)}
	_, c.SubjectID = verify.DescribeValue(r)
	return c, convertError(c.Check(r))
}

// selectKey returns the newest version of a requested key.
func (s *provenState) selectKey(key string) (out selection, err error) {
	if s.answer != nil {
		out.record = s.answer.byKey[stateproof.KeyAt{Key: key}]
	} else if out.record, err = s.state.Newest([]byte(key)); err != nil {
		return out, invalidProof("leaf", "%w", err)
	}
	out.proven = s.proven
	if out.record != nil {
		out.content, err = s.contentOf(out.record)
	}
	return out, err
}

// versionsOf returns the proven versions of a requested key, newest first, and reports whether they are all.
func (s *provenState) versionsOf(key string) (versions []tlog.Record, isAll bool, err error) {
	if s.answer != nil {
		return verify.Records(s.answer.results), !s.answer.More, nil
	}
	versions, isAll, err = s.state.Versions([]byte(key))
	if err != nil {
		return nil, false, invalidProof("leaf", "%w", err)
	}
	return versions, isAll, nil
}

// pageOf returns the live versions in the proven part of r, in its order, and what remains of r.
func (s *provenState) pageOf(r stateproof.Range) (live []tlog.Record, rest stateproof.Range, hasRest bool, err error) {
	if a := s.answer; a != nil {
		live = verify.Records(a.results)
		if a.More && r.Reverse {
			r.End = live[len(live)-1].Key
		} else if a.More {
			r.Start = append(bytes.Clone(live[len(live)-1].Key), 0)
		}
		return live, r, a.More, nil
	}
	var span stateproof.Span
	if len(s.Spans) > 0 {
		span = s.Spans[0]
	}
	if rest, hasRest, err = r.After(span); err == nil {
		live, err = s.state.Range(span)
	}
	live = slices.DeleteFunc(live, func(r tlog.Record) bool { return r.Op != tlog.OpPut })
	if r.Reverse {
		slices.Reverse(live)
	}
	return live, rest, hasRest, err
}

// entryOf returns the entry of a record, with its value if that is wanted.
func (s *provenState) entryOf(r *tlog.Record, withValue bool) (*Entry, error) {
	e, batch := entryOf(r), s.ClaimedBatch(r.Seq)
	e.Batch = (Batch{FirstSeq: batch.First, Count: batch.End - batch.First})
	if !withValue {
		return e, nil
	}
	c, err := s.contentOf(r)
	e.Value, e.HasValue, e.Subject, e.Salt = c.Value, c.HasValue, c.Subject, c.Salt
	return e, err
}
