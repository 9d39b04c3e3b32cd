package httpapi_test

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// routeCounts has the number of requests for pages of records, for answers and for single entries.
type routeCounts map[string]int

// connectCounting returns a verifying client that sends its requests through next, and counts them.
func (c *caller) connectCounting(next http.RoundTripper) (*client.Client, routeCounts) {
	counts := routeCounts{}
	via := transportFunc(func(r *http.Request) (*http.Response, error) {
		for _, route := range []string{"records", "answer", "verify"} {
			if strings.Contains(r.URL.Path, "/"+route) {
				counts[route]++
			}
		}
		return next.RoundTrip(r)
	})
	return c.connect(client.Options{Key: c.secret, Verifiers: c.verifiers()}, via), counts
}

// ignoringParam imitates a proxy that drops a query parameter.
func (c *caller) ignoringParam(name string) transportFunc {
	return func(r *http.Request) (*http.Response, error) {
		r = r.Clone(r.Context())
		query := r.URL.Query()
		query.Del(name)
		r.URL.RawQuery = query.Encode()
		return c.http.Transport.RoundTrip(r)
	}
}

// startShop starts a node with lowered thresholds and the tenant shop.
func startShop(t *testing.T, lowered map[string]int) (admin, shop *caller) {
	admin = startNode(t, func(_ *node.Options, o *httpapi.Options) {
		testkit.SetThresholds(o, threshold.Lower(lowered))
	}).as("root", "admin", "")
	return admin, admin.as("shop", "writer", `,"tenant":"shop"`)
}

// withoutPageTime returns thresholds under which a slow machine ends no page early.
func withoutPageTime() map[string]int { return map[string]int{"httpapi.maxPageMillis": 1 << 30} }

// putEvents writes events of ann between those of bob, and returns them in the form of recordsOf.
func (c *caller) putEvents(first, end int) (text string) {
	var ops []client.BatchOp
	for i := first; i < end; i++ {
		key := "shop/" + orderKey(i)
		ops = append(ops, putting(key, "a", "ann"), putting(key+"b", "b", "bob"))
		text += key + "=a "
	}
	c.commit(ops...)
	return text
}

// sealAndSign seals the memtable, and waits for a checkpoint that covers its segment record.
func (c *caller) sealAndSign() {
	c.want(200, "POST /v1/admin/seal")
	c.want(200, "GET /checkpoint?current=1")
}

func (c *caller) wantEvents(via http.RoundTripper, want string, wantCounts routeCounts) {
	c.t.Helper()
	verifying, counts := c.connectCounting(via)
	if got := recordsOf(c.t, verifying, client.Subject{Name: "ann", Tenant: "shop"}); got != want {
		c.t.Errorf("got the records %.300q, want %.300q", got, want)
	}
	if !maps.Equal(counts, wantCounts) {
		c.t.Errorf("got the requests %v, want %v", counts, wantCounts)
	}
}

func TestRecordsAreProvenByPage(t *testing.T) {
	admin, shop := startShop(t, withoutPageTime())
	want := shop.putEvents(0, 900)
	admin.sealAndSign()
	want += shop.putEvents(900, 1001)
	editor := exchangeEditor{proof: func(p *stateproof.Proof, _ bool) {
		if len(p.Values) > 0 {
			t.Error("the proof repeats the values of the page")
		}
	}}
	for _, c := range []*caller{admin, shop} {
		c.wantEvents(editor.via(c.http.Transport), want, routeCounts{"records": 2, "answer": 2})
	}
}

func TestSlowProofOfRecordsIsContinued(t *testing.T) {
	_, shop := startShop(t, map[string]int{"httpapi.maxPageMillis": 0})
	shop.wantEvents(shop.http.Transport, shop.putEvents(0, 3), routeCounts{"records": 1, "answer": 3})
}

func TestRecordsAreProvenSinglyWithoutAPageProof(t *testing.T) {
	admin, shop := startShop(t, withoutPageTime())
	want := shop.putEvents(0, 3)
	admin.sealAndSign()
	archiveReader := transportFunc(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path != "/v1/proof/answer" {
			return shop.http.Transport.RoundTrip(r)
		}
		return &http.Response{
			StatusCode: http.StatusConflict,
			Header:     http.Header{"Content-Type": {"application/problem+json"}},
			Body:       io.NopCloser(strings.NewReader(`{"status":409,"code":"proof_unavailable"}`)),
		}, nil
	})
	withholding := exchangeEditor{request: func(r *stateproof.AnswerRequest) { r.Included = r.Included[1:] }}
	for _, via := range []http.RoundTripper{
		shop.ignoringParam("ledger_tree"), // Its proofs are in the segment's tree.
		archiveReader,
		withholding.via(shop.http.Transport),
	} {
		shop.wantEvents(via, want, routeCounts{"records": 1, "answer": 1, "verify": 3})
	}
}

func TestForgedRecordsAreRejected(t *testing.T) {
	_, shop := startShop(t, nil)
	shop.put("shop/home", "genuine", "ann")
	for old, forged := range map[string]string{"genuine": "altered", "shop/home": "shop/work"} {
		for _, paths := range []string{"/v1/subjects/records", "/v1/"} { // the page, or also its proof
			verifying, _ := shop.connectCounting(transportFunc(func(r *http.Request) (*http.Response, error) {
				resp, err := shop.http.Transport.RoundTrip(r)
				if err != nil || !strings.HasPrefix(r.URL.Path, paths) {
					return resp, err
				}
				defer resp.Body.Close()
				body, err := io.ReadAll(resp.Body)
				resp.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte(old), []byte(forged))))
				return resp, err
			}))
			err := errorOf(verifying.SubjectRecords(t.Context(), client.Subject{Name: "ann"}, client.SubjectRecordsOptions{}))
			if !client.Refused(err) {
				t.Errorf("%s in %s: got %v, want a verification error", forged, paths, err)
			}
		}
	}
}

func TestLedgerTreeShowsOnlyTheCallersEntries(t *testing.T) {
	admin, shop := startShop(t, withoutPageTime())
	admin.put("elsewhere", "v", "ann")
	shop.put("shop/own", "v", "ann")
	r := stateproof.AnswerRequest{Included: []stateproof.Run{{First: 0, End: 100}}}
	const route, contentType = "POST /v1/proof/answer?ledger_tree=1", "Content-Type: " + stateproof.AnswerMediaType
	shop.want(200, route+" "+string(r.Append(nil)), contentType).has("shop/own").lacks("elsewhere")
	shop.want(400, route+"&values=1 "+string(r.Append(nil)), contentType)
}

// putMixedVersions writes keys on which ann (a), bob (b), plaintext (p) and deletes (d) follow each
// other as the key's name says. Each round of versions has its own segment. It returns ann's id.
func putMixedVersions(admin, shop *caller) (id string) {
	for round := range 4 {
		var ops []client.BatchOp
		for _, name := range []string{"aaaa", "abda", "apap", "aabp", "pbda", "bpbp"} {
			key := "shop/" + name
			ops = append(ops, map[byte]client.BatchOp{
				'a': putting(key, "v", "ann"),
				'b': putting(key, "v", "bob"),
				'p': {Op: client.OpPut, Key: key, Value: []byte("v"), NoSubject: true},
				'd': {Op: client.OpDelete, Key: key},
			}[name[round]])
		}
		admin.want(200, "POST /v1/admin/seal")
		shop.commit(ops...)
	}
	return shop.put("shop/a", "v", "ann")
}

func (c *caller) wantPlaintext(via http.RoundTripper, id, want string, wantCounts routeCounts) {
	c.t.Helper()
	verifying, counts := c.connectCounting(via)
	got := ""
	for e, err := range verifying.PlaintextVersions(c.t.Context(), id) {
		testkit.NoError(c.t, err)
		if e.Proven.Guarantee != client.Current {
			c.t.Errorf("entry %d is not proven", e.Seq)
		}
		got += e.Key + " "
	}
	if got != want || !maps.Equal(counts, wantCounts) {
		c.t.Errorf("got %q after the requests %v, want %q after %v", got, counts, want, wantCounts)
	}

	keys := strings.Fields(want)
	count, examples, err := verifying.CountPlaintext(c.t.Context(), id, 1, nil)
	if err != nil || count != len(keys) || len(examples) != min(1, len(keys)) {
		c.t.Errorf("counted %d versions with %d examples, want those of %q: %v", count, len(examples), want, err)
	}
}

// Every key of a migrated person has plaintext. A page has 1,000 keys.
func TestPlaintextIsCountedByPage(t *testing.T) {
	admin, shop := startShop(t, withoutPageTime())
	id := putMixedVersions(admin, shop)
	const migrated = 1001
	for _, subject := range []string{"", "ann"} {
		var ops []client.BatchOp
		for i := range migrated {
			ops = append(ops, putting("shop/"+orderKey(i), "a", subject))
		}
		shop.commit(ops...)
	}
	verifying, counts := shop.connectCounting(shop.http.Transport)
	count, examples, err := verifying.CountPlaintext(t.Context(), id, 3, nil)
	if want := migrated + len(strings.Fields(mixedPlaintext)); err != nil || count != want || len(examples) != 3 {
		t.Errorf("counted %d versions with %d examples, want %d with 3: %v", count, len(examples), want, err)
	}
	if want := (routeCounts{"records": 2, "answer": 2}); !maps.Equal(counts, want) {
		t.Errorf("the requests are %v, want %v", counts, want)
	}
}

const mixedPlaintext = "shop/apap shop/apap shop/aabp shop/pbda "

func TestPlaintextSearchReadsOnlyHistoriesWithPlaintext(t *testing.T) {
	admin, shop := startShop(t, withoutPageTime())
	id := putMixedVersions(admin, shop)
	shop.wantPlaintext(shop.ignoringParam("plaintext_keys"), id, mixedPlaintext, routeCounts{"records": 1, "answer": 6})

	shop.putEvents(0, 1001)
	admin.adminByID(200, "erase", id)
	direct := shop.http.Transport
	shop.wantPlaintext(direct, id, mixedPlaintext, routeCounts{"records": 1, "answer": 3})
	narrow := admin.as("narrow", "reader", `,"tenant":"shop","prefixes":["shop/p"],"partial_prefix":true`)
	narrow.wantPlaintext(direct, id, "shop/pbda ", routeCounts{"records": 1, "answer": 1})
	clinic := admin.as("clinic", "writer", `,"tenant":"clinic"`)
	clinic.wantPlaintext(direct, id, "", routeCounts{"records": 1})

	page := shop.want(200, `POST /v1/subjects/records?plaintext_keys=1 {"subject":"ann"}`)
	if n := strings.Count(page.body, `"key"`); n != 3 {
		t.Errorf("got %d records, want one for each of 3 keys", n)
	}
}

func TestPlaintextSearchIsBounded(t *testing.T) {
	for _, c := range []struct {
		threshold string
		value     int
		want      routeCounts
	}{
		{"httpapi.maxSearchedVersions", 4, routeCounts{"records": 1, "answer": 3}},
		{"httpapi.maxSearchedVersions", 3, routeCounts{"records": 1, "answer": 5}},
		{"httpapi.maxSearchedVersions", 1, routeCounts{"records": 1, "answer": 5}},
		{"httpapi.maxPageMillis", 0, routeCounts{"records": 13, "answer": 3}},
	} {
		t.Run(fmt.Sprint(c.threshold, "=", c.value), func(t *testing.T) {
			lowered := withoutPageTime()
			lowered[c.threshold] = c.value
			admin, shop := startShop(t, lowered)
			shop.wantPlaintext(shop.http.Transport, putMixedVersions(admin, shop), mixedPlaintext, c.want)
		})
	}
}
