package httpapi

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// document is a decoded JSON response that a test modifies.
type document map[string]any

func (d document) segments() []any { return d["segments"].([]any) }

func (d document) segment(i int) document { return d.segments()[i].(map[string]any) }

func (d document) list(name string) []any { return d[name].([]any) }

func addNumber(v any, n float64) float64 { return v.(float64) + n }

// TestAlteredProofs applies named modifications to valid proofs, as a server that hides data would.
// The forger tests cover more cases at random.
func TestAlteredProofs(t *testing.T) {
	x, checks := sampleProofs(t)
	sealed := x.l.Manifest().TreeSize
	old, err := x.Covering(t.Context(), 0)
	if err != nil {
		t.Fatal(err)
	}
	x.writeKey("later", tlog.OpPut, "")
	const absent, present, complete = "/v1/proof/latest/%6e%6f%6e%65", "/v1/proof/latest/%61", "/v1/proof/range?start=a&end=b&limit=2"
	if n := len(readDocument(t, x.get(absent)).segments()); n < 2 {
		t.Fatalf("the ledger has %d segments, too few for this test", n)
	}
	for name, alter := range map[string]struct {
		targets string
		do      func(d document)
	}{
		"nothing":                        {absent + " " + present + " " + complete, func(document) {}},
		"the newest segment is left out": {absent + " " + complete, func(d document) { d["segments"] = d.segments()[1:] }},
		"the oldest segment is left out": {absent + " " + complete, func(d document) { d["segments"] = d.segments()[:len(d.segments())-1] }},
		"all segments are left out":      {absent + " " + present + " " + complete, func(d document) { d["segments"] = []any{} }},
		"it is as of nothing": {absent + " " + present + " " + complete, func(d document) {
			if d["segments"], d["as_of"] = []any{}, 0; d["found"] != nil {
				d["found"] = false
			}
			delete(d, "seq")
		}},
		"segments are swapped":    {absent + " " + complete, func(d document) { slices.Reverse(d.segments()) }},
		"a segment is duplicated": {absent + " " + complete, func(d document) { d["segments"] = append(d.segments()[:1:1], d.segments()...) }},
		"it is as of more":        {absent + " " + present + " " + complete, func(d document) { d["as_of"] = addNumber(d["as_of"], 1) }},
		"another checkpoint":      {absent + " " + present + " " + complete, func(d document) { d["checkpoint"] = old.Note }},
		"no signature": {absent + " " + present + " " + complete, func(d document) {
			d["checkpoint"], _, _ = strings.Cut(d["checkpoint"].(string), "\n\n")
			d["checkpoint"] = d["checkpoint"].(string) + "\n"
		}},
		"another descriptor": {absent + " " + complete, func(d document) { d.segment(0)["value"] = d.segment(1)["value"] }},
		"another index": {absent + " " + present, func(d document) {
			entry := document(d.segment(0)["entry"].(map[string]any))
			entry["index"] = addNumber(entry["index"], -1)
		}},
		"a leaf of two is left out":  {absent, func(d document) { d.segment(0)["leaves"] = d.segment(0).list("leaves")[:1] }},
		"the other leaf is left out": {absent + " " + present, func(d document) { d.segment(0)["leaves"] = d.segment(0).list("leaves")[1:] }},
		"leaves are swapped":         {absent, func(d document) { slices.Reverse(d.segment(0).list("leaves")) }},
		"leaves of another segment":  {absent, func(d document) { d.segment(0)["leaves"] = d.segment(1)["leaves"] }},
		"the ordinals are others": {absent, func(d document) {
			for _, leaf := range d.segment(0).list("leaves") {
				leaf.(map[string]any)["ordinal"] = addNumber(leaf.(map[string]any)["ordinal"], 1)
			}
		}},
		"it is not found":       {present, func(d document) { d["found"] = false }},
		"it is found":           {absent, func(d document) { d["found"] = true }},
		"it was never written":  {present, func(d document) { delete(d, "seq") }},
		"an older version":      {present, func(d document) { d["seq"] = addNumber(d["seq"], -1) }},
		"another key":           {present, func(d document) { d["key"] = "b" }},
		"an unknown member":     {absent + " " + complete, func(d document) { d["except"] = "this" }},
		"one deep inside":       {absent + " " + complete, func(d document) { d.segment(0)["except"] = "this" }},
		"a record is left out":  {complete, func(d document) { d.segment(0)["records"] = slices.Delete(d.segment(0).list("records"), 1, 2) }},
		"the last is left out":  {complete, func(d document) { d.segment(0)["records"] = d.segment(0).list("records")[:2] }},
		"the range is another":  {complete, func(d document) { d["start"] = "a/" }},
		"it ends sooner":        {complete, func(d document) { delete(d, "next") }},
		"it ends later":         {complete, func(d document) { d["end"] = "a0" }},
		"it has another end":    {complete, func(d document) { delete(d, "end") }},
		"records begin further": {complete, func(d document) { d.segment(0)["first"] = addNumber(d.segment(0)["first"], 1) }},
	} {
		for target := range strings.FieldsSeq(alter.targets) {
			d := readDocument(t, x.get(target))
			alter.do(d)
			b, err := json.Marshal(d)
			if err != nil {
				t.Fatal(err)
			}
			err = checks[target](b)
			// this claim is true: it covers no entries
			if name == "it is as of nothing" && err == nil && target != complete {
				_, err = client.CheckLatest(b, client.LatestClaim{Key: map[string]string{absent: "none", present: "a"}[target], AsOf: sealed})
			}
			if (err == nil) != (name == "nothing") || err != nil && !client.Refused(err) {
				t.Errorf("%s, %s: %v", name, target, err)
			}
		}
	}
}

func readDocument(t *testing.T, b []byte) (d document) {
	t.Helper()
	if err := json.Unmarshal(b, &d); err != nil {
		t.Fatal(err)
	}
	return d
}

// TestClientProves tests the client's proof methods over HTTP.
func TestClientProves(t *testing.T) {
	x, _ := sampleProofs(t)
	server := httptest.NewServer(x.api)
	defer server.Close()
	c, err := client.New([]string{server.URL}, client.Options{Verifiers: []string{x.key.Verifier()}, Rounds: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdleConnections()
	ctx, sealed := t.Context(), x.l.Manifest().TreeSize
	for key, live := range map[string]bool{"a": true, "\xff": true, "a/../b": false} {
		if l, err := c.VerifyLatest(ctx, key, client.LatestOptions{AsOf: sealed}); err != nil || l.Live() != live || l.AsOf != x.l.NextSeq() ||
			l.Recorded.IsZero() {
			t.Errorf("%q: %+v, %v", key, l, err)
		}
	}
	if _, err := c.VerifyLatest(ctx, "a", client.LatestOptions{AsOf: sealed + 100}); !client.IsCode(err, codeBadRequest) {
		t.Errorf("a proof of more entries than there are: %v", err)
	}
	for _, o := range []client.CompleteOptions{{}, {Prefix: "a"}, {Prefix: "a", Start: "a/1", End: "a/2"}, {Start: "b", PageSize: 1}, {End: "b", PageSize: 2}} {
		got := map[string]bool{}
		for p, err := range c.VerifyRange(ctx, o) {
			if err != nil {
				t.Fatalf("%+v: %v", o, err)
			}
			for i := range p.Newest {
				got[string(p.Newest[i].Key)] = true
			}
		}
		want := map[string]bool{}
		for _, key := range append(fixtureKeys(), "first") {
			if strings.HasPrefix(key, o.Prefix) && key >= o.Start && (o.End == "" || key < o.End) {
				want[key] = true
			}
		}
		if !maps.Equal(got, want) {
			t.Errorf("%+v: %v, want %v", o, got, want)
		}
	}
	// The age of a proof depends on the state it covers, including unsealed entries.
	x.writeKey("later", tlog.OpPut, "")
	now := time.UnixMicro(x.all[len(x.all)-1].Time)
	aging, err := client.New([]string{server.URL}, client.Options{Verifiers: []string{x.key.Verifier()}, Rounds: 1, MaxAge: 1500 * time.Microsecond,
		Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	defer aging.CloseIdleConnections()
	size := uint64(len(x.all))
	if l, err := aging.VerifyLatest(ctx, "none", client.LatestOptions{}); err != nil || l.AsOf < size || l.Newest != nil {
		t.Errorf("with an age: %+v, %v", l, err)
	}
	other, err := sign.NewKey(x.key.Origin(), rand.NewChaCha8([32]byte{2}))
	if err != nil {
		t.Fatal(err)
	}
	if err := c.SetVerifiers(other.Verifier()); err != nil {
		t.Fatal(err)
	}
	if _, err = c.VerifyLatest(ctx, "a", client.LatestOptions{}); !client.Refused(err) {
		t.Errorf("with another key: %v", err)
	}
}
