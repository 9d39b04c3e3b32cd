package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// provenIndex is a ledger with the index "i" over the keys d/.
type provenIndex struct{ *ledgerFixture }

func (x provenIndex) apply(data []byte, err error) {
	if err != nil {
		x.t.Fatal(err)
	}
	x.applyCommand(data)
}

// create replaces the index with one on a text field and the number field n, and backfills it.
func (x provenIndex) create(path string) {
	if old := x.l.Indexes().Find("i"); old != nil {
		x.apply(command.EncodeDropIndex("", *old.Definition))
	}
	first, _ := index.NewField(path, index.Text)
	second, _ := index.NewField("n", index.Number)
	x.apply(command.EncodeAddIndex("", index.Definition{Name: "i", Prefix: "d/", Fields: []index.Field{first, second}}))
	for !x.l.Indexes().Find("i").Ready {
		x.apply(x.l.NextBackfill(x.l.Indexes().Find("i"), 20))
	}
}

// write puts a value, or deletes the key if the value is empty.
func (x provenIndex) write(key, value string) {
	op := ledger.WriteOp{Op: tlog.OpPut, Key: []byte(key), Value: []byte(value)}
	if value == "" {
		op.Op = tlog.OpDelete
	}
	x.apply(command.EncodeIndexed(&ledger.Command{Ops: []ledger.WriteOp{op}}, command.Lookups{}, x.l.Indexes()))
}

func (x provenIndex) recordTree() { x.applyCommand(command.EncodeTree(x.l.NextSeq())) }

// A proofProxy returns the response to a request for an index proof. It can call serve for any target.
type proofProxy func(target string, serve func(string) *httptest.ResponseRecorder) *httptest.ResponseRecorder

func (x provenIndex) newClient(proxy proofProxy, verifiers ...string) *client.Client {
	serve := func(target string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		x.api.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://127.0.0.1"+target, nil))
		return w
	}
	c, err := client.New(nil, client.Options{Verifiers: verifiers,
		Now: func() time.Time { return time.UnixMicro(x.all[len(x.all)-1].Time) },
		HTTPClient: &http.Client{Transport: transportFunc(func(r *http.Request) (*http.Response, error) {
			if proxy != nil && strings.HasPrefix(r.URL.Path, "/v1/proof/index/") {
				return proxy(r.URL.RequestURI(), serve).Result(), nil
			}
			return serve(r.URL.RequestURI()).Result(), nil
		})}})
	if err != nil {
		x.t.Fatal(err)
	}
	return c
}

// withoutSorting makes the server answer from the segments and trees that it has, if it may.
func withoutSorting(target string, serve func(string) *httptest.ResponseRecorder) *httptest.ResponseRecorder {
	if w := serve(target + "&consistency=stale"); w.Code == http.StatusOK {
		return w
	}
	return serve(target)
}

// describeList returns the entries of a list as text.
func describeList(list func(func(*client.Entry, error) bool)) (out []string, _ error) {
	for e, err := range list {
		if err != nil {
			return out, err
		}
		out = append(out, fmt.Sprintf("%d %q %s", e.Seq, e.Key, e.Value))
	}
	return out, nil
}

func (x provenIndex) runRandomOps(t *rapid.T) {
	keys := rapid.SampledFrom([]string{"a", "d/1", "d/1\x00", "d/2", "d/3", "d/4", "d/\xff", "z"})
	values := rapid.Custom(func(t *rapid.T) string {
		return fmt.Sprintf(`{"c":%s,"n":%s}`, rapid.SampledFrom([]string{`"x"`, `"y"`, `["x","y"]`, "null"}).Draw(t, "c"),
			rapid.SampledFrom([]string{"-1", "2", "[2,10]"}).Draw(t, "n"))
	})
	for range rapid.IntRange(1, 12).Draw(t, "steps") {
		switch step := rapid.IntRange(0, 15).Draw(t, "step"); step {
		case 0, 1:
			x.recordTree()
		case 2, 3:
			x.seal()
			x.runMaintenance(rapid.SampledFrom([]int{1, 100}).Draw(t, "work"))
		case 4:
			x.restart()
		case 5:
			x.create("c")
		case 6, 7:
			x.write(keys.Draw(t, "key"), "")
		case 8, 9:
			key, value := keys.Draw(t, "key"), values.Draw(t, "value")
			for range rapid.IntRange(2, 8).Draw(t, "rewrites") {
				x.write(key, value)
			}
		default:
			x.write(keys.Draw(t, "key"), values.Draw(t, "value"))
		}
	}
}

func (x provenIndex) drawQuery(t *rapid.T) (o client.QueryOptions) {
	o.AllowIncomplete = true // The index has no supplement.
	switch bounds := rapid.SampledFrom([]string{"", "-1", "2", "3"}); rapid.IntRange(0, 3).Draw(t, "shape") {
	case 1:
		o.From = "y"
	case 2:
		o.Eq, o.From, o.To = []string{"x"}, bounds.Draw(t, "from"), bounds.Draw(t, "to")
		if o.To != "" && o.To < o.From { // The node rejects a range that ends before it starts.
			o.From, o.To = o.To, o.From
		}
	case 3:
		o.Eq = []string{"y", "2.0"}
	}
	o.History, o.Reverse, o.KeysOnly = rapid.Bool().Draw(t, "history"), rapid.Bool().Draw(t, "reverse"), rapid.Bool().Draw(t, "keys only")
	o.PageSize, o.Limit = rapid.SampledFrom([]uint64{0, 2, 5}).Draw(t, "page"), rapid.SampledFrom([]uint64{0, 0, 3}).Draw(t, "limit")
	switch seq := rapid.Uint64Range(0, uint64(len(x.all))-1).Draw(t, "seq"); rapid.IntRange(0, 3).Draw(t, "point") {
	case 0:
		o.AsOfSeq = &seq
	case 1:
		o.AsOfTime = time.UnixMicro(x.all[seq].Time)
	}
	return o
}

// TestProvenQueriesEqualPlainOnes compares proven queries, evidence files and ranges with the
// unproven answers, after any sequence of operations.
func TestProvenQueriesEqualPlainOnes(t *testing.T) {
	ctx := context.Background()
	rapid.Check(t, func(t *rapid.T) {
		x := provenIndex{newLedgerFixture(t)}
		x.recordsTrees = true
		x.runRandomOps(t)
		x.create("c")
		plain, proven := x.newClient(nil), x.newClient(withoutSorting, x.key.Verifier())
		for range 2 {
			x.runRandomOps(t)
			o := x.drawQuery(t)
			want, err := describeList(plain.Query(ctx, "i", o))
			if got, provenErr := describeList(proven.Query(ctx, "i", o)); err != nil || provenErr != nil || !slices.Equal(got, want) {
				t.Fatalf("%+v:\ngot  %q, %v\nwant %q, %v", o, got, provenErr, want, err)
			}
		}
		x.checkEvidenceOfQuery(plain, proven, x.drawQuery(t))

		keys := client.RangeOptions{Start: rapid.SampledFrom([]string{"", "e", system.Root + "\x02\x00"}).Draw(t, "start"), PageSize: 4}
		want, err := describeList(plain.Range(ctx, keys))
		if got, provenErr := describeList(proven.Range(ctx, keys)); err != nil || provenErr != nil || !slices.Equal(got, want) {
			t.Fatalf("%+v:\ngot  %q, %v\nwant %q, %v", keys, got, provenErr, want, err)
		}
		all := client.EvidenceOptions{Neighbors: true, Start: keys.Start, PartialPrefix: true}
		if f, err := proven.MakeEvidence(ctx, all); err != nil || len(f.Records) != len(want) {
			t.Fatalf("evidence from %q: %v, want %q", keys.Start, err, want)
		}
	})
}

func (x provenIndex) checkEvidenceOfQuery(plain, proven *client.Client, o client.QueryOptions) {
	o.Reverse, o.Limit = false, 0
	want, _ := describeList(plain.Query(context.Background(), "i", o))
	began := time.UnixMicro(x.all[len(x.all)-1].Time)
	f, err := proven.MakeEvidence(context.Background(), client.EvidenceOptions{Neighbors: true, History: o.History, NoValues: o.KeysOnly, AsOfTime: o.AsOfTime,
		Query: &client.IndexQuery{Index: "i", Eq: o.Eq, From: o.From, To: o.To, AsOfSeq: o.AsOfSeq, AllowIncomplete: true}})
	if err != nil {
		x.t.Fatalf("evidence of %+v: %v", o, err)
	}
	var got []string
	for _, e := range f.Records {
		got = append(got, fmt.Sprintf("%d %q %s", e.Seq, e.Key, e.Value))
	}
	if !slices.Equal(got, want) {
		x.t.Fatalf("evidence of %+v:\ngot  %q\nwant %q", o, got, want)
	}
	bound := findTimeBound(x.t, f)
	if until := f.Index.CompleteBefore; until.UnixMicro() != x.all[bound].Time || o.AsOfSeq == nil && o.AsOfTime.IsZero() && until.Before(began) {
		x.t.Fatalf("evidence of %+v is complete before %v, want the time of entry %d", o, until, bound)
	}
	if again, err := client.CheckEvidence(f.JSON(), x.key.Verifier()); !errors.Is(err, client.ErrIncomplete) || !reflect.DeepEqual(again, f) {
		x.t.Fatalf("evidence of %+v differs offline: %v", o, err)
	}
}

// findTimeBound returns the seq of the entry whose time f must prove: the first one that the answer
// excludes, unless it is neither in a segment nor the entry of one.
func findTimeBound(t rapid.TB, f *client.EvidenceFile) uint64 {
	var file struct {
		AsOf     uint64 `json:"as_of"`
		Segments []struct{ Entry struct{ Index uint64 } }
	}
	if err := json.Unmarshal(f.JSON(), &file); err != nil {
		t.Fatal(err)
	}
	if size := f.Index.Size; size < file.AsOf || size == file.Segments[0].Entry.Index {
		return size
	}
	return f.Index.Size - 1
}

// newProvenIndex returns a ledger in which d/1 to d/3 have the text x.
func newProvenIndex(t *testing.T) provenIndex {
	x := provenIndex{newLedgerFixture(t)}
	x.recordsTrees = true
	x.create("c")
	for i := range 3 {
		x.write(fmt.Sprint("d/", i+1), `{"c":"x","d":"y","n":1}`)
	}
	x.recordTree()
	return x
}

// TestIndexEvidenceIsCurrentAfterCompaction checks a file that ends with a compacted segment, whose
// entry is too new to prove a time.
func TestIndexEvidenceIsCurrentAfterCompaction(t *testing.T) {
	x := newProvenIndex(t)
	x.seal()
	x.runMaintenance(100)
	for _, key := range []string{"a", "b", "c"} { // the proof needs none of these
		x.write(key, "v")
	}
	last := x.all[len(x.all)-1]
	x.seal()
	x.runMaintenance(100)
	f, err := x.newClient(withoutSorting, x.key.Verifier()).MakeEvidence(t.Context(),
		client.EvidenceOptions{Neighbors: true, Query: &client.IndexQuery{Index: "i", AsOfSeq: &last.Seq, AllowIncomplete: true}})
	if err != nil {
		t.Fatal(err)
	}
	if got, want := f.Index.CompleteBefore, time.UnixMicro(last.Time); !got.Equal(want) {
		t.Errorf("the file is complete before %v, want %v", got, want)
	}
}

// TestDishonestAnswersAreRejected puts a proxy between the client and the server. The vectors have
// forgeries of the proof itself.
func TestDishonestAnswersAreRejected(t *testing.T) {
	type serveFunc = func(string) *httptest.ResponseRecorder
	ask := func(old, new string) proofProxy {
		return func(target string, serve serveFunc) *httptest.ResponseRecorder {
			return serve(strings.Replace(target, old, new, 1))
		}
	}
	edit := func(changeJSON func(lines [][]byte) [][]byte, changeState func(*stateproof.Proof)) proofProxy {
		return func(target string, serve serveFunc) *httptest.ResponseRecorder {
			w := serve(target)
			w.Header().Del("Content-Length")
			if p, err := stateproof.Decode(w.Body.Bytes()); err == nil {
				changeState(p)
				w.Body = bytes.NewBuffer(p.Append(nil))
			} else {
				w.Body = bytes.NewBuffer(bytes.Join(changeJSON(bytes.Split(w.Body.Bytes(), []byte("\n"))), []byte("\n")))
			}
			return w
		}
	}
	// editDocument changes the part that shows the record of d/1, at position i.
	editDocument := func(change func(part *stateproof.Part, i int)) func(*stateproof.Proof) {
		return func(p *stateproof.Proof) {
			for n := range p.Parts {
				for i, record := range p.Parts[n].Records {
					if r, err := tlog.ParseRecord(record); err == nil && string(r.Key) == "d/1" {
						change(&p.Parts[n], i)
						return
					}
				}
			}
		}
	}
	isRecord := func(line []byte) bool { return bytes.HasPrefix(line, []byte(`{"seq"`)) }
	viewParameter := regexp.MustCompile(`&view=[^&]*`)
	var firstPage string
	for name, proxy := range map[string]proofProxy{
		"omits a document": edit(func(l [][]byte) [][]byte { i := slices.IndexFunc(l, isRecord); return slices.Delete(l, i, i+1) },
			editDocument(func(p *stateproof.Part, i int) {
				p.Ordinals, p.Records = slices.Delete(p.Ordinals, i, i+1), slices.Delete(p.Records, i, i+1)
			})),
		"adds a document": edit(func(l [][]byte) [][]byte { i := slices.IndexFunc(l, isRecord); return slices.Insert(l, i, l[i]) },
			editDocument(func(p *stateproof.Part, i int) {
				p.Ordinals, p.Records = append(p.Ordinals, p.Ordinals[len(p.Ordinals)-1]+1), append(p.Records, p.Records[i])
			})),
		"alters a value": edit(func(l [][]byte) [][]byte {
			i := slices.IndexFunc(l, isRecord)
			l[i] = bytes.Replace(l[i], []byte(`:1}`), []byte(`:2}`), 1)
			return l
		}, func(p *stateproof.Proof) {
			for i := range p.Values {
				p.Values[i].Data = bytes.Replace(p.Values[i].Data, []byte(`:1}`), []byte(`:2}`), 1)
			}
		}),
		"answers another value":             ask("eq=x", "eq=y"),
		"answers a narrower query":          ask("eq=x", "eq=x&from=2"),
		"answers the history":               ask("eq=x", "eq=x&history=1"),
		"answers for the past":              ask("eq=x&values", "eq=x&as_of_seq=5&values"),
		"starts with the last page":         ask("eq=x", "eq=x&reverse=1"),
		"answers a later page for the past": ask("as_of_seq=", "as_of_seq=5&_="),
		"repeats a page": func(target string, serve serveFunc) *httptest.ResponseRecorder {
			if !strings.Contains(target, "start=") {
				firstPage = target
			}
			return serve(firstPage)
		},
	} {
		for form, proxy := range map[string]proofProxy{"state": proxy, "JSON": func(target string, serve serveFunc) *httptest.ResponseRecorder {
			return proxy(viewParameter.ReplaceAllString(target, ""), serve)
		}} {
			x := newProvenIndex(t)
			got, err := describeList(x.newClient(proxy, x.key.Verifier()).Query(t.Context(), "i", client.QueryOptions{Eq: []string{"x"}, PageSize: 2}))
			if !client.Refused(err) {
				t.Errorf("a proxy that %s in a %s proof: got %q, %v", name, form, got, err)
			}
		}
	}
	x := newProvenIndex(t)
	_, err := x.newClient(ask("eq=x", "eq=x&limit=2"), x.key.Verifier()).MakeEvidence(t.Context(),
		client.EvidenceOptions{Neighbors: true, Query: &client.IndexQuery{Index: "i", Eq: []string{"x"}}})
	if !client.Refused(err) {
		t.Errorf("a page as evidence: %v", err)
	}
}

// TestReplayedAnswers replays a genuine proof to a client that knows a newer checkpoint.
func TestReplayedAnswers(t *testing.T) {
	for name, test := range map[string]struct {
		change func(provenIndex)
		asOf   *uint64
		want   []string // nil if the query must fail
	}{
		"new document":                 {change: func(x provenIndex) { x.write("d/0", `{"c":"x","n":0}`) }, want: []string{"d/0", "d/1", "d/2", "d/3"}},
		"replaced document":            {change: func(x provenIndex) { x.write("d/2", `{"c":"y","n":1}`) }, want: []string{"d/1", "d/3"}},
		"deleted document":             {change: func(x provenIndex) { x.write("d/1", "") }, want: []string{"d/2", "d/3"}},
		"new definition":               {change: func(x provenIndex) { x.create("d") }},
		"new definition, for the past": {change: func(x provenIndex) { x.create("d") }, asOf: new(uint64(7))},
	} {
		x := newProvenIndex(t)
		var saved *httptest.ResponseRecorder
		c := x.newClient(func(target string, serve func(string) *httptest.ResponseRecorder) *httptest.ResponseRecorder {
			if saved == nil {
				saved = serve(target)
			}
			replay := httptest.NewRecorder()
			replay.Header().Set("Content-Type", saved.Header().Get("Content-Type"))
			replay.Body.Write(saved.Body.Bytes())
			return replay
		}, x.key.Verifier())
		o := client.QueryOptions{Eq: []string{"x"}, AsOfSeq: test.asOf, AllowIncomplete: true}
		_, err := describeList(c.Query(t.Context(), "i", o))
		test.change(x)
		if _, pinErr := c.Checkpoint(t.Context()); err != nil || pinErr != nil {
			t.Fatal(err, pinErr)
		}
		var got []string
		for e, failure := range c.Query(t.Context(), "i", o) {
			if err = failure; err == nil {
				got = append(got, e.Key)
			}
		}
		if !slices.Equal(got, test.want) || test.want == nil != client.Refused(err) || test.want != nil && err != nil {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, test.want)
		}
		if _, err := c.MakeEvidence(t.Context(), client.EvidenceOptions{Neighbors: true, Query: &client.IndexQuery{Index: "i", Eq: o.Eq, AsOfSeq: o.AsOfSeq}}); !client.Refused(err) {
			t.Errorf("%s: evidence: %v", name, err)
		}
	}
}

func TestIndexProofRequests(t *testing.T) {
	x := newProvenIndex(t)
	for query, want := range map[string]string{
		"none":                              "404 no index is named none",
		"i?eq=x&eq=y":                       "400 needs a number",
		"i?eq=%FF":                          "400 valid UTF-8",
		"i?eq=x&from=1e0000000001":          "400 at most 9 digits",
		"i?eq=x&start=a":                    "400 bounds of a page",
		"i?as_of_time=2026-01-01T00:00:00Z": "400 use as_of_seq",
		"i?as_of=1000":                      "400 must not exceed",
		"i?eq=x&from=2&to=1":                "400 ends before it starts",
		"i?eq=x&from=2&to=2":                `200 "records":[]`,
	} {
		status, text, _ := strings.Cut(want, " ")
		if p := doRequest(x.api, "GET /v1/proof/index/"+query, ""); fmt.Sprint(p.status) != status || !strings.Contains(p.body, text) {
			t.Errorf("%s: got %d %.300s, want %s", query, p.status, p.body, want)
		}
	}
}

// TestIndexProofsStaySmall checks that neither many versions nor large values inflate a page.
func TestIndexProofsStaySmall(t *testing.T) {
	x := newProvenIndex(t)
	for range 500 {
		x.write("d/2", `{"c":"x","n":1}`)
	}
	x.seal()
	x.runMaintenance(1000)
	for _, query := range []string{"eq=x", "eq=x&as_of_seq=400", "eq=x&as_of_seq=9&history=1"} {
		var proof struct{ Segments []struct{ Ordinals []uint64 } }
		if err := json.Unmarshal(x.get("/v1/proof/index/i?"+query), &proof); err != nil || len(proof.Segments) == 0 {
			t.Fatalf("%s: %d segments, %v", query, len(proof.Segments), err)
		}
		for _, s := range proof.Segments {
			if len(s.Ordinals) > 14 {
				t.Errorf("%s: the proof shows %d leaves of a segment", query, len(s.Ordinals))
			}
		}
	}
	for i := range 4 {
		x.write(fmt.Sprint("d/large", i), `{"c":"large","n":1}`+strings.Repeat(" ", 40<<10))
	}
	if n := bytes.Count(x.get("/v1/proof/index/i?eq=large&values=1&limit=100"), []byte(`"value_sha256"`)); n != 1 {
		t.Errorf("a page has %d values that each exceed its size", n)
	}
	if got, err := describeList(x.newClient(nil, x.key.Verifier()).Query(t.Context(), "i", client.QueryOptions{Eq: []string{"large"}})); len(got) != 4 {
		t.Errorf("got %d large documents, want 4: %v", len(got), err)
	}
}
