package e2e

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const answerPath = "/v1/proof/answer"

// A DishonestMember is a transport that edits a node's signed answers, including those in receipts.
type DishonestMember struct {
	Node *Process  // must have an access key that can read all values
	Key  *sign.Key // signs the edited answer; nil keeps the node's signature
	Lie  func(*Forgery)
}

// A Forgery is an answer that is being edited. The statement's checkpoint and leaves follow from Proof.
type Forgery struct {
	stateproof.Statement
	Proof      *stateproof.Proof
	Signatures string

	node          *Process
	authorization string // the client's
	pin           uint64
	written       []uint64 // the other entries that a receipt proves
	err           error
}

func (m *DishonestMember) RoundTrip(r *http.Request) (*http.Response, error) {
	var request stateproof.AnswerRequest
	isWrite := r.URL.Query().Get("prove") == "signed"
	if r = r.Clone(r.Context()); r.URL.Path == answerPath {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, err
		}
		request, err = stateproof.ParseAnswerRequest(body)
		if err != nil {
			return nil, err
		}
		request.Held.Runs = nil // so that a lie can edit the segment records
		r.Body, r.GetBody, r.ContentLength = io.NopCloser(bytes.NewReader(request.Append(nil))), nil, -1
	}
	if !isWrite && request.Question == nil {
		return http.DefaultTransport.RoundTrip(r)
	}
	x, err := (&DishonestProxy{Transport: http.DefaultTransport}).Forward(r)
	if err != nil {
		return nil, err
	}
	f := &Forgery{node: m.Node, authorization: r.Header.Get("Authorization"), pin: request.Held.Pin}
	var receipt struct{ Answer []byte }
	f.Question = request.Question
	if !isWrite && x.status == http.StatusOK {
		x.Body = m.forge(f, x.Body)
	} else if json.Unmarshal(x.Body, &receipt) == nil && receipt.Answer != nil {
		_, _ = fmt.Sscan(r.URL.Query().Get("since"), &f.pin) // It is absent without a pin.
		genuine := base64.StdEncoding.AppendEncode(nil, receipt.Answer)
		x.Body = bytes.Replace(x.Body, genuine, base64.StdEncoding.AppendEncode(nil, m.forge(f, receipt.Answer)), 1)
	}
	if f.err != nil && r.Context().Err() == nil {
		m.Node.T.Errorf("forging an answer: %v", f.err)
	}
	return x.ToResponse(r), nil
}

// forge applies the lie to an encoded answer.
func (m *DishonestMember) forge(f *Forgery, body []byte) []byte {
	a, err := stateproof.DecodeAnswer(body)
	f.Question = cmp.Or(f.Question, a.Question)
	if !f.check(err) || f.Question == nil {
		return body
	}
	f.load(a)
	f.EditRecords(func(r *tlog.Record) {
		if a.Question != nil && !slices.Contains(f.Results, r.Seq+1) {
			f.written = append(f.written, r.Seq)
		}
	})
	m.Lie(f)
	f.Checkpoint, _, err = tlog.ParseCheckpoint(f.Proof.Checkpoint)
	f.Proof.Size, f.Leaves = f.Size, nil
	for _, n := range f.Results {
		f.EditRecords(func(r *tlog.Record) {
			if r.Seq+1 == n {
				f.Leaves = append(f.Leaves, r.LeafHash())
			}
		})
	}
	if f.check(err) && m.Key != nil && f.Signatures != "" {
		f.Signatures, err = sign.Answer(f.Append(nil), m.Key)
		f.check(err)
	}
	a.Proof, a.Claim, a.Signatures = f.Proof, f.Claim.Append(nil, f.Question.Kind), f.Signatures
	if a.Question != nil {
		a.Question = f.Question
	}
	return a.Append(nil)
}

// Ask replaces the answer with the node's answer to an edited copy of the question, which it returns.
func (f *Forgery) Ask(edit func(*stateproof.Question)) *stateproof.Question {
	q := *f.Question
	q.Keys = slices.Clone(q.Keys)
	edit(&q)
	if a := f.fetch(&q, nil, f.authorization); a != nil {
		f.load(a)
	}
	return &q
}

// Show replaces the results, each a seq plus 1 or 0, and supplies their genuine proofs and values.
func (f *Forgery) Show(results ...uint64) {
	var seqs []uint64
	for _, n := range results {
		if n > 0 {
			seqs = append(seqs, n-1)
		}
	}
	a := f.fetch(nil, seqs, "Bearer "+*f.node.Key.Load())
	if a == nil {
		return
	}
	a.Position, a.Values = f.Proof.Position, nil
	f.Proof, f.Results, f.Size = a.Proof, results, min(a.Size, cmp.Or(f.Question.AsOf, a.Size))
	f.EditRecords(func(r *tlog.Record) {
		if f.Question.Values && r.Op == tlog.OpPut {
			v, err := f.node.Try(http.DefaultClient, "GET", fmt.Sprintf("/v1/kv/%s?seq=%d", url.PathEscape(string(r.Key)), r.Seq), nil)
			if f.check(err) {
				a.Values = append(a.Values, stateproof.Value{Seq: r.Seq, Data: v.Body})
			}
		}
	})
	slices.SortFunc(a.Values, func(a, b stateproof.Value) int { return cmp.Compare(a.Seq, b.Seq) })
}

// EditRecords applies edit to each put and delete in the proof.
func (f *Forgery) EditRecords(edit func(*tlog.Record)) {
	visit := func(encoded *[]byte) {
		if r, err := tlog.ParseRecord(*encoded); f.check(err) && r.Op != tlog.OpSegment {
			edit(&r)
			*encoded, err = tlog.AppendRecord(nil, &r)
			f.check(err)
		}
	}
	for i := range f.Proof.Entries {
		visit(&f.Proof.Entries[i].Record)
	}
	for _, part := range f.Proof.Parts {
		for i := range part.Records {
			visit(&part.Records[i])
		}
	}
}

// fetch returns the node's answer, which also proves seqs and the written entries, or nil after an error.
func (f *Forgery) fetch(q *stateproof.Question, seqs []uint64, authorization string) *stateproof.Answer {
	request := stateproof.AnswerRequest{Held: stateproof.Held{Pin: f.pin}, Question: q}
	for _, seq := range slices.Compact(slices.Sorted(slices.Values(append(seqs, f.written...)))) {
		request.Included = stateproof.AppendSeq(request.Included, seq)
	}
	resp, err := (&Process{T: f.node.T, Addr: f.node.Addr}).Try(http.DefaultClient, "POST", answerPath, request.Append(nil),
		"Content-Type", stateproof.AnswerMediaType, "Authorization", authorization)
	if !f.check(err) {
		return nil
	}
	a, err := stateproof.DecodeAnswer(resp.Body)
	if err != nil {
		f.check(fmt.Errorf("%w: %.200q", err, resp.Body))
		return nil
	}
	return a
}

func (f *Forgery) load(a *stateproof.Answer) {
	claim, err := stateproof.ParseClaim(a.Claim, f.Question.Kind)
	f.Proof, f.Size, f.Claim, f.Signatures = a.Proof, a.Size, claim, a.Signatures
	f.check(err)
}

// check records err, and reports whether it is nil.
func (f *Forgery) check(err error) bool {
	f.err = errors.Join(f.err, err)
	return err == nil
}
