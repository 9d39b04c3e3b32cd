package httpapi

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

// TestCurrentProofTakesOneRequest checks that one response proves the newest version under the
// newest checkpoint, and its consistency with the pin.
func TestCurrentProofTakesOneRequest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x, requests := newLedgerFixture(t), 0
		x.recordsTrees = rapid.Bool().Draw(t, "trees")
		c := (&interceptor{x: x, target: func(s string) string { requests++; return s }}).verifyingClient()
		for range 5 {
			x.runRandomOps(t)
			key := rapid.SampledFrom(append(fixtureKeys(), "hot", "none")).Draw(t, "key")
			size := x.l.NextSeq()
			requests = 0
			l, err := c.VerifyLatest(t.Context(), key, client.LatestOptions{})
			if err != nil || requests != 1 || l.AsOf < size || l.AsOf != l.Checkpoint.Size || l.Checkpoint != c.Pin() {
				t.Fatalf("%q in %d entries, with %d requests: %+v, %v", key, size, requests, l, err)
			}
			if want := x.newestVersion(key, size); (want == nil) != (l.Newest == nil) || want != nil && want.Seq != l.Newest.Seq {
				t.Fatalf("the newest version of %q is %+v, want %+v", key, l.Newest, want)
			}
		}
	})
}

// TestTailsAddFewEntries checks that reads add a tree only after a long tail, and never a segment.
func TestTailsAddFewEntries(t *testing.T) {
	x := newLedgerFixture(t)
	x.recordsTrees, x.sealBytes = true, 1<<30
	x.restart()
	x.writeKey("old", tlog.OpPut, "")
	c := (&interceptor{x: x}).verifyingClient()
	const writes = 10 * shortTail
	before := x.l.NextSeq()
	for i := range writes {
		x.writeKey(fmt.Sprint(i), tlog.OpPut, "")
		for _, key := range []string{fmt.Sprint(i), "old", "none"} {
			if l, err := c.VerifyLatest(t.Context(), key, client.LatestOptions{}); err != nil || l.Live() != (key != "none") {
				t.Fatalf("%s: %+v, %v", key, l, err)
			}
		}
	}
	if trees := x.l.NextSeq() - before - writes; trees == 0 || trees > writes/shortTail || len(x.l.Manifest().Segments) > 0 {
		t.Errorf("reads added %d trees and %d segments to %d writes", trees, len(x.l.Manifest().Segments), writes)
	}
}

// TestLargeTailIsReplaced checks that a tail is limited by its size, and not only by its length.
func TestLargeTailIsReplaced(t *testing.T) {
	x := newLedgerFixture(t)
	for i := range 300 {
		x.writeKey(fmt.Sprintf("%04000d", i), tlog.OpPut, "")
	}
	if b := x.get("/v1/proof/latest/none?tail=1"); len(b) > 64<<10 || !bytes.Contains(b, []byte(`"tail"`)) {
		t.Errorf("the response has %d bytes", len(b))
	}
}

// TestOptionalFieldsNeedARequest checks that verifiers that reject unknown fields never get one.
func TestOptionalFieldsNeedARequest(t *testing.T) {
	x := newLedgerFixture(t)
	x.writeKey("small", tlog.OpPut, strings.Repeat("v", proofValueBytes-1))
	x.writeKey("large", tlog.OpPut, strings.Repeat("v", proofValueBytes))
	x.writeKey("first", tlog.OpDelete, "")
	for target, want := range map[string]string{
		"small": "", "small?as_of=2": "", "small?tail=0&value=0&since=0": "",
		"small?tail=1": "tail", "small?value=1": "data", "small?since=1": "consistency", "small?since=99": "",
		"large?value=1": "", "first?value=1": "", "none?value=1": "",
	} {
		d := readDocument(t, x.get("/v1/proof/latest/"+target))
		for _, field := range []string{"tail", "data", "consistency"} {
			if _, ok := d[field]; ok != (field == want) {
				t.Errorf("%s: the field %s is present: %v", target, field, ok)
			}
		}
	}
}

// TestAlteredOptionalFields checks that a server cannot hide or replace a version with them.
func TestAlteredOptionalFields(t *testing.T) {
	tail := func(d document) document { return d["tail"].(map[string]any) }
	for name, alter := range map[string]func(d, older document){
		"nothing":            func(_, _ document) {},
		"the tail is absent": func(d, _ document) { delete(d, "tail") },
		"the tail is empty":  func(d, _ document) { tail(d)["records"] = []any{} },
		"it ends early":      func(d, _ document) { tail(d)["records"] = tail(d).list("records")[:1] },
		"it starts late": func(d, _ document) {
			tail(d)["records"], d["as_of"] = tail(d).list("records")[1:], addNumber(d["as_of"], 1)
		},
		"it is reversed":      func(d, _ document) { slices.Reverse(tail(d).list("records")) },
		"a path is missing":   func(d, _ document) { delete(tail(d), "last_proof") },
		"a path is wrong":     func(d, _ document) { tail(d)["first_proof"] = tail(d)["last_proof"] },
		"an unknown member":   func(d, _ document) { tail(d)["except"] = "this" },
		"an older seq":        func(d, older document) { d["seq"] = older["seq"] },
		"an older value":      func(d, older document) { d["data"] = older["data"] },
		"an empty value":      func(d, _ document) { d["data"] = "" },
		"a wrong consistency": func(d, _ document) { d["consistency"] = tail(d)["last_proof"] },
		"an older tail": func(d, older document) {
			d["tail"], d["as_of"], d["seq"], d["data"] = older["tail"], older["as_of"], older["seq"], older["data"]
		},
	} {
		x, _ := sampleProofs(t)
		x.writeKey("a", tlog.OpPut, "old")
		older := readDocument(t, x.get("/v1/proof/latest/a?tail=1&value=1"))
		pin, _, err := tlog.ParseCheckpoint(older["checkpoint"].(string))
		if err != nil || older["data"] != base64.StdEncoding.EncodeToString([]byte("old")) {
			t.Fatal(older, err)
		}
		for _, key := range []string{"a", "b", "c"} {
			x.writeKey(key, tlog.OpPut, "new")
		}
		m := &interceptor{x: x, target: func(s string) string { return s + "&value=1" }, response: func(_ string, w *httptest.ResponseRecorder) {
			d := readDocument(t, w.Body.Bytes())
			alter(d, older)
			b, _ := json.Marshal(d) // it was decoded from JSON
			w.Body = bytes.NewBuffer(b)
		}}
		c := m.client(client.Options{Verifiers: []string{x.key.Verifier()}, Pin: pin})
		if _, err := c.VerifyLatest(t.Context(), "a", client.LatestOptions{}); (err == nil) != (name == "nothing") || err != nil && !client.Refused(err) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOptionalFieldsRespectAccess checks that a tail reveals no key outside the caller's prefixes,
// and that a role that may not read values gets none.
func TestOptionalFieldsRespectAccess(t *testing.T) {
	x := newLedgerFixture(t)
	x.recordsTrees = true
	ring := protectModel(t, x.model)
	near := bearer(doRequest(x.api, "POST "+keysPath, `{"name":"near","role":"reader","prefixes":["own/"],"neighbor_proofs":true}`,
		bearer(ring["admin"]), jsonType).wantStatus(t, 201).decodeJSON(t)["key"].(string))
	prove := func(credential string) document {
		return readDocument(t, []byte(doRequest(x.api, "GET /v1/proof/latest/own/a?tail=1&value=1", "", credential).wantStatus(t, 200).body))
	}
	x.writeKey("own/a", tlog.OpPut, "v")
	x.writeKey("own/b", tlog.OpPut, "v")
	if d := prove(bearer(ring["auditor"])); d["data"] != nil || d["tail"] == nil {
		t.Errorf("an auditor gets %v", d)
	}
	for _, wantOps := range [][]tlog.Op{{tlog.OpPut, tlog.OpPut}, {tlog.OpSegment}, {tlog.OpSegment}} {
		d := prove(near)
		var ops []tlog.Op
		for _, text := range document(d["tail"].(map[string]any)).list("records") {
			b, _ := base64.StdEncoding.DecodeString(text.(string)) // ParseRecord fails if this does
			r, err := tlog.ParseRecord(b)
			if err != nil {
				t.Fatal(err)
			}
			ops = append(ops, r.Op)
		}
		if !slices.Equal(ops, wantOps) || d["data"] == nil {
			t.Errorf("the tail has the ops %v, want %v; the value is %v", ops, wantOps, d["data"])
		}
		x.writeKey("foreign", tlog.OpPut, "")
	}
}
