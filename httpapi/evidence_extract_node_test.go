package httpapi_test

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
)

var encodedText = regexp.MustCompile(`[A-Za-z0-9+/_-]{8,}`)

// reveals reports whether data has secret: plainly, in hex, or under up to depth layers of base64.
func reveals(data, secret []byte, depth int) bool {
	if bytes.Contains(data, secret) || bytes.Contains(data, hex.AppendEncode(nil, secret)) {
		return true
	}
	return depth > 0 && slices.ContainsFunc(encodedText.FindAllString(string(data), -1), func(text string) bool {
		text = strings.NewReplacer("-", "+", "_", "/").Replace(text)
		for offset := range 4 {
			if decoded, _ := base64.RawStdEncoding.DecodeString(text[offset:]); reveals(decoded, secret, depth-1) {
				return true
			}
		}
		return false
	})
}

func TestEvidenceShowsNoOtherCustomer(t *testing.T) {
	c := startNode(t)
	c.awaitIndex(c.connect(client.Options{}, nil).AddIndex(t.Context(), byCustomer()))
	keys, root := c.verifiers(), c.as("root", "admin", "")
	bank, rival := c.connect(client.Options{Verifiers: keys, Key: root.secret}, nil), root.as("rivalbank-writer", "writer", "")
	// The rounds put the transfer at different positions in the ledger tree.
	for round := range 10 {
		rival.want(201, `PUT /v1/kv/t/a-rivalbank {"customer":"a-rivalbank","n":1}`)
		for range round / 2 {
			root.want(201, "PUT /v1/kv/filler")
		}
		_, err := bank.Batch(t.Context(), []client.BatchOp{
			{Op: client.OpPut, Key: "t/own", Value: []byte(`{"customer":"own","n":-0.10}`)},
			{Op: client.OpPut, Key: "t/rivalbank", Value: []byte(`{"customer":"rivalbank","n":0.10}`)}}, "")
		testkit.NoError(t, err)
		other, err := c.node.Ledger().Get([]byte("t/rivalbank"), ledger.Selector{})
		testkit.NoError(t, err)
		valueHash, leafHash := other.Sum(), ledger.WithLeaf(other).Leaf
		o := client.EvidenceOptions{Prefix: "t/own", PartialPrefix: true, History: true, Display: &client.EvidenceDisplay{Totals: []string{"n"}}}
		if round%2 == 1 {
			o.Prefix, o.Query = "", &client.IndexQuery{Index: "i", Eq: []string{"own"}}
		}
		f, err := bank.MakeEvidence(t.Context(), o)
		testkit.NoError(t, err)
		want := client.EvidenceTotal{Path: "n", Sum: fmt.Sprintf("-%d.%d0", (round+1)/10, (round+1)%10), Count: round + 1}
		if f.HasNeighbors || f.Totals[0] != want {
			t.Fatalf("round %d: got %+v, want %+v", round, f.Totals, want)
		}
		for _, secret := range [][]byte{[]byte("rivalbank"), valueHash[:], leafHash[:]} {
			if reveals(f.JSON(), secret, 2) {
				t.Fatalf("round %d: the file reveals %q:\n%s", round, secret, f.JSON())
			}
		}
		if o.Neighbors, o.Display = true, nil; round < 2 {
			f, err = bank.MakeEvidence(t.Context(), o)
			if testkit.NoError(t, err); !f.HasNeighbors || !reveals(f.JSON(), []byte("rivalbank"), 2) {
				t.Fatal("the search misses the neighbors of version 1")
			}
		}
	}
}

// A queryTap records all responses, and can change the requests for proofs of queries.
type queryTap struct {
	node     *caller
	change   func(*http.Request)
	received testkit.Output
}

func (q *queryTap) RoundTrip(r *http.Request) (*http.Response, error) {
	if r = r.Clone(r.Context()); q.change != nil && (strings.HasPrefix(r.URL.Path, "/v1/proof/index/") || r.URL.Path == "/v1/proof/answer") {
		q.change(r)
	}
	response, err := q.node.http.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	fmt.Fprintf(&q.received, "%v %s\n", response.Header, body)
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, err
}

func TestTenantQueriesASharedIndex(t *testing.T) {
	c := startNode(t)
	c.awaitIndex(c.connect(client.Options{}, nil).AddIndex(t.Context(), byCustomer()))
	for _, prefix := range []string{"t/a-rivalbank/", "t/own/", "t/rivalbank/"} {
		for i, n := range []string{"1", "[2,5]", "3", `"x"`, "4", "6"} {
			c.want(201, fmt.Sprintf(`PUT /v1/kv/%s%d {"customer":42,"n":%s}`, prefix, i%5, n))
		}
	}
	past, err := c.connect(client.Options{}, nil).Put(t.Context(), "t/rivalbank/x", []byte(`{"customer":"42-rivalbank","n":1}`), client.PutOptions{})
	testkit.NoError(t, err)
	c.want(200, "DELETE /v1/kv/t/own/2")
	c.want(201, "PUT /v1/kv/t/own/"+strings.Repeat("k", 3000)+` {"customer":42,"n":3.5}`+strings.Repeat(" ", 40<<10))
	keys, root := c.verifiers(), c.as("root", "admin", "")
	tenant, narrow := root.as("tenant", "reader", `,"prefixes":["t/own/","u/"]`), root.as("narrow", "reader", `,"prefixes":["t/own/1"],"partial_prefix":true`)
	tap := &queryTap{node: c}
	plain, verifying := c.connect(client.Options{Key: tenant.secret}, tap), c.connect(client.Options{Key: tenant.secret, Verifiers: keys}, tap)
	answer := func(via *client.Client, o client.QueryOptions) (string, error) {
		var coverage client.IndexCoverage
		o.OnCoverage = func(v client.IndexCoverage) { coverage = v }
		list, err := describeList(via.Query(t.Context(), "i", o), 0)
		return fmt.Sprint(coverage) + list, err
	}
	eq := []string{"42"}
	for _, o := range []client.QueryOptions{{}, {PageSize: 1}, {PageSize: 1, Reverse: true}, {PageSize: 2, History: true, KeysOnly: true},
		{Eq: eq, From: "3", PageSize: 2, Reverse: true, History: true}, {Limit: 2}, {AsOfSeq: &past.Seq, PageSize: 3}, {AsOfTime: past.Time}} {
		want, err := answer(plain, o)
		testkit.NoError(t, err)
		if got, err := answer(verifying, o); got != want || err != nil || !strings.Contains(got, "t/own/") {
			t.Errorf("%+v: got %.300s, %v, want %.300s", o, got, err, want)
		}
	}
	query := client.EvidenceOptions{Query: &client.IndexQuery{Index: "i", Eq: eq, From: "4", AllowIncomplete: true}}
	f, err := verifying.MakeEvidence(t.Context(), query)
	if testkit.NoError(t, err); len(f.Records) != 3 || f.Index.Coverage != (client.IndexCoverage{Uncovered: 1, Exact: true}) ||
		!slices.Equal(f.Index.LimitedTo, []string{"t/own/"}) {
		t.Errorf("the file has %d records and %+v", len(f.Records), f.Index)
	}
	if reveals([]byte(tap.received.String()), []byte("rivalbank"), 2) {
		t.Error("a response reveals another tenant")
	}
	if _, err := answer(verifying, client.QueryOptions{Eq: []string{"42", "x"}}); !client.IsCode(err, client.CodeBadRequest) {
		t.Errorf("a value of the wrong type: %v", err)
	}
	if _, err := describeList(verifying.Query(t.Context(), "typo", client.QueryOptions{}), 0); !client.IsCode(err, client.CodeIndexNotFound) || client.Refused(err) {
		t.Errorf("an unknown index: %v", err)
	}
	tenant.want(400, "GET /v1/proof/index/i?extract=1&limit=1").has("excludes limit")
	tenant.want(400, "GET /v1/proof/index/i?extract=1&total=n&total=n").has("distinct")
	tenant.want(403, "GET /v1/proof/evidence?extract=1&prefix=t/")

	// edit changes the request for a file by a parameter, and the question of an answer by a function.
	type question = stateproof.Question
	edit := func(param string, change func(*question)) func(*http.Request) {
		return func(r *http.Request) {
			if r.Method == http.MethodGet {
				r.URL.RawQuery += param
				return
			}
			body, _ := io.ReadAll(r.Body)
			ask, err := stateproof.ParseAnswerRequest(body)
			testkit.NoError(t, err)
			change(ask.Question)
			r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(ask.Append(nil))), -1
		}
	}
	for name, change := range map[string]func(*http.Request){
		"narrower query":      edit("&to=5", func(q *question) { q.To = "5" }),
		"history":             edit("&history=1", func(q *question) { q.Superseded = true }),
		"older state":         edit(fmt.Sprint("&as_of_seq=", past.Seq), func(q *question) { q.AsOf = past.Seq }),
		"narrower access key": func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+narrow.secret) },
	} {
		tap.change = change
		_, queryErr := answer(verifying, client.QueryOptions{Eq: eq})
		if _, err := verifying.MakeEvidence(t.Context(), query); !client.Refused(queryErr) || !client.Refused(err) {
			t.Errorf("%s: got %v and %v", name, queryErr, err)
		}
	}
	for name, change := range map[string]func(*http.Request){
		"reversed":     edit("", func(q *question) { q.Reverse = true }),
		"skipped rows": edit("", func(q *question) { q.Cursor = append(slices.Clip(q.Cursor), q.Cursor...) }),
	} {
		tap.change = change
		if _, err := answer(verifying, client.QueryOptions{PageSize: 2}); !client.Refused(err) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
