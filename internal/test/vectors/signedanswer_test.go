package vectors

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
)

// A signedAnswer is the model of a member's response to a question. Its methods return changed copies.
type signedAnswer struct {
	ledger   *ledger
	size     uint64
	question stateproof.Question
	stateproof.Claim
	moreSignatures string // follows the ledger's signature line

	prove        func(stateDraft) stateDraft // if set, changes the proof of the results
	rewriteClaim func([]byte) []byte         // if set, changes the encoding before it is signed
}

// answerWith returns the answer to q with these results. A nil result is a key without a version.
func (l *ledger) answerWith(q stateproof.Question, results ...*entry) signedAnswer {
	a := signedAnswer{ledger: l, size: l.size(), question: q, Claim: stateproof.Claim{Scope: stateproof.Scope{"d/"}}}
	for _, e := range results {
		if e == nil {
			a.Results = append(a.Results, 0)
		} else {
			a.Results = append(a.Results, e.Seq+1)
		}
	}
	return a
}

func (a signedAnswer) changed(change func(*signedAnswer)) signedAnswer {
	change(&a)
	return a
}

func (a signedAnswer) entries() (found []*entry) {
	for _, n := range a.Results {
		if n > 0 {
			found = append(found, a.ledger.entries[n-1])
		}
	}
	return found
}

func (a signedAnswer) claim() []byte {
	b := a.Claim.Append(nil, a.question.Kind)
	if a.rewriteClaim != nil {
		return a.rewriteClaim(b)
	}
	return b
}

func (a signedAnswer) statement() []byte {
	s := stateproof.Statement{Size: a.size, Question: &a.question, Claim: a.Claim}
	s.Checkpoint.Origin, s.Checkpoint.Size, s.Checkpoint.Root = origin, a.ledger.size(), a.ledger.root()
	for _, e := range a.entries() {
		s.Leaves = append(s.Leaves, merkle.LeafHash(e.encode()))
	}
	plainClaim := wire.AppendBytes(nil, a.Claim.Append(nil, a.question.Kind))
	return bytes.Replace(s.Append(nil), plainClaim, wire.AppendBytes(nil, a.claim()), 1)
}

// response returns the body of the response.
func (a signedAnswer) response() []byte {
	digest := sha256.Sum256(a.statement())
	proof := stateDraft{ledger: a.ledger, size: a.size, entries: a.entries()}
	if a.prove != nil {
		proof = a.prove(proof)
	}
	w := stateproof.Answer{
		Proof:      must(stateproof.Decode(proof.bytes())),
		Claim:      a.claim(),
		Signatures: ledgerKey.line("scribe signed answer v1\n"+b64(digest[:])+"\n") + a.moreSignatures,
	}
	return w.Append(nil)
}

// request has the encoded question, and its fields for a verifier that has no parser of questions.
func (a signedAnswer) request() object {
	q := &a.question
	r := object{"question_b64": b64(q.Append(nil)), "limit": decimal(q.Limit), "reverse": q.Reverse}
	if q.ByTime {
		r["as_of_time"] = decimal(uint64(q.Time))
	}
	switch q.Kind {
	case stateproof.AskKeys:
		r["kind"] = "keys"
		r["keys_b64"] = listOf(q.Keys, func(k stateproof.KeyAt) string { return b64(k.Key) })
		r["befores"] = listOf(q.Keys, func(k stateproof.KeyAt) string { return decimal(k.Before) })
	case stateproof.AskRange:
		r["kind"], r["start_b64"], r["end_b64"] = "range", b64(q.Start), b64(q.End)
	case stateproof.AskHistory:
		r["kind"], r["key_b64"] = "history", b64(q.Key)
	case stateproof.AskChanges:
		r["kind"], r["start_b64"], r["end_b64"] = "changes", b64(q.Start), b64(q.End)
		r["first"] = decimal(q.First)
	case stateproof.AskQuery:
		r["kind"], r["index"], r["cursor_b64"] = "query", q.Index, b64(q.Cursor)
		r["eq"] = listOf(q.Eq, strings.Clone)
	}
	return r
}

func (s *suite) acceptSigned(name string, a signedAnswer) {
	want := object{"as_of": decimal(a.size), "records": listOf(a.entries(), (*entry).describe), "statement_b64": b64(a.statement())}
	s.accept(name, a.request(), b64(a.response()), a.ledger.result(want))
}

func (s *suite) rejectSigned(name, reason string, a signedAnswer, lie func(*signedAnswer)) {
	a = a.changed(lie)
	s.reject(name, a.request(), b64(a.response()), reason)
}

func signedAnswerVectors(s *suite) {
	l := new(ledger).put("d/a", "d/b", "d/a", "e/a")
	oldA, b, a, foreign := l.entries[0], l.entries[1], l.entries[2], l.entries[3]
	span := stateproof.PrefixSpan("d/")
	keys := l.answerWith(stateproof.Question{Kind: stateproof.AskKeys, Keys: []stateproof.KeyAt{{Key: "d/a"}, {Key: "d/c"}}}, a, nil)
	keyRange := l.answerWith(stateproof.Question{Kind: stateproof.AskRange, Span: span, Limit: 2}, a, b)
	history := l.answerWith(stateproof.Question{Kind: stateproof.AskHistory, Key: []byte("d/a"), Limit: 2}, a, oldA)
	changes := l.answerWith(stateproof.Question{Kind: stateproof.AskChanges, Span: span, First: 1, Limit: 3}, b, a)
	reverse := func(x *signedAnswer) { x.Results = []uint64{x.Results[1], x.Results[0]} }

	s.rule = "Rule 2"
	s.rejectSigned("result outside the prefixes", "cannot be result", keyRange, func(x *signedAnswer) {
		x.question.Span = stateproof.Span{Start: []byte("d/"), End: []byte("f")}
		x.Results = []uint64{foreign.Seq + 1}
	})
	s.rejectSigned("result that is not proven", "result 1 is not proven", keyRange, func(x *signedAnswer) {
		x.prove = func(d stateDraft) stateDraft { return d.without(b.Seq) }
	})
	s.rejectSigned("result after the requested state", "not in its state", keyRange, func(x *signedAnswer) {
		x.question.ByTime, x.question.Time, x.size = true, a.Time, a.Seq
	})
	s.rejectSigned("result after the requested time", "cannot be result", keyRange, func(x *signedAnswer) {
		x.question.ByTime, x.question.Time = true, a.Time-1
	})
	s.rule = "Rule 3"
	before := func(seq uint64, result *entry) func(*signedAnswer) {
		return func(x *signedAnswer) {
			x.question.Keys, x.Results = []stateproof.KeyAt{{Key: "d/a", Before: seq}}, []uint64{result.Seq + 1}
		}
	}
	s.acceptSigned("version before a write", keys.changed(before(a.Seq, oldA)))
	s.rejectSigned("write as the version before itself", "as a version before entry 2", keys, before(a.Seq, a))
	s.rejectSigned("state that ends before a write", "want at least 5", keys, before(l.size()+1, a))
	s.rejectSigned("version of another key", "cannot be result", keys, before(0, b))
	s.acceptSigned("keys", keys)
	s.acceptSigned("range", keyRange)
	s.acceptSigned("history", history)
	s.acceptSigned("changes", changes)
	s.rejectSigned("fewer results than keys", "1 results for 2 keys", keys, func(x *signedAnswer) { x.Results = x.Results[:1] })
	s.rejectSigned("absent key outside the prefixes", "outside its prefixes", keys, func(x *signedAnswer) { x.Scope = stateproof.Scope{"d/a"} })
	s.rejectSigned("empty history outside the prefixes", "outside its prefixes", history, func(x *signedAnswer) {
		x.Scope, x.Results = stateproof.Scope{"e/"}, nil
	})
	s.rejectSigned("more results than the limit", "limit is 1", keyRange, func(x *signedAnswer) { x.question.Limit = 1 })
	s.rejectSigned("absent key in a range", "not an entry", keyRange, func(x *signedAnswer) { x.Results = []uint64{0} })
	s.rejectSigned("range out of order", "cannot be result", keyRange, reverse)
	s.rejectSigned("history out of order", "wrong order", history, reverse)
	s.rejectSigned("changes out of order", "wrong order", changes, reverse)
	s.rejectSigned("change before the first seq", "from entry 2 on", changes, func(x *signedAnswer) { x.question.First = 2 })
	s.rule = "Rule 4"
	s.rejectSigned("more keys", "more results follow", keys, func(x *signedAnswer) { x.More = true })
	s.rejectSigned("more results after none", "but has none", keyRange, func(x *signedAnswer) { x.More, x.Results = true, nil })
	s.rule = "Rule 5"
	s.rejectSigned("smaller state", "as of 3 entries", keys, func(x *signedAnswer) { x.size-- })
	s.rule = "Rule 7"
	s.rejectSigned("exact range", "not for a query", keyRange, func(x *signedAnswer) { x.Exact = true })

	query := l.answerWith(stateproof.Question{Kind: stateproof.AskQuery, Index: "by-kind", Eq: []string{"x"}, Limit: 2}, a, b)
	query.Definition = define(1, "by-kind", "kind", "text").Encode(true)
	signedQueryVectors(s, query)
	keptAnswerVectors(s, keyRange, query)
	answerProofVectors(s)
	answerEncodingVectors(s, keyRange)
}

// answerProofVectors has answers whose proofs use a segment, or fields that only a state proof has.
func answerProofVectors(s *suite) {
	l := new(ledger).put("d/a", "d/b").seal()
	sealed := l.chain[0]
	filter := l.recordFilter(sealed)
	a := l.answerWith(stateproof.Question{Kind: stateproof.AskHistory, Key: []byte("d/a"), Limit: 1}, l.entries[0])
	proving := func(prove func(stateDraft) stateDraft) func(*signedAnswer) {
		return func(x *signedAnswer) { x.prove = prove }
	}
	const notAnAnswer = "not that of an answer"

	s.rule = "Rule 1"
	s.acceptSigned("result in a segment", a.changed(proving(func(d stateDraft) stateDraft { return d.without(0).show(sealed, 0) })))
	s.rejectSigned("result that is proven twice", "proven twice", a, proving(func(d stateDraft) stateDraft { return d.show(sealed, 0) }))
	s.rejectSigned("filter block", "cannot have filter blocks", a, proving(func(d stateDraft) stateDraft { return d.showBlock(sealed, filter, 0) }))
	s.rejectSigned("span", notAnAnswer, a, proving(func(d stateDraft) stateDraft { return d.span("d/", "e") }))
	s.rejectSigned("sorted entries", notAnAnswer, a, proving(func(d stateDraft) stateDraft {
		d.sorted = l.asOf()
		return d
	}))
	s.rejectSigned("state beyond the checkpoint", notAnAnswer, a, func(x *signedAnswer) {
		x.question.ByTime, x.question.Time, x.size = true, timeOf(9), l.size()+1
	})
}

func answerEncodingVectors(s *suite, a signedAnswer) {
	prefixes := func(n int) func(*signedAnswer) {
		return func(x *signedAnswer) {
			x.Scope = stateproof.Scope{"d/"}
			for len(x.Scope) < n {
				x.Scope = append(x.Scope, fmt.Sprintf("p%02d", len(x.Scope)))
			}
		}
	}
	const malformed = "malformed claim"

	s.rule = "Response"
	s.reject("byte after the signatures", a.request(), b64(append(a.response(), 0)), "malformed answer")
	s.rejectSigned("byte after the claim", malformed, a, func(x *signedAnswer) {
		x.rewriteClaim = func(b []byte) []byte { return append(b, 0) }
	})
	s.rejectSigned("unknown flag", malformed, a, func(x *signedAnswer) {
		x.rewriteClaim = func(b []byte) []byte { return slices.Concat([]byte{4}, b[1:]) }
	})
	s.acceptSigned("32 prefixes", a.changed(prefixes(32)))
	s.rejectSigned("33 prefixes", "33 prefixes", a, prefixes(33))
	s.rejectSigned("prefixes out of order", malformed, a, func(x *signedAnswer) { x.Scope = stateproof.Scope{"e/", "d/"} })
	s.rejectSigned("prefix that starts another", malformed, a, func(x *signedAnswer) { x.Scope = stateproof.Scope{"d/", "d/a"} })
	s.rejectSigned("empty prefix", malformed, a, func(x *signedAnswer) { x.Scope = stateproof.Scope{""} })
}

func signedQueryVectors(s *suite, query signedAnswer) {
	exact := query.changed(func(x *signedAnswer) { x.Supplement, x.Exact = 2, true })
	later := query.changed(func(x *signedAnswer) { x.Supplement, x.question.Cursor = 2, []byte("m") })
	empty := query.changed(func(x *signedAnswer) {
		x.question.ByTime, x.question.Time = true, 1
		x.size, x.Results, x.Exact = 0, nil, true
	})
	s.rule = "Rule 3"
	s.acceptSigned("query", query)
	s.rejectSigned("repeated document", "repeats entry", query, func(x *signedAnswer) { x.Results = []uint64{x.Results[0], x.Results[0]} })
	s.rejectSigned("two versions of a current document", "not the live version", query, func(x *signedAnswer) { x.Results = []uint64{3, 1} })
	s.rejectSigned("system record as a document", "cannot be result", query, func(x *signedAnswer) {
		everything := define(1, "by-kind", "kind", "text")
		everything.Prefix = ""
		x.ledger, x.size, x.Results = new(ledger).fence(), 1, []uint64{1}
		x.Scope, x.Definition = nil, everything.Encode(true)
	})
	s.rejectSigned("definition of another index", "no ready definition", query, func(x *signedAnswer) { x.question.Index = "other" })
	s.rejectSigned("definition that is not ready", "no ready definition", query, func(x *signedAnswer) {
		x.Definition = define(1, "by-kind", "kind", "text").Encode(false)
	})
	s.rule = "Rule 4"
	s.acceptSigned("cursor that advances", later.changed(func(x *signedAnswer) { x.More, x.Cursor = true, []byte("n") }))
	s.rejectSigned("cursor that stays", "does not advance", later, func(x *signedAnswer) { x.More, x.Cursor = true, []byte("m") })
	s.rejectSigned("cursor of a last page", "must have a cursor", query, func(x *signedAnswer) { x.Cursor = []byte("m") })
	s.rejectSigned("more results in an empty state", "empty state", empty, func(x *signedAnswer) { x.More, x.Cursor = true, []byte("m") })
	s.rule = "Rule 7"
	s.acceptSigned("exact with a supplement", exact)
	s.acceptSigned("exact in an empty state", empty)
	s.acceptSigned("exact in an empty state, after the first page", empty.changed(func(x *signedAnswer) { x.question.Cursor = []byte("m") }))
	s.rejectSigned("exact without a supplement", "without a supplement", exact, func(x *signedAnswer) { x.Supplement, x.Results = 0, nil })
	s.rejectSigned("uncovered without a supplement", "without a supplement", query, func(x *signedAnswer) { x.Uncovered = 1 })
	s.rejectSigned("exact after the first page", "after the first page", later, func(x *signedAnswer) { x.Exact = true })
	s.rejectSigned("uncovered after the first page", "after the first page", later, func(x *signedAnswer) { x.Uncovered = 1 })
	s.rejectSigned("supplement with too many fields", "more fields", exact, func(x *signedAnswer) { x.Supplement = 3 })
}

// keptAnswerVectors has answers that an auditor would count as unreadable or unsigned.
func keptAnswerVectors(s *suite, keyRange, query signedAnswer) {
	otherLine := func(name string) string { return "— " + name + " AAAAAAAA\n" }
	signedAlso := func(lines string) func(*signedAnswer) {
		return func(x *signedAnswer) { x.moreSignatures = lines }
	}
	s.rule = "Rule 6"
	s.acceptSigned("signature of an unknown key", keyRange.changed(signedAlso(otherLine("other"))))
	for _, c := range []struct{ name, lines string }{
		{"a next-line character in a signer's name", otherLine("a\u0085b")},
		{"a no-break space in a signer's name", otherLine("a\u00a0b")},
		{"a control character in a signer's name", otherLine("a\x01b")},
		{"invalid UTF-8 in a signer's name", otherLine("a\xffb")},
		{"a surrogate in a signer's name", otherLine("a\xed\xa0\x80b")},
		{"a signature without its padding", "— other AAAAAAA\n"},
		{"a signature in base64url", "— other AAAAAA-_\n"},
		{"a carriage return after a signature", "— other AAAAAAAA\r\n"},
		{"an unterminated signature line", "— other AAAAAAAA"},
		{"an empty line between signatures", "\n" + otherLine("other")},
		{"101 signatures", strings.Repeat(otherLine("other"), 100)},
	} {
		s.rejectSigned(c.name, "no trusted key has signed", keyRange, signedAlso(c.lines))
	}

	s.rule = "Rule 8"
	padding := func(total int) string {
		return otherLine(strings.Repeat("x", total-len(ledgerKey.line(""))-len(otherLine(""))))
	}
	longCursor := func(n int) func(*signedAnswer) {
		return func(x *signedAnswer) { x.More, x.Cursor = true, slices.Repeat([]byte("m"), n) }
	}
	longPrefix := func(n int) func(*signedAnswer) {
		return func(x *signedAnswer) { x.Scope = stateproof.Scope{"d/", strings.Repeat("x", n)} }
	}
	s.acceptSigned("longest signatures", keyRange.changed(signedAlso(padding(16<<10))))
	s.rejectSigned("padded signatures", "bytes of signatures", keyRange, signedAlso(padding(16<<10+1)))
	s.acceptSigned("longest cursor", query.changed(longCursor(8192)))
	s.rejectSigned("padded cursor", "cursor of 8193 bytes", query, longCursor(8193))
	s.acceptSigned("longest prefix", keyRange.changed(longPrefix(4096)))
	s.rejectSigned("padded prefix", "prefix of 4097 bytes", keyRange, longPrefix(4097))
	s.rejectSigned("padded definition", "no ready definition", query, func(x *signedAnswer) { x.Definition = slices.Concat(x.Definition, []byte(" ")) })
	s.rejectSigned("definition with a long path", "no ready definition", query, func(x *signedAnswer) {
		x.Definition = []byte(strings.Replace(string(x.Definition), `"path":"kind"`, `"path":"`+strings.Repeat("k", 257)+`"`, 1))
	})
	s.rejectSigned("checkpoint of more than 2^53 entries", "a checkpoint of", keyRange, func(x *signedAnswer) {
		x.question.ByTime, x.question.Time = true, 1
		x.ledger, x.size, x.Results = huge(), 0, nil
	})
	s.rejectSigned("question with a limit above 10,000", "the limit is 10000", keyRange, func(x *signedAnswer) { x.question.Limit = 10_001 })
	s.rejectSigned("question with nine values", "the limit is 8", query, func(x *signedAnswer) { x.question.Eq = slices.Repeat([]string{"x"}, 9) })
}
