package httpapi_test

import (
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestSizeOfAnAnswerDoesNotDependOnSegments(t *testing.T) {
	root := startNode(t, func(o *node.Options, _ *httpapi.Options) { o.Ledger.CompactFanIn = -1 }).as("root", "admin", "")
	m, sent := &proofMeter{RoundTripper: root.http.Transport}, int64(0)
	c := root.connect(client.Options{Key: root.as("app", "writer", `,"tenant":"t"`).secret, Verifiers: root.verifiers()},
		transportFunc(func(r *http.Request) (*http.Response, error) {
			sent = r.ContentLength
			return m.RoundTrip(r)
		}))
	for segments := 1; segments <= 400; segments++ {
		ops := make([]client.BatchOp, 130)
		for i := range ops {
			ops[i] = client.BatchOp{Op: client.OpPut, Key: orderKey(1000*segments + i), Value: make([]byte, 256)}
		}
		_, err := c.Batch(t.Context(), ops, "")
		testkit.NoError(t, err)
		root.want(200, "POST /v1/admin/seal")
		root.want(200, "GET /checkpoint?current=1")
		for _, key := range []string{ops[0].Key, orderKey(1001)} { // The first read adds the new segment to the view.
			m.bytes.Store(0)
			if v, err := c.Get(t.Context(), key, client.GetOptions{}); err != nil || !v.Proven.Signed {
				t.Fatalf("%+v, %v", v, err)
			}
		}
		if n := len(root.node.Ledger().Manifest().Segments); n < segments || sent+m.bytes.Load() > 2000 {
			t.Fatalf("%d segments: a request of %d bytes and a response of %d", n, sent, m.bytes.Load())
		} else if segments == 5 || segments == 400 {
			t.Logf("%d segments: a request of %d bytes and a response of %d", n, sent, m.bytes.Load())
		}
	}
}

func TestRequestsOfBufferedWritesWithSubjects(t *testing.T) {
	app := startNode(t).as("root", "admin", "").as("app", "writer", `,"tenant":"t"`)
	m := &proofMeter{RoundTripper: app.http.Transport}
	w := app.connect(client.Options{Key: app.secret, Verifiers: app.verifiers()}, m).NewWriter(nil)
	for i := range 1000 {
		testkit.NoError(t, w.Write(t.Context(), client.BatchOp{Op: client.OpPut, Key: orderKey(i % 900), Value: []byte("v"), Subject: "ann"}))
	}
	if testkit.NoError(t, w.Flush(t.Context())); m.requests.Load() > 10 {
		t.Errorf("%d requests", m.requests.Load())
	}
}

func TestRequestPastALimitNamesIt(t *testing.T) {
	n := startNode(t)
	state := stateproof.Request{Keys: slices.Repeat([][]byte{{'a'}}, stateproof.MaxKeys+1)}
	n.want(400, "POST /v1/proof/state "+string(state.Append(nil)), "Content-Type: "+stateproof.MediaType).has("1001 keys, but the limit is 1000")
	for want, r := range map[string]stateproof.AnswerRequest{
		"the request has 10001 included entries, but the limit is 10000": {Included: []stateproof.Run{{End: 10001}}},
		"262145 items in a list, but the limit is 262144":                {Included: make([]stateproof.Run, 1<<18+1)},
		"as a number, but the limit is 9007199254740991":                 {Held: stateproof.Held{Pin: 1 << 53}},
		"0 results per page, but the minimum is 1":                       {Question: &stateproof.Question{Kind: stateproof.AskRange}},
		"the question has 10001 results per page":                        {Question: &stateproof.Question{Kind: stateproof.AskRange, Limit: 10001}},
	} {
		n.want(400, "POST /v1/proof/answer "+string(r.Append(nil)), "Content-Type: "+stateproof.AnswerMediaType).has(want)
	}
	view := stateproof.Held{Runs: make([]stateproof.Run, 4097)}
	n.want(400, "GET /v1/proof/index/i?view="+base64.RawURLEncoding.EncodeToString(view.Append(nil))).has("4097 runs, but the limit is 4096")
}

func TestHistoryThatContinuesWithAnswersIsSigned(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	tenant := root.as("app", "reader", `,"prefixes":["t/"]`)
	writer := root.connect(client.Options{Key: root.secret}, nil)
	for _, value := range []string{"first", "second"} {
		_, err := writer.Put(t.Context(), "t/1", []byte(value), client.PutOptions{})
		testkit.NoError(t, err)
	}
	root.want(200, "POST /v1/admin/seal") // A state proof has all versions in its tail, whatever the page size.

	var secret atomic.Pointer[string]
	secret.Store(&root.secret)
	credentials := client.CredentialSource{Key: func(bool) string { return *secret.Load() }}
	c := root.connect(client.Options{Credentials: credentials, Verifiers: root.verifiers()}, nil)
	var isSigned []bool
	for e, err := range c.History(t.Context(), "t/1", client.HistoryOptions{PageSize: 1}) {
		testkit.NoError(t, err)
		isSigned = append(isSigned, e.Proven.Signed)
		secret.Store(&tenant.secret)
	}
	if want := []bool{false, true}; !slices.Equal(isSigned, want) {
		t.Errorf("the versions are signed: %v, want %v", isSigned, want)
	}
}

// TestSignedSizeMakesAResultSigned lets a server sign only one answer of a read as of a time.
func TestSignedSizeMakesAResultSigned(t *testing.T) {
	n := startNode(t)
	_, err := n.connect(client.Options{}, nil).Put(t.Context(), "k", []byte("v"), client.PutOptions{})
	testkit.NoError(t, err)
	later := time.Now().Add(time.Minute)
	reads := map[string]func(*client.Client) client.Proven{
		"Range": func(c *client.Client) (proven client.Proven) {
			for e, err := range c.Range(t.Context(), client.RangeOptions{AsOfTime: later}) {
				testkit.NoError(t, err)
				proven = e.Proven
			}
			return proven
		},
		"GetMany": func(c *client.Client) client.Proven {
			got, err := c.GetMany(t.Context(), []string{"k"}, client.GetOptions{Version: client.AsOfTime(later)})
			testkit.NoError(t, err)
			return got.Values[0].Proven
		},
	}
	for name, read := range reads {
		for _, signsFirst := range []bool{true, false} {
			isFirst, hasSigned := true, false
			c := n.connect(client.Options{Verifiers: n.verifiers(), SignedAnswers: true, NoSharing: true},
				transportFunc(func(r *http.Request) (*http.Response, error) {
					if r.URL.Path != "/v1/proof/answer" {
						isFirst = isFirst && !strings.HasPrefix(r.URL.Path, "/v1/proof/") && r.URL.Path != "/checkpoint"
						return n.http.Transport.RoundTrip(r)
					}
					// The server signs either the first answer, or one once the client has turned to other proofs.
					if !hasSigned && isFirst == signsFirst {
						hasSigned = true
						return n.http.Transport.RoundTrip(r)
					}
					w := httptest.NewRecorder()
					w.Header().Set("Content-Type", "application/problem+json")
					w.WriteHeader(http.StatusConflict)
					w.WriteString(`{"code":"cannot_sign"}`)
					return w.Result(), nil
				}))
			if proven := read(c); proven.Guarantee != client.Current || proven.Signed != hasSigned {
				t.Errorf("%s, signing first %t: got %+v, and an answer was signed: %t", name, signsFirst, proven, hasSigned)
			}
		}
	}
}
