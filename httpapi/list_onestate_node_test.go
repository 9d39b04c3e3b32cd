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
