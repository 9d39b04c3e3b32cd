package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const asStateProof = "Content-Type: " + stateproof.MediaType

// ProveAnswer implements AnswerProver.
func (x *ledgerFixture) ProveAnswer(opts prove.AnswerOptions, cover prove.Cover) (*prove.Answer, error) {
	return prove.New(x.l).ProveAnswer(opts, cover)
}

// SigningKeys implements AnswerProver.
func (x *ledgerFixture) SigningKeys() []*sign.Key { return []*sign.Key{x.key} }

// A stateReader requests state proofs and verifies them, as a client does.
type stateReader struct {
	x    *ledgerFixture
	view stateproof.View
	pin  uint64
}

func (r *stateReader) read(request stateproof.Request) (*stateproof.Proof, *stateproof.State) {
	request.Held = r.view.Held(r.pin)
	return r.verify(doRequest(r.x.api, "POST /v1/proof/state", string(request.Append(nil)), asStateProof))
}

func (r *stateReader) verify(got reply) (*stateproof.Proof, *stateproof.State) {
	t := r.x.t
	t.Helper()
	p, err := stateproof.Decode([]byte(got.body))
	if err != nil || got.header.Get("Content-Type") != stateproof.MediaType {
		t.Fatalf("status %d: %v: %.200q", got.status, err, got.body)
	}
	c, _, err := tlog.ParseCheckpoint(p.Checkpoint)
	if err != nil {
		t.Fatal(err)
	}
	var s *stateproof.State
	if s, r.view, err = r.view.Verify(p, c); err != nil {
		t.Fatal(err)
	}
	r.pin = c.Size
	return p, s
}

func keysRequest(keys ...string) stateproof.Request {
	r := stateproof.Request{Values: true}
	for _, key := range keys {
		r.Keys = append(r.Keys, []byte(key))
	}
	return r
}

func TestStateProofHasSmallValuesAndPosition(t *testing.T) {
	x := newLedgerFixture(t)
	x.writeKey("small", tlog.OpPut, strings.Repeat("s", proofValueBytes-1))
	x.writeKey("large", tlog.OpPut, strings.Repeat("l", proofValueBytes))
	for _, place := range []string{"the tail", "a segment"} {
		p, s := (&stateReader{x: x}).read(keysRequest("small", "large", "none"))
		if r, err := s.Newest([]byte("small")); err != nil || len(p.Values) != 1 || len(s.ClaimedValue(r.Seq).Data) != proofValueBytes-1 {
			t.Errorf("in %s: %d values, %v", place, len(p.Values), err)
		}
		plain := doRequest(x.api, "POST /v1/get", `{"keys":[]}`, asJSON).body
		if p.Position == "" || !strings.Contains(plain, `"position":"`+p.Position+`"`) {
			t.Errorf("in %s: the position is %q, but a plain read returns %s", place, p.Position, plain)
		}
		x.seal()
		x.runMaintenance(100)
	}
}

// TestStateProofsSendEachEntryOnce checks that reads add a tree only after a long tail, that a key in
// the tail needs no part, and that an idle ledger neither grows nor sends an entry again.
func TestStateProofsSendEachEntryOnce(t *testing.T) {
	x := newLedgerFixture(t)
	x.recordsTrees, x.sealBytes = true, 1<<30
	x.restart()
	const writes = 10 * shortTail
	r, before, entries := &stateReader{x: x}, x.l.NextSeq(), 0
	for i := range writes {
		x.writeKey(fmt.Sprint(i), tlog.OpPut, "")
		recent, _ := r.read(keysRequest(fmt.Sprint(i)))
		old, s := r.read(keysRequest("first", "none"))
		if e, err := s.Newest([]byte("none")); e != nil || err != nil || len(recent.Parts) > 0 || old.Size-old.Sorted > shortTail {
			t.Fatalf("after %d writes: %v, %v, %d parts, a tail of %d", i, e, err, len(recent.Parts), old.Size-old.Sorted)
		}
		entries += len(recent.Entries) + len(old.Entries)
	}
	size := x.l.NextSeq()
	if trees := size - before - writes; trees == 0 || trees > writes/shortTail || entries > int(size) {
		t.Errorf("reads added %d trees to %d writes, and received %d entries", trees, writes, entries)
	}
	whole := keysRequest("first")
	whole.WholeLedger = true
	if p, _ := r.read(whole); len(p.Entries)+len(p.Hashes)+len(p.Consistency) > 0 || p.Size != size || x.l.NextSeq() != size {
		t.Errorf("an idle ledger of %d entries sent %+v", size, p)
	}
}

func TestStateProofLimits(t *testing.T) {
	x := newLedgerFixture(t)
	post := func(query string, r stateproof.Request) reply {
		return doRequest(x.api, "POST /v1/proof/state"+query, string(r.Append(nil)), asStateProof)
	}
	doRequest(x.api, "POST /v1/proof/state", "{}", asJSON).wantProblem(t, 415, codeMediaType)
	doRequest(x.api, "POST /v1/proof/state", "\x02", asStateProof).wantProblem(t, 400, codeBadRequest)
	doRequest(x.api, "POST /v1/proof/state", strings.Repeat("x", stateproof.MaxRequestBytes+1), asStateProof).wantProblem(t, 413, codeBatchTooLarge)
	post("", stateproof.Request{AtLeast: x.l.NextSeq() + 1}).wantProblem(t, 400, codeBadRequest)
	post("", keysRequest(strings.Fields(strings.Repeat("k ", stateproof.MaxKeys+1))...)).wantProblem(t, 400, codeBadRequest)

	x.sealBytes = 1 << 30
	x.restart()
	for i := range longTail {
		x.writeKey(fmt.Sprint(i), tlog.OpPut, "value")
	}
	post("?consistency=stale", keysRequest("none")).wantProblem(t, 409, codeProofUnavailable)
	all := stateproof.Request{Values: true, Ranges: []stateproof.Range{{Limit: stateproof.MaxLimit}}}
	if got := post("", all); got.status != 200 || len(got.body) > x.api.opt.MaxPageBytes {
		t.Errorf("a range has status %d and %d bytes", got.status, len(got.body))
	}
	post("?consistency=stale", keysRequest("none")).wantStatus(t, 200)

	doRequest(New(Options{Backend: serving(newModel())}), "POST /v1/proof/state", string(all.Append(nil)), asStateProof).
		wantProblem(t, 409, codeProofUnavailable)
}

func TestReceiptHasConsistency(t *testing.T) {
	m := newModel()
	m.enableSigning(t)
	api := New(Options{Backend: serving(m)})
	for range 5 {
		doRequest(api, "PUT /v1/kv/k", "v").wantStatus(t, 201)
	}
	for _, write := range [][2]string{{"PUT /v1/kv/k", "v"}, {"DELETE /v1/kv/k", ""}, {"POST /v1/batch", `{"ops":[{"op":"put","key":"k","value":"v"}]}`}} {
		doRequest(api, write[0]+"?since=3", write[1], asJSON).wantProblem(t, 400, codeBadRequest)
		got := doRequest(api, write[0]+"?wait=checkpoint&since=3", write[1], asJSON).body
		_, _, proof, err := m.Consistency(3, m.NextSeq())
		if want := `"consistency":` + string(jsonenc.AppendHashes(nil, proof)); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s, %v", write[0], got, want, err)
		}
	}
	if got := doRequest(api, "PUT /v1/kv/k?wait=checkpoint&since=99", "v"); got.status != 201 || strings.Contains(got.body, "consistency") {
		t.Errorf("with a size that the node lacks: %d %s", got.status, got.body)
	}
}
