package httpapi_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// startHistory writes 30 versions of t/h, among those of its neighbors, to two segments and a memtable.
// It returns them oldest first, and the options of each kind of client.
func startHistory(t *testing.T) (root *caller, versions []*client.Entry, modes map[string]client.Options) {
	root = startNode(t).as("root", "admin", "")
	app := root.as("app", "writer", `,"tenant":"t"`)
	for i := range 30 {
		app.put("t/h", fmt.Sprintf(`{"odd":%d}`, i%2), "ann")
		app.want(201, "PUT /v1/kv/t/h%00 neighbor")
		if i == 9 || i == 19 {
			root.want(200, "POST /v1/admin/seal")
		}
	}
	modes = map[string]client.Options{
		"plain":  {Key: app.secret},
		"proven": {Key: root.secret, Verifiers: root.verifiers()},
		"signed": {Key: app.secret, Verifiers: root.verifiers()},
	}
	for e, err := range root.connect(modes["plain"], nil).History(t.Context(), "t/h", client.HistoryOptions{}) {
		testkit.NoError(t, err)
		versions = slices.Insert(versions, 0, e)
	}
	return root, versions, modes
}

// checkHistories compares several selections of t/h, in both orders, with its versions.
func checkHistories(t *testing.T, label string, c *client.Client, versions []*client.Entry) {
	t.Helper()
	for i, test := range []struct {
		o               client.HistoryOptions
		from, end, step int
	}{
		{client.HistoryOptions{Values: true}, 0, 30, 1},
		{client.HistoryOptions{InclusionOnly: true, Before: &versions[5].Seq}, 0, 5, 1},
		{client.HistoryOptions{Consistency: client.Consistency{Stale: true}, Before: &versions[15].Seq}, 0, 15, 1},
		{client.HistoryOptions{Filter: &client.Filter{From: versions[7].Time, To: versions[23].Time}}, 7, 23, 1},
		{client.HistoryOptions{Filter: &client.Filter{To: versions[23].Time}, Before: &versions[9].Seq}, 0, 9, 1},
		{client.HistoryOptions{Filter: &client.Filter{To: versions[0].Time}}, 0, 0, 1},
		{client.HistoryOptions{Filter: &client.Filter{Expr: "odd == 0"}}, 0, 30, 2},
	} {
		var want []uint64
		for n := test.from; n < test.end; n += test.step {
			want = append(want, versions[n].Seq)
		}
		for _, reverse := range []bool{true, false} {
			test.o.Reverse, test.o.PageSize = reverse, 7
			if got := seqsOf(t, c.History(t.Context(), "t/h", test.o)); !slices.Equal(got, want) {
				t.Errorf("%s, selection %d, reverse %t: got %v, want %v", label, i, reverse, got, want)
			}
			slices.Reverse(want)
		}
	}
}

func TestHistoryInBothOrders(t *testing.T) {
	root, versions, modes := startHistory(t)
	for _, step := range []string{"GET /readyz", "POST /v1/admin/tier?evict=1"} {
		root.want(200, step)
		for mode, o := range modes {
			c := root.connect(o, nil)
			checkHistories(t, mode, c, versions)
			err := errorOf(c.History(t.Context(), "t/none", client.HistoryOptions{Reverse: true}))
			if !client.IsCode(err, client.CodeKeyNotFound) {
				t.Errorf("%s: the history of an absent key: %v", mode, err)
			}
		}
	}
	root.as("other", "reader", `,"prefixes":["u/"]`).want(403, "GET /v1/history/t/h?reverse=1")
}

// The skipped versions are provably outside the period, so the result takes them into account.
func TestPastPeriodIsProvenForTheWholeLedger(t *testing.T) {
	root, versions, modes := startHistory(t)
	root.want(200, "GET /checkpoint?current=1")
	period := &client.Filter{To: versions[5].Time}
	for _, mode := range []string{"proven", "signed"} {
		c := root.connect(modes[mode], nil)
		for _, reverse := range []bool{false, true} {
			for e, err := range c.History(t.Context(), "t/h", client.HistoryOptions{Filter: period, Reverse: reverse}) {
				testkit.NoError(t, err)
				if e.Proven.AsOf <= versions[29].Seq {
					t.Errorf("%s, reverse %t: proven as of only %d entries", mode, reverse, e.Proven.AsOf)
				}
			}
		}
	}
}

func TestFalseHintHidesNoVersion(t *testing.T) {
	root, versions, modes := startHistory(t)
	const early = "2001-01-01T00:00:00Z"
	from := func(seq uint64) url.Values {
		return url.Values{"reverse": {"1"}, "limit": {"1"}, "from_time": {early}, "cursor": {fmt.Sprint(seq)}}
	}
	for lie, query := range map[string]url.Values{
		"too early": from(versions[2].Seq),
		"too late":  from(versions[27].Seq),
		"none":      from(versions[29].Seq + 1),
		"an error":  {"start": {"rejected"}},
	} {
		via := transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Query().Has("reverse") {
				r = r.Clone(r.Context())
				r.URL.RawQuery = query.Encode()
			}
			return root.http.Transport.RoundTrip(r)
		})
		for mode, o := range modes {
			if mode != "plain" {
				checkHistories(t, lie+", "+mode, root.connect(o, via), versions)
			}
		}
	}
}

func TestOldPageCostsTheSameInALongerHistory(t *testing.T) {
	root, versions, modes := startHistory(t)
	period := &client.Filter{From: versions[3].Time, To: versions[15].Time}
	type cost struct{ requests, bytes int64 }
	measure := func() map[string]cost {
		root.want(200, "POST /v1/admin/seal")
		costs := make(map[string]cost)
		for mode, options := range modes {
			for i, o := range []client.HistoryOptions{{Reverse: true}, {Filter: period}, {Filter: period, Reverse: true}} {
				m := &proofMeter{RoundTripper: root.http.Transport}
				c := root.connect(options, m)
				o.Limit, o.Values, o.Cursor = 5, true, new("")
				for range 2 {
					o.After = *o.Cursor
					if got := seqsOf(t, c.History(t.Context(), "t/h", o)); len(got) != 5 {
						t.Fatalf("%s, list %d: got %v", mode, i, got)
					}
				}
				costs[fmt.Sprint(mode, ", list ", i)] = cost{m.requests.Load(), m.bytes.Load()}
			}
		}
		return costs
	}
	short := measure()
	root.stream("", slices.Repeat([]string{putOp("t/h", "later", "")}, 3000))
	for name, long := range measure() {
		if long.requests > short[name].requests+1 || long.bytes > 2*short[name].bytes {
			t.Errorf("%s: the cost rose from %+v to %+v", name, short[name], long)
		}
	}
}
