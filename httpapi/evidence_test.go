package httpapi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/tlog"
)

// evidenceClient returns a client that trusts the fixture, and whose clock shows its time. rewrite,
// if set, changes the query of each request for evidence.
func (x *ledgerFixture) evidenceClient(rewrite func(query string) string) *client.Client {
	c, err := client.New(nil, client.Options{Verifiers: []string{x.key.Verifier()},
		Now: func() time.Time { return time.UnixMicro(x.all[len(x.all)-1].Time) },
		HTTPClient: &http.Client{Transport: transportFunc(func(r *http.Request) (*http.Response, error) {
			target := r.URL.RequestURI()
			if rewrite != nil && r.URL.Path == "/v1/proof/evidence" {
				target = r.URL.Path + "?" + rewrite(r.URL.RawQuery)
			}
			w := httptest.NewRecorder()
			x.api.ServeHTTP(w, httptest.NewRequest(r.Method, "http://127.0.0.1"+target, nil))
			return w.Result(), nil
		})}})
	if err != nil {
		x.t.Fatal(err)
	}
	return c
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// selectEvidence returns the records that o selects among the first n entries, by brute force.
func (x *ledgerFixture) selectEvidence(o client.EvidenceOptions, n int) []client.EvidenceRecord {
	out := []client.EvidenceRecord{}
	for _, e := range x.all[:n] {
		key, at := string(e.Key), time.UnixMicro(e.Time)
		if e.Op == tlog.OpSegment || !strings.HasPrefix(key, o.Prefix) || key < o.Start || o.End != "" && key >= o.End ||
			at.Before(o.FromTime) || !o.ToTime.IsZero() && !at.Before(o.ToTime) || !o.AsOfTime.IsZero() && at.After(o.AsOfTime) {
			continue
		}
		if !o.History {
			out = slices.DeleteFunc(out, func(older client.EvidenceRecord) bool { return bytes.Equal(older.Key, e.Key) })
		}
		r := client.EvidenceRecord{Record: e.Record}
		if e.Op == tlog.OpPut && !o.NoValues {
			r.Value = append([]byte{}, e.Value...)
		}
		if o.History || e.Op == tlog.OpPut {
			out = append(out, r)
		}
	}
	if !o.History {
		slices.SortFunc(out, func(a, b client.EvidenceRecord) int { return bytes.Compare(a.Key, b.Key) })
	}
	return out
}

// drawEvidenceOptions draws keys, and a period whose ends are on or beside the times of entries.
func (x *ledgerFixture) drawEvidenceOptions(t *rapid.T) (o client.EvidenceOptions) {
	keys := rapid.SampledFrom(append(fixtureKeys(), "", "", "", "a/", "hot", "hot", "none"))
	if o.Prefix = keys.Draw(t, "prefix"); o.Prefix == "" {
		if o.Start, o.End = keys.Draw(t, "start"), keys.Draw(t, "end"); o.End <= o.Start {
			o.End = ""
		}
	}
	o.PartialPrefix = true
	o.Neighbors = true // the fixture records no extracts
	o.History, o.NoValues = rapid.Bool().Draw(t, "history"), rapid.Bool().Draw(t, "no values")
	times := rapid.Custom(func(t *rapid.T) int64 {
		return x.all[rapid.IntRange(0, len(x.all)-1).Draw(t, "seq")].Time + rapid.Int64Range(-1, 1).Draw(t, "offset")
	})
	a, b := times.Draw(t, "time"), times.Draw(t, "other time")
	from, to := time.UnixMicro(min(a, b)), time.UnixMicro(max(a, b, min(a, b)+1))
	switch rapid.IntRange(0, 6).Draw(t, "period") {
	case 0:
		o.AsOfTime = to
	case 1:
		o.ToTime = to
	case 2:
		o.FromTime = from
	case 3:
		o.FromTime, o.ToTime = from, to.Add(time.Hour)
	case 4, 5:
		o.FromTime, o.ToTime = from, to
	}
	return o
}

// TestEvidenceIsComplete compares evidence with a selection from all entries, after any sequence of
// operations.
func TestEvidenceIsComplete(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		x := newLedgerFixture(t)
		x.recordsTrees = rapid.Bool().Draw(t, "trees")
		c := x.evidenceClient(nil)
		for range 3 {
			x.clockStopped = rapid.IntRange(0, 3).Draw(t, "equal times") == 0
			x.runRandomOps(t)
			x.clockStopped = false
			for range 3 {
				o, written := x.drawEvidenceOptions(t), len(x.all)
				f, err := c.MakeEvidence(context.Background(), o)
				if err != nil {
					t.Fatalf("%+v: %v", o, err)
				}
				if want := x.selectEvidence(o, written); !reflect.DeepEqual(f.Records, want) {
					t.Fatalf("%+v:\ngot  %v\nwant %v", o, f.Records, want)
				}
				if len(f.NeighborKeys) > 2*strings.Count(string(f.JSON()), `"ordinals"`) {
					t.Fatalf("%+v reveals more than two keys per segment: %q", o, f.NeighborKeys)
				}
			}
		}
	})
}

// TestEvidenceOmitsWhatItDoesNotNeed checks that a short period shows neither the other segments
// nor the many other versions of a key.
func TestEvidenceOmitsWhatItDoesNotNeed(t *testing.T) {
	x := newLedgerFixture(t)
	x.recordsTrees, x.sealBytes = true, 1<<20
	x.restart()
	x.writeKey("old neighbor", tlog.OpPut, "")
	x.seal()
	x.runMaintenance(100)
	for i := range 200 {
		x.writeKey("hot", tlog.OpPut, fmt.Sprint(i))
	}
	o := client.EvidenceOptions{Neighbors: true, Prefix: "hot", PartialPrefix: true, History: true, FromTime: time.UnixMicro(x.all[100].Time), ToTime: time.UnixMicro(x.all[103].Time)}
	c := x.evidenceClient(nil)
	for _, appended := range []int{1, 0} { // the first request records a bound
		x.writeKey("new neighbor", tlog.OpPut, "")
		size := len(x.all)
		f, err := c.MakeEvidence(t.Context(), o)
		if err != nil {
			t.Fatal(err)
		}
		if len(f.Records) != 3 || f.OtherRecords != 4 || !slices.Equal(f.NeighborKeys, []string{"new neighbor"}) || len(x.all) != size+appended {
			t.Errorf("%d records, %d others, the neighbors %q, %d new entries", len(f.Records), f.OtherRecords, f.NeighborKeys, len(x.all)-size)
		}
	}
}

// TestEvidenceAnswersTheRequest has a proxy obtain genuine evidence for another request.
func TestEvidenceAnswersTheRequest(t *testing.T) {
	x := newLedgerFixture(t)
	x.recordsTrees = true
	x.writeKey("a/1", tlog.OpPut, "1")
	x.get("/v1/proof/evidence?neighbors=1&prefix=a/")
	x.writeKey("a/2", tlog.OpPut, "2")
	const first = "1970-01-01T00:00:00.001000Z"
	o := client.EvidenceOptions{Neighbors: true, Prefix: "a/", History: true, ToTime: time.Unix(3600, 0)}
	for _, change := range [][2]string{{"prefix=", "start=a/2&prefix="}, {"history=1", ""}, {"values=1", ""},
		{"to_time", "from_time=" + first + "&to_time"}, {"to_time", "as_of_time"}, {"T01", "T00%3A00%3A00.002Z&_="}} {
		c := x.evidenceClient(func(query string) string { return strings.Replace(query, change[0], change[1], 1) })
		_, err := c.MakeEvidence(t.Context(), o)
		if isStale := errors.As(err, new(*client.StaleError)); isStale != (change[0] == "T01") || !isStale && !client.Refused(err) {
			t.Errorf("%q for %q: %v", change[1], change[0], err)
		}
	}

	// A period that ends on an earlier bound passes only while that bound is recent.
	bound := time.UnixMicro(x.all[2].Time).UTC().Format(time.RFC3339Nano)
	c := x.evidenceClient(func(query string) string { return "neighbors=1&history=1&values=1&prefix=a/&to_time=" + bound })
	if f, err := c.MakeEvidence(t.Context(), o); err != nil || !f.Claim.ToTime.Equal(time.UnixMicro(x.all[2].Time)) {
		t.Errorf("a recent bound: %v", err)
	}
	x.all[len(x.all)-1].Time += (6 * time.Minute).Microseconds() // the client's clock
	if _, err := c.MakeEvidence(t.Context(), o); !errors.Is(err, client.ErrInconclusive) || !strings.Contains(err.Error(), "ends earlier than requested") {
		t.Errorf("an old bound: %v", err)
	}
}

func TestEvidenceRejectsRequests(t *testing.T) {
	x := newLedgerFixture(t)
	const early, late = "2001-01-01T00:00:00Z", "2002-01-01T00:00:00Z"
	for query, want := range map[string]string{
		"start=b&end=a":  "400 the range is empty",
		"prefix=b&end=b": "400 the range is empty",
		"from_time=" + early + "&to_time=" + early:   "400 the period is empty",
		"from_time=" + early + "&as_of_time=" + late: "400 cannot be combined",
		"to_time=yesterday":                          "400 RFC 3339",
		"as_of_time=0000-01-01T00:00:00Z":            "400 the year 1",
		"history=maybe":                              "400 history",
		"as_of_seq=1":                                "400 does not support the query parameter as_of_seq",
		"where=a:1":                                  "400 does not support the query parameter where",
		"from_time=" + early:                         "422 has not begun yet; the latest provable time is 1970",
	} {
		status, detail, _ := strings.Cut(want, " ")
		if p := doRequest(x.api, "GET /v1/proof/evidence?neighbors=1&partial_prefix=1&"+query, ""); fmt.Sprint(p.status) != status || !strings.Contains(p.body, detail) {
			t.Errorf("%s: %d %s, want %s", query, p.status, p.body, want)
		}
	}
}

func TestEvidenceLimits(t *testing.T) {
	x := newLedgerFixture(t)
	registry := prometheus.NewRegistry()
	x.api = New(Options{Backend: serving(x), Registerer: registry, Gatherer: registry})
	x.api.evidence.records, x.api.evidence.leaves, x.api.evidence.bytes = 3, 8, 200<<10
	for i := range 4 {
		x.writeKey(fmt.Sprint("few/", i), tlog.OpPut, "v")
	}
	for i := range 9 {
		x.writeKey(fmt.Sprint("gone/", i), tlog.OpPut, "v")
	}
	x.writeKey("large/1", tlog.OpPut, strings.Repeat("v", 150<<10))
	x.writeKey("large/2", tlog.OpPut, strings.Repeat("\x00", 40<<10)) // six times as long in JSON
	for query, want := range map[string]string{
		"prefix=few/":           "more than 3 records",
		"prefix=few/&end=few/3": "",
		"prefix=gone/&to_time=1970-01-01T00:00:00.007Z": "more than 8 leaves",
		"prefix=large/":           "",
		"prefix=large/1&values=1": "",
		"prefix=large/2&values=1": "omit the values",
	} {
		p := doRequest(x.api, "GET /v1/proof/evidence?neighbors=1&partial_prefix=1&"+query, "")
		_, err := client.CheckEvidence([]byte(p.body), x.key.Verifier())
		if want == "" && err != nil || want != "" && (p.status != 422 || !strings.Contains(p.body, want)) {
			t.Errorf("%s: %d %.300s, %v; want %q", query, p.status, p.body, err, want)
		}
	}
	metrics := string(x.get("/metrics/prometheus"))
	for _, want := range []string{`limit="records"} 1`, `limit="leaves"} 1`, `limit="bytes"} 1`} {
		if !strings.Contains(metrics, "scribe_http_evidence_refusals_total{"+want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
	if held := x.api.budget.Held(); held != 0 {
		t.Errorf("%d bytes are still reserved", held)
	}
}
