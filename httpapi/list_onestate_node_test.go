package httpapi_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// No checkpoint covers the state of such a cursor yet.
func TestCursorOfAnUnverifiedListContinuesWithProofs(t *testing.T) {
	root := startNode(t).as("root", "admin", "")
	app := root.as("app", "writer", `,"tenant":"t"`)
	for _, c := range []*caller{root, app} {
		verifiers := c.verifiers()
		c.commit(putting("t/a", "1", ""), putting("t/b", "1", ""), putting("t/c", "1", ""))
		root.commit(putting("other", "1", ""))
		o := client.RangeOptions{Prefix: "t/", Limit: 1, Paging: client.Paging{Cursor: new(string)}}
		for _, err := range c.connect(client.Options{Key: c.secret}, nil).Range(t.Context(), o) {
			testkit.NoError(t, err)
		}
		o = client.RangeOptions{Prefix: "t/", Paging: client.Paging{After: *o.Cursor}}
		var keys []string
		for e, err := range c.connect(client.Options{Key: c.secret, Verifiers: verifiers}, nil).Range(t.Context(), o) {
			testkit.NoError(t, err)
			keys = append(keys, e.Key)
		}
		if !slices.Equal(keys, []string{"t/b", "t/c"}) {
			t.Errorf("got %q", keys)
		}
	}
}

// The entry that ends the cursor's state is no document, so the query's rows need no newer checkpoint.
func TestCursorOfAnUnverifiedQueryContinuesWithProofs(t *testing.T) {
	admin, clients := startSearch(t)
	verifiers := admin.verifiers()
	query := func(c *client.Client, limit uint64, p client.Paging) []uint64 {
		return seqsOf(t, c.Query(t.Context(), "i", client.QueryOptions{Limit: limit, Paging: p}))
	}
	want := query(clients[1], 0, client.Paging{})

	for range 5 {
		admin.putForSeq("other", "1")
		var cursor string
		first := query(clients[0], 2, client.Paging{Cursor: &cursor})
		continuer := admin.connect(client.Options{Key: admin.secret, Verifiers: verifiers}, nil)
		if got := append(first, query(continuer, 0, client.Paging{After: cursor})...); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

// A proxy replays the first page of a dropped index with the same name, which is true of the cursor's state.
func TestContinuedQueryKeepsTheIndexOfItsCoverage(t *testing.T) {
	c := startNode(t)
	plain := c.connect(client.Options{}, nil)
	c.awaitIndex(plain.AddIndex(t.Context(), byCustomer()))
	var last uint64
	for n := range 4 {
		last = c.putForSeq(fmt.Sprint("t/", n), fmt.Sprintf(`{"customer":42,"n":%d}`, n))
	}
	var kept *http.Response
	var keptBody []byte
	isReplayDue := false
	proxy := transportFunc(func(r *http.Request) (_ *http.Response, err error) {
		isQuery := strings.HasPrefix(r.URL.Path, "/v1/proof/index/")
		switch {
		case isQuery && kept == nil:
			kept, err = c.http.Transport.RoundTrip(r)
			testkit.NoError(t, err)
			keptBody, err = io.ReadAll(kept.Body)
			testkit.NoError(t, errors.Join(err, kept.Body.Close()))
		case isQuery && isReplayDue:
			isReplayDue = false
		default:
			return c.http.Transport.RoundTrip(r)
		}
		kept.Body = io.NopCloser(bytes.NewReader(keptBody))
		return kept, nil
	})
	query := func(o client.QueryOptions) (failure error) {
		o.Eq, o.AsOfSeq, o.KeysOnly = []string{"42"}, &last, true
		for _, err := range c.connect(client.Options{Verifiers: c.verifiers()}, proxy).Query(t.Context(), "i", o) {
			failure = err
		}
		return failure
	}
	testkit.NoError(t, query(client.QueryOptions{Limit: 1}))
	testkit.NoError(t, plain.DropIndex(t.Context(), "i"))
	c.awaitIndex(plain.AddIndex(t.Context(), byCustomer()))
	var cursor string
	testkit.NoError(t, query(client.QueryOptions{Limit: 3, PageSize: 1, Paging: client.Paging{Cursor: &cursor}}))

	rest := client.QueryOptions{Paging: client.Paging{After: cursor}}
	testkit.NoError(t, query(rest))
	isReplayDue = true
	if err := query(rest); !errors.Is(err, client.ErrUnprovable) || client.Refused(err) {
		t.Errorf("got %v", err)
	}
}

// A proxy starts the watch at an earlier batch, and claims that this reaches the requested entry.
func TestWatchRejectsABatchThatIsStretchedToItsStart(t *testing.T) {
	c := startNode(t)
	plain := c.connect(client.Options{}, nil)
	early, err := plain.Batch(t.Context(), []client.BatchOp{putting("t/a", "1", ""), putting("t/b", "1", "")}, "")
	testkit.NoError(t, err)
	from, err := plain.Put(t.Context(), "other", []byte("1"), client.PutOptions{})
	testkit.NoError(t, err)
	for count, isRejection := range map[uint64]func(error) bool{
		early.Count:                   func(err error) bool { return errors.As(err, new(*client.ProtocolError)) },
		from.Seq + 1 - early.FirstSeq: client.Refused,
	} {
		proxy := transportFunc(func(r *http.Request) (*http.Response, error) {
			if r.URL.Path != "/v1/watch" {
				return c.http.Transport.RoundTrip(r)
			}
			r = r.Clone(r.Context())
			r.URL.RawQuery = strings.Replace(r.URL.RawQuery, fmt.Sprint("from=", from.Seq), fmt.Sprint("from=", early.FirstSeq, "&until=", from.Seq), 1)
			response, err := c.http.Transport.RoundTrip(r)
			if err != nil {
				return nil, err
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			body = bytes.ReplaceAll(body, []byte(`"count":2`), fmt.Append(nil, `"count":`, count))
			response.Body = io.NopCloser(bytes.NewReader(body))
			return response, err
		})
		watcher := c.connect(client.Options{Verifiers: c.verifiers()}, proxy)
		for entries, err := range watcher.WatchBatches(t.Context(), client.WatchOptions{Prefix: "t/", From: &from.Seq}) {
			if !isRejection(err) {
				t.Errorf("a batch of %d gives %d entries and %v", count, len(entries), err)
			}
			break
		}
	}
}

// The batches have subjects, index rows and another tenant's key, and some of them are sealed.
func TestVerifiedWatchStartsAnywhereInABatch(t *testing.T) {
	admin, clients := startSearch(t)
	plain := clients[0]
	first := admin.putForSeq("t/single", "1")
	const document = `{"customer":5,"n":1}`
	for _, subject := range []string{"ann", "ben"} {
		admin.commit(putting("t/a", document, ""), putting("other", "1", ""), putting("t/b", document, subject))
		admin.commit(putting("other", "1", ""), deleting("t/a"), putting("t/c", document, ""), putting("other", "2", ""))
		if subject == "ann" {
			admin.want(200, "POST /v1/admin/seal")
		}
	}
	last := admin.putForSeq("t/single", "2")

	firstEvent := func(c *client.Client, o client.WatchOptions) (seqs []uint64) {
		for batch, err := range c.WatchBatches(t.Context(), o) {
			if err != nil {
				t.Fatalf("from %d, prefix %q: %v", *o.From, o.Prefix, err)
			}
			for _, e := range batch {
				seqs = append(seqs, e.Seq)
			}
			break
		}
		return seqs
	}
	earlyStarts := 0
	for from := first; from <= last; from++ {
		for _, watch := range []struct {
			by *client.Client
			o  client.WatchOptions
		}{
			{clients[1], client.WatchOptions{From: &from}},
			{clients[1], client.WatchOptions{From: &from, IndexRows: true}},
			{clients[1], client.WatchOptions{From: &from, Prefix: "t/", KeysOnly: true}},
			{clients[2], client.WatchOptions{From: &from, Prefix: "t/"}},
		} {
			got, want := firstEvent(watch.by, watch.o), firstEvent(plain, watch.o)
			if !slices.Equal(got, want) {
				t.Errorf("from %d, prefix %q: got %v, want %v", from, watch.o.Prefix, got, want)
			}
			if want[0] < from {
				earlyStarts++
			}
		}
	}
	if earlyStarts == 0 {
		t.Error("no watch has started inside a batch")
	}
}

// A new client has no pin, so only the cursor tells it which state to expect.
func TestNewClientContinuesAListOfAPastState(t *testing.T) {
	admin, clients := startSearch(t)
	tenant, verifiers := admin.as("app", "reader", `,"prefixes":["t/"]`), admin.verifiers()
	newest, err := clients[0].Get(t.Context(), "t/5", client.GetOptions{})
	testkit.NoError(t, err)

	lists := make(map[string]func(*client.Client, uint64, client.Paging) entries)
	for name, state := range map[string]client.RangeOptions{
		"a seq":  {AsOfSeq: &newest.Seq},
		"a time": {AsOfTime: newest.Time},
	} {
		lists["range as of "+name] = func(c *client.Client, limit uint64, p client.Paging) entries {
			o := client.RangeOptions{Prefix: "t/", AsOfSeq: state.AsOfSeq, AsOfTime: state.AsOfTime, Limit: limit, Paging: p}
			return c.Range(t.Context(), o)
		}
		lists["query as of "+name] = func(c *client.Client, limit uint64, p client.Paging) entries {
			o := client.QueryOptions{AsOfSeq: state.AsOfSeq, AsOfTime: state.AsOfTime, Limit: limit, Paging: p}
			return c.Query(t.Context(), "i", o)
		}
	}
	for name, before := range map[string]*uint64{"a seq": &newest.Seq, "the next seq": new(newest.Seq + 1)} {
		for _, reverse := range []bool{false, true} {
			lists[fmt.Sprint("history before ", name, ", reverse ", reverse)] = func(c *client.Client, limit uint64, p client.Paging) entries {
				return c.History(t.Context(), "t/h", client.HistoryOptions{Before: before, Reverse: reverse, Limit: limit, Paging: p})
			}
		}
	}

	for name, list := range lists {
		for mode, starter := range clients {
			for _, secret := range []string{admin.secret, tenant.secret} {
				want := seqsOf(t, list(starter, 0, client.Paging{}))
				var cursor string
				got := seqsOf(t, list(starter, 2, client.Paging{Cursor: &cursor}))
				admin.putForSeq("other", "1")

				continuer := admin.connect(client.Options{Key: secret, Verifiers: verifiers}, nil)
				for e, err := range list(continuer, 0, client.Paging{After: cursor}) {
					if err != nil {
						t.Fatalf("%s, mode %d: %v", name, mode, err)
					}
					got = append(got, e.Seq)
				}
				if len(want) <= 2 || !slices.Equal(got, want) {
					t.Errorf("%s, mode %d: got %v, want %v", name, mode, got, want)
				}
			}
		}
	}
}

// A query must keep only its own index.
func TestQueryContinuesAfterOtherIndexesChange(t *testing.T) {
	admin, clients := startSearch(t)
	plain, query, other := clients[0], pagedLists(t)["query"], byCustomer()
	other.Name = "other"
	for mode, c := range clients {
		want := seqsOf(t, query(c, false, 0, client.Paging{}))
		_, err := plain.AddIndex(t.Context(), other)
		testkit.NoError(t, err)
		var cursor string
		got := seqsOf(t, query(c, false, 5, client.Paging{Cursor: &cursor}))

		testkit.NoError(t, plain.DropIndex(t.Context(), other.Name))
		admin.want(200, "POST /v1/admin/seal")
		got = append(got, seqsOf(t, query(c, false, 0, client.Paging{After: cursor}))...)
		if !slices.Equal(got, want) {
			t.Errorf("mode %d: got %v, want %v", mode, got, want)
		}
	}
}

func TestSizeCoversTheClientsOwnWrites(t *testing.T) {
	c := startNode(t)
	old := c.want(200, "GET /checkpoint?current=1").body
	replaysCheckpoint := false
	proxy := transportFunc(func(r *http.Request) (*http.Response, error) {
		if r.URL.Path != "/checkpoint" || !replaysCheckpoint {
			return c.http.Transport.RoundTrip(r)
		}
		replaysCheckpoint = false
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(old)), ContentLength: -1}, nil
	})
	verifying := c.connect(client.Options{Verifiers: c.verifiers()}, proxy)
	receipt, err := verifying.Put(t.Context(), "a", []byte("1"), client.PutOptions{})
	testkit.NoError(t, err)
	replaysCheckpoint = true
	if size, err := verifying.SizeBefore(t.Context(), time.Time{}); err != nil || size <= receipt.Seq {
		t.Errorf("got %d and %v after writing entry %d", size, err, receipt.Seq)
	}
}
